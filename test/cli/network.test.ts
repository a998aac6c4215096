import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { dirname, join } from 'node:path';
import t, { type Test } from 'tap';
import { version } from '../../base/version.ts';
import { initNetwork } from '../../cli/network/create-network.ts';
import { prepareNetwork } from '../../cli/network/foreground.ts';
import { apiPort, findNetwork, networkFile, ordererHome } from '../../cli/network/home.ts';
import {
  changeEndpoints,
  createSettings,
  readSettings,
  replaceLostSockets,
} from '../../cli/network/orderer-settings.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { parseSerializedIdentity } from '../../ledger/envelope.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import { loadConfig } from '../../orderer/settings/config.ts';
import { reserveBasePort } from '../networks/ports.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const options = {
  channel: 'main',
  writers: 'listed',
  orderers: 4,
  durability: 'sync',
  basePort: 9001,
} as const;

const configOf = (home: string, id: number) => {
  const file = readFileSync(join(ordererHome(home, id), 'orderer.json'), 'utf8');
  return loadConfig({ home: ordererHome(home, id), file, environment: {}, flags: {} });
};

t.test('network init: creates the files of each orderer, with private keys', async (t) => {
  const home = join(await makeTempFolder(t), 'home');
  t.strictSame(await initNetwork(home, options), {
    home,
    channel: 'main',
    version,
    basePort: 9001,
    orderers: [1, 2, 3, 4],
  });
  const { config } = readGenesis(nodeCrypto, readFileSync(join(home, 'genesis.block')));
  t.strictSame(
    config.consenters.map(({ id }) => id),
    [1, 2, 3, 4],
  );
  t.equal(config.writers.length, 5, 'the client and the orderers may write');
  const client = loadIdentity(join(home, 'client/key.pem'));
  const writers = config.writers.map((writer) => parseSerializedIdentity(writer)?.mspId);
  t.strictSame(new Set(writers), new Set(['ClientMSP', 'OrdererMSP']));
  t.ok(config.writers.some((writer) => Buffer.from(writer).includes(client.publicKeyPem)));
  t.equal(statSync(home).mode & 0o777, 0o700);
  for (const { id, identity } of config.consenters) {
    const settings = configOf(home, id);
    t.equal(settings.id, id);
    t.strictSame(settings.api.listen, { host: '127.0.0.1', port: 9000 + id });
    t.equal(settings.genesis, join(home, 'genesis.block'));
    t.equal(loadIdentity(settings.key).publicKeyPem, identity);
    t.strictSame(readdirSync(ordererHome(home, id)).sort(), [
      'boot',
      'format',
      'journal',
      'key.pem',
      'ledger',
      'orderer.json',
      'tip',
    ]);
  }
});

t.test('network init: overwrites no files, and leaves none behind when it fails', async (t) => {
  const home = await makeTempFolder(t);
  writeFileSync(join(home, 'letter'), 'dear');
  await t.rejects(initNetwork(home, options), /contains other files/);
  const empty = join(home, 'empty');
  await t.rejects(
    initNetwork(empty, { ...options, channel: 'NO CHANNEL' }),
    /invalid channel name/,
  );
  t.strictSame(readdirSync(home), ['letter'], 'nothing is left behind');
  mkdirSync(empty);
  writeFileSync(
    networkFile(empty),
    JSON.stringify({ channel: 'main', basePort: 1, orderers: [1, 2, 3, 4] }),
  );
  await t.rejects(initNetwork(empty, options), /already contains a network/);
});

t.test('network init: names a folder that cannot be created', async (t) => {
  const folder = await makeTempFolder(t);
  writeFileSync(join(folder, 'file'), '');
  const homes = ['/proc/verbatim', join(folder, 'file'), join(folder, 'file/home')];
  for (const home of homes)
    await t.rejects(initNetwork(home, options), { message: `cannot create ${home}.` }, home);
  await t.rejects(initNetwork(join(folder, '~/home'), options), /only a shell replaces/);
  t.strictSame(readdirSync(folder), ['file']);
});

