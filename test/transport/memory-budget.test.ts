/** The registered memory of an orderer with many peers or channels. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import t from 'tap';
import { consentersMax } from '../../ledger/config/membership.ts';
import { defaultSettings } from '../../ledger/config/settings.ts';
import { versionOf } from '../../orderer/encoding/protocol-versions.ts';
import type { Identity } from '../../orderer/transport/handshake.ts';
import { LinkSizes } from '../../orderer/transport/link-sizes.ts';
import { registeredBytesOf, selectLinkSize } from '../../orderer/transport/memory-budget.ts';
import { claimMemory } from '../../orderer/transport/memory-claims.ts';
import { SharedPorts } from '../../orderer/transport/shared-port.ts';
import { until } from '../support/until.ts';

const registersOf = (n: number): number => (2 + n) * defaultSettings.window;
const demandOf = (n: number) => ({ peerCount: n - 1, registerCount: registersOf(n) });
const createPorts = (pinnedBytes: number, ringBytes = pinnedBytes) =>
  new SharedPorts({ pinnedBytes, ringBytes });

t.test('memory budget: no number of orderers registers more than 512 MiB', async (t) => {
  const above = Array.from({ length: consentersMax }, (_, i) => i + 1).filter((n) => {
    const size = selectLinkSize([demandOf(n)]);
    return (n - 1) * registeredBytesOf(size, registersOf(n)) > 512 << 20;
  });
  t.same(above, []);
});

t.test('memory budget: the sizes of protocol 6 do not change', async (t) => {
  const sizes = [4, 22, 23, 38, 39, 64].map((n) => selectLinkSize([demandOf(n)]));
  t.same(
    sizes.map(({ halvings }) => halvings),
    [0, 0, 1, 1, 2, 2],
  );
  t.same(
    sizes.map(({ rendezvousBytes }) => rendezvousBytes >> 10),
    [2048, 2048, 1024, 1024, 256, 256],
  );
});

t.test('memory budget: the channels of an orderer share it, and return their part', async (t) => {
  const ports = createPorts(Number.POSITIVE_INFINITY);
  const claims = [];
  let halvings = '';
  let channelsWithin = 0;
  while (claims.length < 50) {
    const claim = await claimMemory(ports.connectChannel(), demandOf(4), 'verbs');
    t.teardown(claim.release);
    claims.push(claim);
    halvings += claim.halvings;
    if (claim.totalBytes <= 512 << 20) channelsWithin++;
  }
  t.equal(halvings, '0'.repeat(7) + '1'.repeat(6) + '2'.repeat(37));
  t.equal(channelsWithin, 28);
  t.equal(claims.at(-1)!.totalBytes >> 20, 900);
  const [first, ...others] = claims;
  await until(() => first!.halvings === 2);
  for (const { release } of others) release();
  await until(() => first!.halvings === 0);
});

t.test(
  'memory budget: a channel that would pin too much is refused until there is room',
  async (t) => {
    const ports = createPorts(512 << 20);
    const first = await claimMemory(ports.connectChannel(), demandOf(64), 'verbs');
    const channel = ports.connectChannel();
    const claimSecond = () => claimMemory(channel, demandOf(64), 'verbs');
    await t.rejects(claimSecond(), /pin 9\d\d MiB.* 512 MiB/);
    t.teardown((await claimMemory(channel, demandOf(64), 'tcp')).release);
    first.release();
    await until(() =>
      claimSecond().then(
        ({ release }) => release() ?? true,
        () => false,
      ),
    );
  },
);

t.test('memory budget: rings follow the limits of the process, on every provider', async (t) => {
  const halvingsOf = async (ports: SharedPorts, channels: number, ...providers: string[]) => {
    let halvings = '';
    while (halvings.length < channels) {
      const channel = ports.connectChannel();
      const claims = await Promise.all(
        providers.map((provider) => claimMemory(channel, demandOf(4), provider)),
      );
      for (const { release } of claims) t.teardown(release);
      halvings += claims[0]!.halvings;
    }
    return halvings;
  };
  t.equal(await halvingsOf(createPorts(64 << 20, 2 ** 32), 3, 'verbs'), '122');
  t.equal(await halvingsOf(createPorts(0, 256 << 20), 8, 'tcp'), '00011122');
  t.equal(
    await halvingsOf(createPorts(0, 256 << 20), 8, 'shm', 'tcp'),
    '00011122',
    'with a fallback',
  );
  t.equal(await halvingsOf(createPorts(0, 2 ** 32), 8, 'tcp'), '00000000');
});

t.test('memory budget: a channel counts once while its epochs overlap', async (t) => {
  const ports = createPorts(Number.POSITIVE_INFINITY);
  const channel = ports.connectChannel();
  const earlier = await claimMemory(channel, demandOf(16), 'verbs');
  const later = await claimMemory(channel, demandOf(16), 'verbs');
  t.teardown(later.release);
  t.equal(later.totalBytes, earlier.totalBytes);
  earlier.release();
  await sleep(50);
  const other = await claimMemory(ports.connectChannel(), demandOf(16), 'verbs');
  t.teardown(other.release);
  t.equal(other.halvings, 1, 'the later claim has stayed');
});

t.test('memory budget: a claim ends with its thread', async (t) => {
  const ports = createPorts(Number.POSITIVE_INFINITY);
  const own = await claimMemory(ports.connectChannel(), demandOf(4), 'verbs');
  t.teardown(own.release);
  const port = ports.connectChannel();
  const url = import.meta.resolve('../../orderer/transport/memory-claims.js');
  const program = `const { url, port, demand } = require('node:worker_threads').workerData;
    import(url).then(({ claimMemory }) => claimMemory(port, demand, 'verbs'));`;
  const workerData = { url, port, demand: demandOf(64) };
  const thread = new Worker(program, { eval: true, workerData, transferList: [port] });
  await until(() => own.halvings === 2);
  await thread.terminate();
  await until(() => own.halvings !== 2);
  t.equal(own.halvings, 0);
});

t.test('memory budget: a peer can only shrink its own rings', async (t) => {
  const identity = { keys: Array(4), registerCount: 64, version: versionOf('') };
  const sizes = new LinkSizes(identity as unknown as Identity, () => 1);
  for (const field of [[], [1], [3, 1], [1, 3], [255, 255]])
    t.equal(sizes.onHandshake(1, 7, Uint8Array.from(field)), undefined, `invalid: ${field}`);
  sizes.onHandshake(2, 7, Uint8Array.of(0, 0));
  sizes.onHandshake(3, 7, Uint8Array.of(2, 2));
  t.strictSame(
    [1, 2, 3].map((peer) => sizes.sizeFor(peer).halvings),
    [1, 1, 2],
  );
});
