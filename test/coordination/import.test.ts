/** Imports a real ZooKeeper, and the test vectors, into a service on orderers in memory. */
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { importZooKeeper } from '../../coordination/import/import.ts';
import { readZooKeeper, type ZooKeeperState } from '../../coordination/import/read-folder.ts';
import { JuteReader, readText } from '../../coordination/wire/jute.ts';
import { childPath, configPath } from '../../coordination/wire/paths.ts';
import { codes, opcodes, readAcl, readStat, xids } from '../../coordination/wire/protocol.ts';
import { serverScript, skipReason, startReference, superDigest } from './installed-zookeeper.ts';
import { MemoryChain } from './memory-chain.ts';
import { createBody, jute, RawClient } from './raw-client.ts';
import { writeSampleTree } from './sample-tree.ts';
import { connectClient, startGateway } from './service.ts';

const vectors = join(import.meta.dirname, '../../../test/vectors/zookeeper');

const importInto = (chain: MemoryChain, source: ZooKeeperState): Promise<number> =>
  importZooKeeper(source, {
    credentials: chain.credentials,
    orderers: [chain.connect()],
    log: () => {},
  });

async function connectAsSuper(t: Test, port: number): Promise<RawClient> {
  const client = await RawClient.connect(port);
  t.teardown(() => client.socket.destroy());
  await client.request(opcodes.auth, jute().int(0).text('digest').text('super:test'), xids.auth);
  return client;
}

/** All nodes but the one that names the servers. */
async function readTree(client: RawClient) {
  const read = async (opcode: number, path: string): Promise<JuteReader> => {
    const body = opcode === opcodes.getAcl ? jute().text(path) : jute().text(path).bool(false);
    return new JuteReader((await client.request(opcode, body)).body);
  };
  const readNode = async (path: string) => {
    const reply = await read(opcodes.getData, path);
    const fields = { data: reply.blob(), ...readStat(reply) };
    return { ...fields, acl: readAcl(await read(opcodes.getAcl, path)) };
  };
  const nodes: Record<string, Awaited<ReturnType<typeof readNode>>> = {};
  const paths = ['/'];
  for (const path of paths) {
    if (path !== configPath) nodes[path] = await readNode(path);
    const names = (await read(opcodes.getChildren, path)).list(readText);
    paths.push(...names.map((name) => childPath(path, name)));
  }
  return nodes;
}

t.test(
  'import: copies the nodes of a ZooKeeper once its snapshot has all writes',
  { skip: skipReason(serverScript) },
  async (t) => {
    const zookeeper = await startReference(t);
    const [port, folder] = [zookeeper.ports[0]!, zookeeper.dataFolders[0]!];
    await writeSampleTree(port);
    const before = await readTree(await connectAsSuper(t, port));
    await t.rejects(readZooKeeper(folder), /has writes after the snapshot/);
    await zookeeper.restart();
    const source = await readZooKeeper(folder);
    t.match(source, { ephemeralCount: 1, hasLogs: true });
    const chain = new MemoryChain();
    const { '/members/ephemeral': _, ...expected } = before;
    t.equal(await importInto(chain, source), Object.keys(expected).length);
    // The ephemeral node counts as deleted.
    expected['/members'] = { ...before['/members']!, cversion: 2, numChildren: 0 };
    const gateway = await startGateway(t, chain, { superDigest });
    t.strictSame(await readTree(await connectAsSuper(t, gateway.port)), expected);
  },
);

t.test('import: sequence numbers, zxids, quotas and ACLs go on from the snapshot', async (t) => {
  const [chain, source] = [new MemoryChain(), await readZooKeeper(vectors)];
  // As after several elections: the upper half of a zxid is the epoch.
  const zxid = 7 * 2 ** 32 + source.zxid;
  await importInto(chain, { ...source, zxid });
  const client = await RawClient.connect((await startGateway(t, chain)).port);
  t.teardown(() => client.socket.destroy());
  const enqueue = () => client.request(opcodes.create, createBody('/queue/item-', '', 2));
  const reply = await enqueue();
  t.equal(new JuteReader(reply.body).text(), '/queue/item-0000000003');
  t.ok(reply.zxid > zxid);
  t.equal((await enqueue()).code, codes.quotaExceeded);
  const secret = await client.request(opcodes.getData, jute().text('/secret').bool(false));
  t.equal(secret.code, codes.noAuth);
});

t.test('import: can be repeated, also after only a part of the nodes', async (t) => {
  const source = await readZooKeeper(vectors);
  const treeAfter = async (...imports: readonly ZooKeeperState[]) => {
    const chain = new MemoryChain();
    for (const each of imports) await importInto(chain, each);
    const { port } = await startGateway(t, chain, { superDigest });
    return readTree(await connectAsSuper(t, port));
  };
  const expected = await treeAfter(source);
  t.strictSame(await treeAfter(source, source), expected);
  t.strictSame(await treeAfter({ ...source, nodes: source.nodes.slice(0, 4) }, source), expected);
});

t.test('import: refuses a service in which a client has written', async (t) => {
  const source = await readZooKeeper(vectors);
  const used = await startGateway(t);
  const client = await connectClient(t, [used]);
  await client.create('/mine');
  await t.rejects(importInto(used.chain, source), /the service is in use: \/mine/);
  await client.sync();
  t.strictSame(await client.children('/'), ['mine', 'zookeeper']);

  const imported = await startGateway(t);
  await importInto(imported.chain, source);
  await (await connectClient(t, [imported])).set('/app', 'three');
  await t.rejects(importInto(imported.chain, source), /the service is in use: \/app/);
});
