/** The commands on the server of a member, without systemd and with two channels. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import t from 'tap';
import { provideKey } from '../../cli/machine/durable-files.ts';
import { listOrdererFolders } from '../../cli/machine/orderer-folder.ts';
import { readSettingsFile, settingsFile, writeJson } from '../../cli/network/orderer-settings.ts';
import { verbatim, withClockOff } from '../networks/command-line.ts';
import { addressOf, foundConsortium, type Server, untilReady } from '../networks/consortium.ts';

const { folder, servers, founding, addServer, agree } = await foundConsortium(t);
const [alpha, beta, gamma, delta] = servers as [Server, Server, Server, Server];
const anchor = join(folder, 'main.anchor');
const keyFileOf = ({ home }: Server) => join(listOrdererFolders(home)[0]!, 'key.pem');
const submitToTrade = (server: Server) => server.require(['submit', '--channel', 'trade'], 'data');

t.test("a member's server: the ordinary commands work, under the member's name", async (t) => {
  const [id] = (await alpha.require(['submit'], 'hello')).split(' ');
  t.match(await beta.require(['get', 'tx', id!, '--raw']), /alpha/);
  t.match(await alpha.require(['network', 'clients']), /command-line/);
  t.match(await gamma.require(['tail']), /1/);
  await gamma.require(['backup', join(folder, 'backup')]);
  writeFileSync(anchor, await alpha.require(['get', 'anchor']));
});

t.test('join: a foreign or outdated proposal installs nothing', async (t) => {
  const epsilon = await addServer('epsilon');
  t.match(await epsilon.run(['join', founding]), { code: 7, stderr: /must have the card/ });
  const addition = await agree(['add', epsilon.card], [alpha, beta, gamma, epsilon]);
  await alpha.require(['apply', await agree(['channel', 'trade'], [alpha, beta, gamma])]);
  t.match(await epsilon.run(['join', addition]), { code: 7, stderr: /outdated/ });
  t.strictSame(listOrdererFolders(epsilon.home), []);
  t.match(
    await delta.run(['approve', addition, '--yes']),
    { code: 7, stderr: /outdated/ },
    'a server knows that from its own orderer',
  );
});

t.test('rekey: it works with a key that is offline, and `join` can be repeated', async (t) => {
  const [file, before] = [join(folder, 'rekey'), readFileSync(keyFileOf(alpha), 'utf8')];
  writeFileSync(file, await alpha.require(['rekey', '--propose']));
  t.match(await alpha.run(['join', file]), { code: 7, stderr: /alpha .*approve/ });
  await alpha.require(['approve', file, '--yes']);
  for (const each of [file, file, founding]) await alpha.require(['join', each]);
  t.not(readFileSync(keyFileOf(alpha), 'utf8'), before);
  t.match(await submitToTrade(alpha), /block/);
});

t.test('rekey: it replaces a key that is lost', async (t) => {
  await gamma.kill();
  rmSync(keyFileOf(gamma));
  t.match(await gamma.require(['rekey']), /is ready/);
});

t.test('move: other ports hold after a stop, and a repetition changes no config', async (t) => {
  const ports = await addServer('ports');
  const move = ['move', ...addressOf(ports)];
  await delta.require(move);
  await delta.require(['stop']);
  t.match(await delta.require(['join']), ports.url);
  const history = await alpha.require(['status', '--history']);
  t.match(await delta.require(move), /is ready/);
  t.equal(await alpha.require(['status', '--history']), history);
});

t.test("a member's server: commands work while its own orderer is down", async (t) => {
  await alpha.kill();
  const [id] = (await alpha.require(['submit'], 'without alpha')).split(' ');
  t.equal(await alpha.require(['get', 'tx', id!, '--data']), 'without alpha');
  t.match(await submitToTrade(alpha), /block/);
  const states: { readiness: string }[] = JSON.parse(await alpha.require(['status', '--json']));
  t.strictSame(states.map(({ readiness }) => readiness).slice(0, 4), [
    'unreachable',
    'ready',
    'ready',
    'ready',
  ]);
  t.match(await alpha.require(['get', 'pass']), /BEGIN VERBATIM PASS/);
  await alpha.require(['apply', await agree(['settings', 'window=128'], [alpha, beta, gamma])]);
  await alpha.require(['join']);
});

t.test('move: a new machine replaces a lost one in all channels, from an old anchor', async (t) => {
  await beta.kill();
  const next = await addServer('beta', beta.key);
  rmSync(next.home, { recursive: true });
  const move = ['move', 'beta', ...addressOf(next), '--anchor', anchor, '--key'];
  t.match(await next.run([...move, delta.key]), { code: 7, stderr: /not .*member beta/ });
  t.match(await next.run([...move, beta.key]), { code: 0, stderr: /new trust anchor/ });
  t.match(await next.require([...move, beta.key]), /is ready/, 'it can be repeated');
  await untilReady(alpha, 4);
  await delta.require(['stop']);
  t.match(await submitToTrade(next), /block/, 'its vote counts');
  t.match(await delta.require(['join']), /of delta runs/);
});

t.test('propose: refuses a card that could not join, before anyone approves', async (t) => {
  const [key, published] = [join(folder, 'zeta.pem'), join(folder, 'zeta.pub')];
  writeFileSync(published, (await provideKey(key)).publicKeyPem);
  // Beta has moved, so its old server has the key of a former orderer.
  const makeCard = (...args: string[]) =>
    beta.run(['card', 'zeta', '--member', published, ...args]);
  t.match(await makeCard(...addressOf(beta)), { stderr: /only for that orderer.*--new-orderer/ });
  t.match(await alpha.run(['propose', 'add', beta.card]), {
    code: 7,
    stderr: /former orderer 2.*--new-orderer/,
  });

  const other = join(folder, 'other-network');
  writeFileSync(
    other,
    await alpha.require(['propose', 'network', ...servers.map(({ card }) => card)]),
  );
  t.match(await beta.run(['approve', other, '--yes', '--key', key]), {
    code: 7,
    stderr: /another number or chain.*--new-orderer/,
  });

  await makeCard('--host', 'z.example', '--new-orderer');
  t.match(await alpha.run(['propose', 'add', beta.card]), {
    code: 7,
    stderr: /z.example.*loopback/,
  });
  await makeCard(...addressOf(alpha));
  t.match(await alpha.run(['propose', 'network', ...servers.map(({ card }) => card)]), {
    code: 7,
    stderr: /same address/,
  });
  await makeCard(...addressOf(beta));
});

t.test('join: changes no config while the new orderer could not vote', async (t) => {
  const zeta = { ...beta, key: join(folder, 'zeta.pem') };
  const file = await agree(['add', zeta.card], [alpha, gamma, delta, zeta]);
  const history = await alpha.require(['status', '--history']);
  t.match(await verbatim(['join', file], { VERBATIM_HOME: zeta.home, ...withClockOff(60_000) }), {
    code: 3,
    stderr: /clock of this machine is about \d\d s ahead/,
  });
  const occupant = createServer().listen(zeta.transportPort, '127.0.0.1');
  t.match(await zeta.run(['join', file]), { code: 3, stderr: /another program uses that port/ });
  occupant.close();
  t.equal(await alpha.require(['status', '--history']), history);
});

t.test("a member's server: the remedies are the commands of a member", async (t) => {
  t.match(await delta.run(['network', 'up']), { code: 3, stderr: /consortium join` starts it/ });
  t.match(await delta.run(['network', 'replace', '2']), { code: 7, stderr: /consortium move/ });
  await delta.require(['stop']);
  // As after a restore on a machine with another address.
  const file = settingsFile(listOrdererFolders(delta.home)[0]!);
  const settings = readSettingsFile(file);
  await writeJson(file, {
    ...settings,
    transport: { ...settings.transport, listen: '192.0.2.1:7001' },
  });
  t.match(await delta.run(['join']), {
    code: 3,
    stderr: /does not have that address.*consortium move --host/,
  });
});
