/** The TypeScript client and its recipes. */

import { once } from 'node:events';
import t from 'tap';
import { CoordinationClient } from '../../coordination/client/client.ts';
import type { NodeChange } from '../../coordination/client/types.ts';
import { reserveBasePort } from '../networks/ports.ts';
import { startFaultyProxy } from '../support/faulty-proxy.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { until } from '../support/until.ts';
import { connectClient, startGateway, textOf } from './service.ts';
import { Workload } from './workload.ts';

async function take(changes: AsyncIterable<NodeChange>, count: number): Promise<NodeChange[]> {
  const taken: NodeChange[] = [];
  for await (const change of changes) if (taken.push(change) === count) break;
  return taken;
}

t.test('client: reads and writes nodes, and names what has failed', async (t) => {
  const client = await connectClient(t, [await startGateway(t)]);
  t.match(await client.create('/a/b/c-', 'é', { parents: true, sequential: true }), {
    path: '/a/b/c-0000000000',
    stat: { dataLength: 2 },
  });
  t.equal((await client.set('/a', Uint8Array.of(1), { version: 0 })).version, 1);
  await t.rejects(client.set('/a', '', { version: 0 }), {
    name: 'CoordinationError',
    code: 'bad-version',
    path: '/a',
  });
  await t.rejects(client.get('a'), { code: 'bad-arguments' });
  await t.rejects(client.set('/a', {} as never), TypeError);
  const cut = 'a😀'.slice(0, 2);
  await t.rejects(client.set('/a', cut), /surrogate pair/);
  await t.rejects(client.create('/cut', cut), /surrogate pair/);
  const cutAcl = [{ permissions: 31, scheme: 'sasl', id: cut }];
  await t.rejects(client.setAcl('/a', cutAcl), /surrogate pair/);
  const acl = [{ permissions: 27, scheme: 'ip', id: '127.0.0.0/8' }];
  await client.setAcl('/a', acl);
  t.strictSame(await client.getAcl('/a'), acl);
  await t.rejects(client.transaction([{ create: '/x' }, { check: '/a', version: 5 }]), {
    code: 'bad-version',
    path: '/a',
  });
  const results = await client.transaction([
    { create: '/x' },
    { set: '/x', data: 'y' },
    { delete: '/x' },
  ]);
  t.match(results, [{ path: '/x' }, { stat: { version: 1 } }, { path: '/x' }]);
  await t.rejects(client.delete('/', { recursive: true }), { code: 'bad-arguments' });
  await client.delete('/a', { recursive: true });
  t.strictSame(await client.children('/'), ['zookeeper']);
  await client.close();
  await t.rejects(client.get('/'), { code: 'session-expired' });
});

t.test(
  'client: a write without a reply has an unknown outcome when the session ends',
  async (t) => {
    const started = await startGateway(t);
    const client = await connectClient(t, [started], { retryMs: 0 });
    const write = client.create('/a').catch((error) => error);
    await started.gateway.close();
    t.match(await write, { code: 'connection-loss', outcome: 'unknown' });
    t.equal(
      (await client.create('/b').catch((error) => error)).outcome,
      undefined,
      'it was not sent',
    );
  },
);

t.test('client: says why it cannot connect', async (t) => {
  const gateways = [`127.0.0.1:${await reserveBasePort(t)}`];
  await t.rejects(CoordinationClient.connect({ gateways, firstRetryMs: 0 }), /ECONNREFUSED/);
  await t.rejects(CoordinationClient.connect({ gateways: ['http://x'] }), TypeError);
});

t.test('client: pages have each child once, while others are added', async (t) => {
  const client = await connectClient(t, [await startGateway(t)]);
  const names = Array.from({ length: 2_500 }, (_, i) => `n${String(i).padStart(4, '0')}`);
  await client.create('/p');
  await Promise.all(names.map((name) => client.create(`/p/${name}`)));
  const pages: string[][] = [];
  for await (const page of client.childPages('/p')) await client.create(`/p/a${pages.push(page)}`);
  t.strictSame(
    pages.map(({ length }) => length),
    [1_000, 1_000, 500],
  );
  t.strictSame(pages.flat(), names);
});

