/** The commands on the server of a member, without systemd and with two channels. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { listOrdererFolders } from '../../cli/machine/unit.ts';
import { foundConsortium, type Server, untilReady } from '../networks/consortium.ts';

const { folder, servers, founding, addServer, agree } = await foundConsortium(t);
const [alpha, beta, gamma, delta] = servers as [Server, Server, Server, Server];
const anchor = join(folder, 'main.anchor');
const keyFileOf = ({ home }: Server) => join(listOrdererFolders(home)[0]!, 'key.pem');
const addressOf = ({ apiPort, transportPort }: Server) =>
  `--host 127.0.0.1 --api-port ${apiPort} --transport-port ${transportPort}`.split(' ');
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

t.test('move: a new machine replaces a lost one in all channels, from an old anchor', async (t) => {
  await beta.kill();
  const next = await addServer('beta', beta.key);
  rmSync(next.home, { recursive: true });
  const move = ['move', 'beta', ...addressOf(next), '--anchor', anchor, '--key'];
  t.match(await next.run([...move, delta.key]), { code: 7, stderr: /not .*member beta/ });
  await next.require([...move, beta.key]);
  t.match(await next.require([...move, beta.key]), /is ready/, 'it can be repeated');
  await untilReady(alpha, 4);
  await delta.require(['stop']);
  t.match(await submitToTrade(next), /block/, 'its vote counts');
  t.match(await delta.require(['join']), /of delta runs/);
});
