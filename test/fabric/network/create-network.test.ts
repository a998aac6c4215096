import { existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { listSmallFiles } from '../../../cli/backup/small-files.ts';
import { addOrderer, removeOrderer, replaceOrderer } from '../../../cli/fabric/change-orderers.ts';
import { prepareCounter } from '../../../cli/fabric/counters.ts';
import {
  createFabricNetwork,
  type FabricNetworkOptions,
} from '../../../cli/fabric/create-network.ts';
import {
  counterFolder,
  networkFile,
  openFabricNetwork,
  ordererFolder,
} from '../../../cli/fabric/home.ts';
import { parseOrganisations } from '../../../cli/fabric/options.ts';
import { keepOldFolder } from '../../../cli/members/procedure.ts';
import { blockFile } from '../../../cli/network/fabric-files.ts';
import { readOrdererSettings } from '../../../fabric/settings/orderer-settings.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { serializedIdentity } from '../../../ledger/envelope.ts';
import { fabricConfigOfBlock } from '../../../ledger/fabric/config.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';

const options: FabricNetworkOptions = {
  channel: 'mychannel',
  basePort: 6050,
  orderers: [1, 2, 3, 4],
  peers: '3',
  organisations: parseOrganisations(['Org1', 'Org2']),
};

async function create(t: Test, changes: Partial<FabricNetworkOptions> = {}) {
  const home = join(await makeTempFolder(t), 'home');
  const network = await createFabricNetwork(home, { ...options, ...changes });
  const config = fabricConfigOfBlock(nodeCrypto, readFileSync(blockFile(network)));
  return { home, network, config };
}

t.test('fabric network: the config block names the orderers and organisations', async (t) => {
  const { home, network, config } = await create(t);
  t.strictSame(network, { home, ...options });
  t.equal(config.channel, 'mychannel');
  t.equal(config.consensus.type, 'BFT');
  t.strictSame(
    config.consenters.map(({ id, host, port, mspId }) => [id, host, port, mspId]),
    [1, 2, 3, 4].map((id) => [id, '127.0.0.1', 6049 + id, 'OrdererMSP']),
  );
  t.strictSame(config.ordererEndpoints, [
    { mspId: 'OrdererMSP', endpoints: [6050, 6051, 6052, 6053].map((port) => `127.0.0.1:${port}`) },
  ]);
  t.strictSame(config.msps.msps.map(({ id }) => id).sort(), ['OrdererMSP', 'Org1MSP', 'Org2MSP']);
  t.equal(statSync(home).mode & 0o777, 0o700);

  const identityOf = (mspId: string, folder: string, name: string) => {
    const file = join(home, 'organizations', folder, `msp/signcerts/${name}-cert.pem`);
    return config.msps.identity(serializedIdentity(mspId, readFileSync(file, 'utf8')));
  };
  const org1 = 'peerOrganizations/org1.example.com';
  for (const identity of [
    identityOf('Org1MSP', `${org1}/users/User1@org1.example.com`, 'User1@org1.example.com'),
    identityOf('Org1MSP', `${org1}/peers/peer0.org1.example.com`, 'peer0.org1.example.com'),
    identityOf(
      'OrdererMSP',
      'ordererOrganizations/example.com/orderers/orderer3.example.com',
      'orderer3.example.com',
    ),
  ]) {
    t.ok(identity, 'the organisation issued the certificate');
    t.equal(identity?.validate(), undefined);
  }
});

t.test('fabric network: peers of version 2.5 get a channel with the same consenters', async (t) => {
  const { config } = await create(t, { peers: '2.5' });
  t.equal(config.consensus.type, 'etcdraft');
  t.notOk(config.capabilities.channel.has('V3_0'));
  t.strictSame(
    config.consenters.map(({ id, port, mspId }) => [id, port, mspId]),
    [1, 2, 3, 4].map((id) => [id, 6049 + id, 'OrdererMSP']),
  );
  t.ok(config.consenters.every(({ identity }) => identity.includes('CERTIFICATE')));
});

t.test('fabric network: each orderer.yaml has the ports and files of its orderer', async (t) => {
  const { home } = await create(t);
  for (const id of options.orderers) {
    const folder = ordererFolder(home, id);
    const settings = readOrdererSettings(join(folder, 'orderer.yaml'), {});
    t.strictSame(settings.warnings, []);
    t.strictSame(settings.general.listen, { host: '127.0.0.1', port: 6049 + id });
    t.strictSame(settings.admin.listen, { host: '127.0.0.1', port: 6149 + id });
    t.strictSame(settings.operations.listen, { host: '127.0.0.1', port: 6249 + id });
    t.strictSame(settings.msp.id, 'OrdererMSP');
    t.equal(settings.ledgerFolder, join(folder, 'ledger'));
    const { general, admin, msp } = settings;
    t.ok(admin.tls.clientAuthRequired);
    const files = [general.tls, admin.tls].flatMap((tls) => [
      tls.certificate,
      tls.privateKey,
      ...tls.clientRootCas,
    ]);
    for (const file of [...files, msp.keystore, msp.folder]) t.ok(existsSync(file), file);
  }
});

t.test('fabric network: on several machines, each orderer listens for all of them', async (t) => {
  const hosts = ['10.0.0.1', '10.0.0.2', 'c.test', 'fd00::4'];
  const { home, config } = await create(t, { hosts, basePort: 7050 });
  t.strictSame(config.ordererEndpoints[0]?.endpoints, [
    '10.0.0.1:7050',
    '10.0.0.2:7050',
    'c.test:7050',
    '[fd00::4]:7050',
  ]);
  const settingsOf = (id: number) =>
    readOrdererSettings(join(ordererFolder(home, id), 'orderer.yaml'), {});
  t.strictSame(settingsOf(1).general.listen, { host: '0.0.0.0', port: 7050 });
  t.strictSame(settingsOf(4).admin.listen, { host: '::', port: 7150 });
});

t.test('fabric network: an organisation with an MSP folder keeps its certificates', async (t) => {
  const { home: other } = await create(t);
  const mspFolder = join(other, 'organizations/peerOrganizations/org2.example.com/msp');
  const { config } = await create(t, { organisations: [{ mspId: 'BankMSP', mspFolder }] });
  t.strictSame(config.msps.msps.map(({ id }) => id).sort(), ['BankMSP', 'OrdererMSP']);
  const home = join(await makeTempFolder(t), 'home');
  const organisations = [{ mspId: 'BankMSP', mspFolder: join(other, 'missing') }];
  await t.rejects(createFabricNetwork(home, { ...options, organisations }), {
    message: /missing .*no valid MSP/,
    exitCode: 3,
  });
  t.notOk(existsSync(home), 'nothing is left behind');
});

t.test('fabric network: a damaged description is an error that names the file', async (t) => {
  const { home } = await create(t);
  writeFileSync(networkFile(home), '{}');
  t.throws(() => openFabricNetwork(home), { message: /fabric-network\.json is damaged/ });
  const empty = await makeTempFolder(t);
  t.throws(() => openFabricNetwork(empty), { message: /no network of/ });
});

t.test('fabric network: the machine of a removed orderer can have another one', async (t) => {
  // In the place of orderer 1, the only one whose state is fetched.
  const server = createServer((socket) => socket.destroy());
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => server.close());
  const basePort = (server.address() as AddressInfo).port - 100;
  const hosts = ['127.0.0.1', '127.0.0.2', '127.0.0.3', '127.0.0.4'];
  const { home, network } = await create(t, { hosts, basePort });
  const remaining = { ...network, orderers: [1] };
  rmSync(ordererFolder(home, 4), { recursive: true });
  await t.rejects(addOrderer(remaining, '127.0.0.4'), { message: /No orderer is ready/ });
  t.ok(existsSync(ordererFolder(home, 4)));
  await t.rejects(addOrderer(remaining, '127.0.0.1'), { message: /has an orderer already/ });
});

