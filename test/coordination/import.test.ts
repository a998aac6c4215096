/** Imports the test vectors into a service on orderers in memory. */
import t from 'tap';
import { changeLimits } from '../../coordination/chain/change-limits.ts';
import type { FollowerOptions } from '../../coordination/chain/follower.ts';
import { OperatorLink } from '../../coordination/chain/operator-link.ts';
import { type ImportOptions, importZooKeeper } from '../../coordination/import/import.ts';
import { readZooKeeper, type ZooKeeperState } from '../../coordination/import/read-folder.ts';
import { toAclBlob } from '../../coordination/state/acl.ts';
import { toStoredAcl } from '../../coordination/state/stored-acls.ts';
import { type Node, newNode } from '../../coordination/state/tree.ts';
import { codes, opcodes } from '../../coordination/wire/protocol.ts';
import { JuteReader } from '../../ledger/coordination/jute.ts';
import { until } from '../support/until.ts';
import { readTree } from './ensemble-writes.ts';
import { superDigest } from './installed-zookeeper.ts';
import { MemoryChain } from './memory-chain.ts';
import { createBody, jute, RawClient, sendWord } from './raw-client.ts';
import { connectClient, startGateway } from './service.ts';
import { vectors } from './zookeeper-files.ts';

const source = await readZooKeeper(vectors);

const followerOf = (chain: MemoryChain): FollowerOptions => ({
  credentials: chain.credentials,
  orderers: [chain.connect()],
  log: () => {},
});

const importInto = (chain: MemoryChain, from: ZooKeeperState, options?: ImportOptions) =>
  importZooKeeper(from, followerOf(chain), options);

/** It fails when it has written its nodes, and has not removed its mark yet. */
const interrupted: ImportOptions = {
  onProgress() {
    throw new Error('interrupted');
  },
};

const withNodes = (...nodes: readonly (Partial<Node> & { path: string })[]): ZooKeeperState => ({
  ...source,
  nodes: [...source.nodes, ...nodes.map((node) => ({ ...newNode('', '', 1, 1), ...node }))],
});

const aclOf = (scheme: string, id: string): string =>
  toAclBlob(toStoredAcl([{ permissions: 31, scheme, id }]));

t.test('import: sequence numbers, zxids, quotas and ACLs go on from the snapshot', async (t) => {
  const chain = new MemoryChain();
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
  const treeAfter = async (...imports: readonly ZooKeeperState[]) => {
    const chain = new MemoryChain();
    for (const each of imports) await importInto(chain, each);
    const { port } = await startGateway(t, chain, { superDigest });
    return readTree(port);
  };
  const expected = await treeAfter(source);
  t.strictSame(await treeAfter(source, source), expected);
  t.strictSame(await treeAfter({ ...source, nodes: source.nodes.slice(0, 4) }, source), expected);
});

t.test('import: refuses a service in which a client has written', async (t) => {
  const used = await startGateway(t);
  const client = await connectClient(t, [used]);
  await client.create('/mine');
  await t.rejects(importInto(used.chain, source), /in use: \/mine/);
  await client.sync();
  t.strictSame(await client.children('/'), ['mine', 'zookeeper']);

  const imported = await startGateway(t);
  await importInto(imported.chain, source);
  await (await connectClient(t, [imported])).set('/app', 'three');
  await t.rejects(importInto(imported.chain, source), /in use: \/app/);
});

t.test('import: an unfinished one is not served, and is continued from any files', async (t) => {
  const complete = await startGateway(t, new MemoryChain(), { superDigest });
  await importInto(complete.chain, source);
  const { chain, port, gateway } = await startGateway(t, new MemoryChain(), { superDigest });
  const other = withNodes({ path: '/queue/extra' }, { path: '/app', ttlMs: 5 }, { path: '/gone' });
  await t.rejects(importInto(chain, other, interrupted), /interrupted/);
  await until(() => gateway.follower.obstacle !== undefined);
  t.match(gateway.follower.obstacle, /import .*is unfinished/);
  t.match(await sendWord(port, 'srvr'), 'not currently serving');
  t.equal((await RawClient.connect(port)).response, undefined);
  await importInto(chain, source);
  await until(async () => (await sendWord(port, 'srvr')).includes('Mode'));
  t.strictSame(await readTree(port), await readTree(complete.port));
});

t.test('import: names all that it cannot take, and the remedies, before it writes', async (t) => {
  const chain = new MemoryChain();
  const large = { path: '/large', data: 'x'.repeat(2 << 20) };
  const custom = { path: '/custom', acl: aclOf('token', 'a') };
  const faulty = withNodes(
    large,
    custom,
    { path: '/no/parent' },
    { path: `/${'n'.repeat(9_000)}` },
  );
  const { message } = await importInto(chain, { ...faulty, defect: 'a gap' }).catch(
    (error) => error,
  );
  t.match(
    message,
    /"\/large". Raise the limit: `verbatim coordination limits --request-bytes 4194304`/,
  );
  t.match(message, /can match \("token"\): "\/custom".*--force/);
  t.match(message, /without a parent: "\/no\/parent"/);
  t.match(message, /more than 8192 characters: "\/nnn/);
  t.match(message, /a gap.*another server/);
  await importInto(chain, source, { isCheckOnly: true });
  t.equal(await OperatorLink.use(followerOf(chain), async ({ state }) => state.zxid), 0);

  await changeLimits(followerOf(chain), { requestBytes: 4 << 20 });
  const warnings: string[] = [];
  const accepted = withNodes(
    large,
    custom,
    { path: '/kafka', acl: aclOf('sasl', 'kafka') },
    { path: '/ipv6', acl: aclOf('ip', '2001:db8::/32') },
  );
  await importInto(chain, accepted, { isForced: true, onWarning: (text) => warnings.push(text) });
  t.match(warnings, [/\("token"\): "\/custom"\./, /SASL users "kafka": "\/kafka"/]);
  t.match(await readTree((await startGateway(t, chain, { superDigest })).port), {
    '/large': { dataLength: 2 << 20 },
    '/kafka': { acl: [{ scheme: 'sasl', id: 'kafka' }] },
    '/ipv6': { acl: [{ scheme: 'ip', id: '2001:db8::/32' }] },
  });
});
