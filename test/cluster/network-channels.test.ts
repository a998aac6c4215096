/** `verbatim network channels`, and changes of the members in a hybrid network with two channels. */

import {
  copyFileSync,
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { fetchConfig, openAdministration } from '../../cli/channel/administration.ts';
import { changeConfig } from '../../cli/channel/config-change.ts';
import { useCredentials } from '../../cli/client/credentials.ts';
import { provideKey } from '../../cli/machine/durable-files.ts';
import { createOwnClients } from '../../cli/network/clients.ts';
import {
  apiUrl,
  channelFile,
  channelUrl,
  clientMsp,
  clientsFile,
  counterHome,
  keyFile,
  openNetwork,
  ordererHome,
} from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import { advised } from '../networks/advice.ts';
import { verbatim } from '../networks/command-line.ts';
import { reservePlace } from '../networks/network.ts';

const { home, environment } = await reservePlace(t);
const run = (words: string, input?: string) => verbatim(words.split(' '), environment, input);
const [adminKey, spare] = [keyFile(home, 'admin'), join(home, 'spare.pem')];

/** Runs a command, expects that it succeeds, and returns its output. */
async function succeed(t: Test, words: string, input?: string): Promise<string> {
  const { code, stdout, stderr } = await run(words, input);
  t.equal(code, 0, `${words}: ${stderr}`);
  return stdout;
}

/** Both channels have these orderers, with the same keys. */
async function requireMembers(t: Test, ids: readonly number[]): Promise<void> {
  const network = openNetwork(home);
  const [first, second] = await Promise.all(
    [undefined, 'trade'].map(async (name) => {
      const urls = network.orderers.map((id) => channelUrl(apiUrl(network, id), name));
      return (await fetchConfig(urls)).consenters.map(({ id, identity }) => ({ id, identity }));
    }),
  );
  t.strictSame(
    first?.map(({ id }) => id),
    ids,
  );
  t.strictSame(second, first);
}

t.test('channels add: creates a channel, and joins an orderer that was down', async (t) => {
  await succeed(t, 'network init --access clients --fault-model hybrid');
  // As in a network of an earlier version, the command line lacks the role administrator.
  rmSync(clientsFile(home));
  await createOwnClients(home);
  // For the requests of this process.
  process.env['VERBATIM_HOME'] = home;
  useCredentials();
  await succeed(t, 'network up');
  t.match(await run('network channels add Trade'), { code: 2, stderr: /lowercase letters/ });
  const supervisor = supervise(openNetwork(home));
  await supervisor.stop([3]);
  t.match(await run('network channels add trade'), {
    code: 4,
    stdout: /"trade" .*ready.* 1, 2\./,
    stderr: /Orderer 3 /,
  });
  t.match(await run('network channels remove trade --yes'), { code: 4, stderr: /Nothing was/ });
  const genesis = readFileSync(channelFile(home, 'trade'));
  await supervisor.launch([3]);
  while ((await supervisor.state(3)).state !== 'not joined') await sleep(50);
  t.match(await run('network status'), { code: 1, stdout: /^3 .*channel trade: not joined/m });
  const again = await advised(() => run('status'), 'network channels add');
  t.match(await succeed(t, again.join(' ')), 'orderers 1, 2, 3.');
  t.strictSame(readFileSync(channelFile(home, 'trade')), genesis);
  t.match(JSON.parse(await succeed(t, 'network channels list --json')), [
    { name: 'main' },
    { name: 'trade', genesis: channelFile(home, 'trade') },
  ]);
});

t.test('--channel: commands use that channel, and trust its block 0', async (t) => {
  const [{ providers }] = JSON.parse(await succeed(t, 'status --channel trade --json'));
  t.equal(Object.values(providers)[0], 'shm');
  const id = (await succeed(t, 'submit --channel trade', 'order')).slice(0, 64);
  const receipt = await succeed(t, `get receipt ${id} --channel trade`);
  t.match(await succeed(t, 'verify receipt --channel trade', receipt), 'block 1, index 0');
  t.match(await run('verify receipt', receipt), { code: 6 });
  t.match(await run('verify receipt --channel other', receipt), { code: 3, stderr: /other.block/ });
  t.match(await succeed(t, 'network settings --channel trade window=128'), /^window +128$/m);
  t.notMatch(await succeed(t, 'network settings --channel main'), /^window +128$/m);
  const states = JSON.parse(await succeed(t, 'status --channel trade --json'));
  t.match(states[0], { height: '3' });
});

t.test('administrator: a spare key replaces a lost one, also after an interruption', async (t) => {
  writeFileSync(`${spare}.pub`, await succeed(t, `keygen ${spare}`));
  await succeed(t, `network administrator add-spare ${spare}.pub`);
  t.match(await run(`network administrator remove-spare --key ${spare}`), {
    code: 2,
    stderr: /cannot remove itself/,
  });
  // What an interrupted command leaves: only the first channel lists the next key.
  const administrators = [
    serializedIdentity(clientMsp, (await provideKey(`${adminKey}.next`)).publicKeyPem),
  ];
  await changeConfig(await openAdministration(), () => ({ administrators }));
  await succeed(t, 'network settings window=512');
  const lost = join(home, 'lost.pem');
  renameSync(adminKey, lost);
  await succeed(t, `network administrator replace --key ${spare}`);
  t.match(await run(`network settings --channel trade window=512 --key ${lost}`), {
    stderr: /not .*administrator/,
  });
});

t.test('members: each change covers all channels', async (t) => {
  const [file, copy] = [channelFile(home, 'trade'), join(home, 'copy')];
  copyFileSync(file, copy);
  rmSync(file);
  t.match(await run('network add'), { code: 3, stderr: /have a channel "trade"/ });
  copyFileSync(copy, file);
  await succeed(t, 'network add');
  await succeed(t, 'network rekey 2');
  await succeed(t, 'network remove 1');
  await requireMembers(t, [2, 3, 4]);

  await supervise(openNetwork(home)).stop([3, 4]);
  for (const id of [3, 4]) rmSync(ordererHome(home, id), { recursive: true });
  rmSync(counterHome(home, 4), { recursive: true });
  t.match(
    await succeed(t, `network restart --replace 3 4 --key ${spare}`),
    /block \d+ of channel "trade", block/,
  );
  await requireMembers(t, [2, 3, 4]);
  await succeed(t, 'submit --channel trade', 'after the restart');
  await succeed(t, 'verify chain --channel trade');
});

t.test('channels remove: without the key, the chain can be brought back', async (t) => {
  const id = (await succeed(t, 'submit --channel trade', 'kept')).slice(0, 64);
  renameSync(adminKey, `${adminKey}.away`);
  const output = await succeed(t, 'network channels remove trade --yes');
  renameSync(/rename (\S+)/.exec(output)![1]!, channelFile(home, 'trade'));
  await succeed(t, 'network channels add trade');
  await succeed(t, `get receipt ${id} --channel trade`);
  renameSync(`${adminKey}.away`, adminKey);
});

t.test('channels remove: deletes only with --yes, and frees the name', async (t) => {
  t.match(await run('network channels remove trade'), {
    code: 2,
    stdout: /orderer 2: .*\d+ blocks/,
  });
  t.match(await run('network channels remove main --yes'), { code: 2, stderr: /first channel/ });
  await succeed(t, 'network channels remove trade --yes');
  t.notOk(existsSync(channelFile(home, 'trade')));
  t.notOk(existsSync(join(ordererHome(home, 2), 'channels/trade')));
  t.strictSame(readdirSync(join(ordererHome(home, 2), 'channels/.kept')), []);
  // Its block 0 has the members of today, whose config is verified across the restart block.
  // The counters have opened later epochs under this name, so it begins with a restart.
  await succeed(t, `network channels add trade --writers anyone --key ${spare}`);
  await succeed(t, 'network administrator remove-spare');
  t.notMatch(await succeed(t, 'network administrator'), 'spare');
  await requireMembers(t, [2, 3, 4]);
});