t.test('replace: no folder of an old orderer is deleted', async (t) => {
  const folder = join(await makeTempFolder(t), 'orderer1');
  const ledgerOf = (home: string): string => join(home, 'ledger');
  mkdirSync(ledgerOf(folder), { recursive: true });
  writeFileSync(join(ledgerOf(folder), 'blocks'), 'first');
  keepOldFolder(folder);
  mkdirSync(folder); // The next step was interrupted, and the command is repeated.
  writeFileSync(join(folder, 'key.pem'), 'key');
  keepOldFolder(folder);
  t.notOk(existsSync(folder));
  t.equal(readFileSync(join(ledgerOf(`${folder}.old`), 'blocks'), 'utf8'), 'first');
  mkdirSync(ledgerOf(folder), { recursive: true });
  keepOldFolder(folder);
  t.notOk(existsSync(join(ledgerOf(`${folder}.old`), 'blocks')), 'a later orderer takes its place');
  t.equal(readFileSync(join(`${folder}.1.old`, 'key.pem'), 'utf8'), 'key');
  t.equal(readFileSync(join(ledgerOf(`${folder}.2.old`), 'blocks'), 'utf8'), 'first');
});

t.test('fabric network: five hybrid orderers get a Raft channel, and counters', async (t) => {
  const { home, config } = await create(t, { orderers: [1, 2, 3, 4, 5], faultModel: 'hybrid' });
  t.match(config, { consensus: { type: 'etcdraft' }, faultModel: { name: 'hybrid', quorum: 3 } });
  const saved = listSmallFiles('fabric', { network: home }).map(({ path }) => path);
  t.ok(saved.some((path) => path.endsWith('orderer5.example.com/orderer.yaml')));
  t.notOk(
    saved.some((path) => path.includes('/counter/')),
    'a backup has no counter',
  );
});

t.test('fabric network: the only orderer is neither replaced nor removed', async (t) => {
  const { network } = await create(t, { orderers: [1] });
  await t.rejects(replaceOrderer(network, 1), { message: /only orderer .* cannot be replaced/ });
  await t.rejects(removeOrderer(network, 1), { message: /only orderer .* cannot be removed/ });
});

t.test('fabric network: a counter that was moved is not created again', async (t) => {
  const { home, network, config } = await create(t, {
    orderers: [1],
    hosts: ['127.0.0.1'],
    faultModel: 'hybrid',
  });
  const folder = counterFolder(home, 1);
  rmSync(folder, { recursive: true });
  t.same(await prepareCounter(folder, 'mychannel', network), config.consenters[0]?.counter);
  t.notOk(existsSync(folder));
});