t.test('client: each write takes effect once while connections break', async (t) => {
  const first = await startGateway(t);
  const faults = { chunkBytesMax: 200, breakProbability: 0, isBlackhole: false };
  const basePort = await reserveBasePort(t);
  const proxies = [first, await startGateway(t, first.chain)].map((gateway, index) => {
    const address = `127.0.0.1:${basePort + index}`;
    return { address, proxy: startFaultyProxy(address, gateway.address, faults) };
  });
  t.teardown(() => proxies.map(({ proxy }) => proxy.close()));
  const clients = await Promise.all([1, 2, 3].map(() => connectClient(t, proxies)));
  const workload = await Workload.start('/w', clients);
  const changes = take(clients[0]!.watch('/w/register', { from: 0 }), 60);
  faults.breakProbability = 0.02;
  await workload.progress(60);
  faults.breakProbability = 0;
  await workload.check(t);
  t.ok(proxies.every(({ proxy }) => proxy.brokenConnections > 5));
  const versions = (await changes).map(({ version }) => version);
  t.strictSame(versions, [...versions.keys()], 'a watch has missed nothing');
});

t.test('client: a watch begins at any point of the past that the orderers keep', async (t) => {
  const options = {
    recentBytes: 20_000,
    snapshotFolder: await makeTempFolder(t),
    snapshotBytes: 200_000,
  };
  const gateway = await startGateway(t, undefined, options);
  const client = await connectClient(t, [gateway]);
  await client.transaction([{ create: '/h' }, { create: '/h/a' }, { create: '/other' }]);
  for (let i = 1; i <= 200; i++) await client.set('/h/a', `${i}`.padEnd(5_000));
  const all = await take(client.watch('/h', { recursive: true, from: 0 }), 202);
  t.strictSame(
    all.map((change) => Number(textOf(change))),
    [0, ...Array(201).keys()],
  );
  t.match(all.slice(0, 3), [
    { type: 'created', index: 0 },
    { path: '/h/a', index: 1 },
    { type: 'changed' },
  ]);
  t.strictSame(all[9]!.previousData, all[8]!.data);
  for (const index of [0, 150, 200])
    t.strictSame(await take(client.watch('/h', { recursive: true, after: all[index] }), 1), [
      all[index + 1],
    ]);
  gateway.chain.oldest = 20;
  await t.rejects(take(client.watch('/h/a', { from: 0 }), 1), { code: 'pruned' });
  t.strictSame(
    await take(client.watch('/h/a', { from: all[190]!.zxid }), 1),
    [all[190]],
    'after a snapshot',
  );
});

t.test(
  'client: a lock is given in order, can be given up, and is lost with its node',
  async (t) => {
    const gateway = await startGateway(t);
    const [one, two] = [await connectClient(t, [gateway]), await connectClient(t, [gateway])];
    t.equal(await two.leader('/l'), undefined);
    const held = await one.elect('/l', 'one');
    const impatient = new AbortController();
    const abandoned = t.rejects(two.lock('/l', { signal: impatient.signal }), /enough/);
    const next = two.elect('/l', 'two');
    await until(() => gateway.gateway.follower.appliedChain.state.tree.childrenOf('/l').size === 3);
    impatient.abort(new Error('enough'));
    await abandoned;
    t.equal(textOf((await two.leader('/l'))!), 'one');
    await two.delete(held.path);
    if (!held.lost.aborted) await once(held.lost, 'abort');
    await t.rejects(one.transaction([{ check: held.path }, { create: '/fenced' }]), {
      code: 'no-node',
    });
    const lock = await next;
    t.ok(lock.token > held.token);
    await lock.release();
    t.ok(lock.lost.aborted);
    t.strictSame(await one.children('/l'), []);
  },
);

t.test('client: counters, queues and barriers', async (t) => {
  const gateway = await startGateway(t);
  const clients = await Promise.all([1, 2, 3].map(() => connectClient(t, [gateway])));
  const [first] = clients as [CoordinationClient];
  t.strictSame(
    (await Promise.all(clients.map((client) => client.add('/c/n', 2)))).sort(),
    [2, 4, 6],
  );
  await first.set('/c/n', 'text');
  await t.rejects(first.add('/c/n'), { code: 'bad-arguments' });

  const consume = async (client: CoordinationClient) => {
    const items: number[] = [];
    while (items.length < 20) items.push(Number(textOf({ data: await client.dequeue('/q') })));
    return items;
  };
  const consumers = Promise.all(clients.map(consume));
  for (let i = 0; i < 60; i++) await first.enqueue('/q', `${i}`);
  const ascending = (items: number[]) => items.toSorted((a, b) => a - b);
  for (const items of await consumers) t.strictSame(items, ascending(items));
  t.strictSame(ascending((await consumers).flat()), [...Array(60).keys()]);

  let passed = 0;
  const waiting = clients.slice(1).map((client) => client.barrier('/b', 3).then(() => passed++));
  await until(() => gateway.gateway.follower.appliedChain.state.tree.childrenOf('/b').size === 2);
  await first.sync();
  t.equal(passed, 0);
  await Promise.all([...waiting, first.barrier('/b', 3)]);
  t.equal(passed, 2);
});
