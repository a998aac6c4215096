/** All orderers go back to a backup, after which writers, settings, channels and members were changed. */

import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { surveyNetwork } from '../../cli/channel/administration.ts';
import { createJoiningFolder } from '../../cli/members/joining-folder.ts';
import { fetchHeight } from '../../cli/network/health.ts';
import {
  apiUrl,
  keyFile,
  newestConfigFile,
  openNetwork,
  ordererHome,
} from '../../cli/network/home.ts';
import { fetchChannelState, supervise } from '../../cli/network/orderers.ts';
import { waitForState } from '../../cli/supervisor/orderer-state.ts';
import { verbatim } from '../networks/command-line.ts';
import { startNetwork } from '../networks/network.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const network = await startNetwork(t);
const { home } = network;
const supervisor = supervise(network);
const folder = await makeTempFolder(t);
const run = (args: string) => verbatim(args.split(' '), { VERBATIM_HOME: home });

/** Returns the output of a command that must succeed. */
async function succeed(args: string): Promise<string> {
  const { code, stdout, stderr } = await run(args);
  if (code !== 0) throw new Error(`${args} has exited with ${code}: ${stderr}`);
  return stdout + stderr;
}

async function restore(orderers: string): Promise<void> {
  await supervisor.stop();
  await succeed(`restore ${folder}/backup --orderer ${orderers}`);
}

/** As `network add` leaves orderer 5 if it ends before it changes the config. */
async function interruptAddition(): Promise<void> {
  const urls = network.orderers.map((id) => apiUrl(network, id));
  const access = { home, urls, local: network, adminKey: keyFile(home, 'admin') };
  await createJoiningFolder(await surveyNetwork(access), 5, { command: 'add' });
  await supervisor.startListening([5]);
  const target = await fetchHeight(urls[0]!);
  await waitForState(5, () => fetchChannelState(apiUrl(network, 5), 5), {
    isReached: ({ height }) => height === target,
  });
}

t.test('network restart: names the blocks and the changes that a restore has undone', async (t) => {
  await succeed(`network writers add --new ${folder}/shop.pem`);
  await succeed(`backup ${folder}/backup`);
  const [, writer] = /Writer (\w+)/.exec(
    await succeed(`network writers remove ${folder}/shop.pem`),
  )!;
  await succeed('network settings window=512');
  await interruptAddition();
  await succeed('network channels add trade');
  await restore('1 2 3 4');
  const changes = new RegExp(`${writer} .*removed.*window .*512.*256`, 's');
  // As if another machine had made the changes.
  rmSync(newestConfigFile(home, network.channel));
  const output = await succeed('network restart');
  t.match(output, /abandons .*2 to 3.*orderer1\/replaced-1/);
  t.match(output, changes);
});

t.test('network add: an orderer with the abandoned chain does not become a member', async (t) => {
  t.match(await run('network add'), {
    code: 6,
    stderr: /Orderer 5 has .* kept in \S+orderer5.old/,
  });
  t.strictSame(openNetwork(home).orderers, [1, 2, 3, 4]);
  t.ok(existsSync(join(`${ordererHome(home, 5)}.old`, 'ledger')));
  await succeed('network channels remove trade --yes');
  t.match(await succeed('network add'), 'Orderer 5 was added.');
});

t.test('network restart: an orderer with later blocks is not given up unasked', async (t) => {
  await succeed('network remove 2');
  await restore('1 3 4 5');
  t.match(await run('network restart --replace 2'), {
    code: 6,
    stderr: /Orderer 2 .*as lost.*--accept-loss/,
  });
});

t.test('network restart: continues with the members that the backup has', async (t) => {
  await supervisor.stop();
  rmSync(ordererHome(home, 2), { recursive: true });
  // Only the record of the administrator knows the later config now.
  for (const id of [1, 3, 4, 5])
    for (const name of ['replaced-1', 'replaced-2'])
      rmSync(join(ordererHome(home, id), name), { recursive: true, force: true });
  t.match(
    await succeed('network restart --replace 2'),
    /Orderer 2 was removed.*Orderer 5 was added/s,
  );
  t.strictSame(openNetwork(home).orderers, [1, 2, 3, 4]);
  t.notOk(supervisor.isRunning(5));
});