t.test('network: changes ports and provider, and keeps the other settings', async (t) => {
  const home = join(await makeTempFolder(t), 'home');
  const network = await initNetwork(home, { ...options, durability: 'memory' });
  t.equal((await changeEndpoints(network, 9501, 'tcp')).basePort, 9501);
  const { api, transport, durability } = configOf(home, 3);
  t.equal(api.listen.port, 9503);
  t.equal(api.endpoints[4], 'http://127.0.0.1:9504');
  t.equal(api.signForClients, true);
  t.equal(durability, 'memory');
  t.equal(transport.provider, 'tcp');
  t.equal(transport.addresses[4], '127.0.0.2:9504');
});

t.test('network: a damaged network.json is reported', async (t) => {
  const home = await makeTempFolder(t);
  t.equal(findNetwork(home), undefined);
  writeFileSync(networkFile(home), '{"channel":');
  t.throws(() => findNetwork(home), /network.json is damaged/);
});

/** Sets TMPDIR for the duration of a test. */
function setTemporaryFolder(t: Test, folder: string): void {
  const before = process.env['TMPDIR'];
  process.env['TMPDIR'] = folder;
  t.teardown(() => {
    if (before === undefined) delete process.env['TMPDIR'];
    else process.env['TMPDIR'] = before;
  });
}

const socketsOf = (home: string, id: number) =>
  dirname(configOf(home, id).transport.addresses[1] ?? '');

t.test('network init: uses /tmp for sockets if TMPDIR is missing or too long', async (t) => {
  const folder = await makeTempFolder(t);
  const long = join(folder, 'x'.repeat(100));
  mkdirSync(long);
  for (const [name, temporary] of Object.entries({ missing: join(folder, 'missing'), long })) {
    setTemporaryFolder(t, temporary);
    const home = join(folder, name);
    await initNetwork(home, options);
    t.equal(dirname(socketsOf(home, 1)), '/tmp', name);
  }
});

t.test('network: sockets move together when their temporary folder is gone', async (t) => {
  const folder = await makeTempFolder(t);
  const home = join(folder, 'home');
  const temporary = join(folder, 'tmp');
  mkdirSync(temporary);
  setTemporaryFolder(t, temporary);
  const network = await initNetwork(home, options);
  const before = socketsOf(home, 1);
  t.equal(dirname(before), temporary);
  setTemporaryFolder(t, folder);
  await replaceLostSockets(network);
  t.equal(socketsOf(home, 1), before, 'the folder is kept while it can be used');
  const { transport } = createSettings(readSettings(network, 1), network, 5);
  t.match(transport.addresses, { 5: join(before, '5') }, 'a new orderer uses the same folder');
  rmSync(temporary, { recursive: true });
  await replaceLostSockets(network);
  t.strictSame(
    new Set(network.orderers.map((id) => dirname(socketsOf(home, id)))),
    new Set([folder]),
  );
});

t.test('network start: checks all ports before it writes anything', async (t) => {
  const home = join(await makeTempFolder(t), 'home');
  const basePort = await reserveBasePort(t);
  // The metrics of another network with a base port that is 100 lower.
  const other = createServer().listen(apiPort({ basePort }, 2), '127.0.0.1');
  await once(other, 'listening');
  t.teardown(() => other.close());
  const inUse = new RegExp(`^Port ${basePort + 1} is in use .* VERBATIM_BASE_PORT=`);
  await t.rejects(prepareNetwork(home, { ...options, basePort }), { message: inUse });
  t.notOk(existsSync(home));
  const otherBasePort = await reserveBasePort(t);
  await initNetwork(home, { ...options, basePort: otherBasePort });
  process.env['VERBATIM_BASE_PORT'] = String(basePort);
  t.teardown(() => delete process.env['VERBATIM_BASE_PORT']);
  await t.rejects(prepareNetwork(home, { ...options, basePort }), { message: inUse });
  t.equal(findNetwork(home)?.basePort, otherBasePort);
});
