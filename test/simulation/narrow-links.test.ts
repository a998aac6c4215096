/** What narrow links cost in bytes and in virtual time, also with liars that send or read slowly. */
import t from 'tap';
import type { Attack } from './byzantine/messages.ts';
import { type NarrowLoad, runOnNarrowLinks } from './narrow-run.ts';

type Bounds = { readonly copies?: number; readonly share?: number; readonly slowdown?: number };

/** `slowdown`: of the median of small transactions at another orderer. */
async function check(title: string, load: NarrowLoad, bounds: Bounds) {
  const result = await runOnNarrowLinks(load);
  const { copies, share, idleMs, smallMs, viewChanges } = result;
  await t.test(`narrow links: ${title}`, async (t) => {
    t.ok(copies <= (bounds.copies ?? 1.1), `${copies} times the needed bytes`);
    t.ok(share >= (bounds.share ?? 0), `${share} of the link`);
    t.ok(
      smallMs.median <= (bounds.slowdown ?? 1.5) * idleMs,
      `${smallMs.median} ms, not ${idleMs}`,
    );
    t.equal(viewChanges, 0);
  });
  return result;
}

const usual = { linkRates: { up: [20] }, clients: 8, bytes: 100_000, origin: 1, count: 32 };

for (const [mbits, clients, bytes, origin, count, share] of [
  [100, 1, 100_000, 1, 16, 0.2],
  [100, 8, 100_000, 3, 64, 0.65],
  [100, 32, 100_000, 0, 128, 0.9],
  [20, 1, 1_000_000, 0, 4, 0.9],
  [20, 8, 1_000_000, 1, 8, 0.9],
  [20, 32, 100_000, 3, 64, 0.9],
  // Small batches fill a link, too.
  [2, 32, 5_000, 1, 256, 0.5],
] as const)
  await check(
    `${clients} clients with ${bytes} bytes at orderer ${origin}, on ${mbits} Mbit/s`,
    { linkRates: { up: [mbits] }, clients, bytes, origin, count },
    // On the narrowest link, the votes count, and wait for a piece of payload.
    mbits === 2 ? { share, copies: 1.5, slowdown: 3 } : { share },
  );

for (const faultModel of ['hybrid', 'crash'] as const)
  await check(`the fault model ${faultModel}`, { ...usual, faultModel }, { share: 0.9 });

await check(
  'a peer that reads slowly at most doubles the time of a batch',
  { ...usual, linkRates: { up: [20], down: [1000, 1000, 0.1, 1000] } },
  { share: 0.5 },
);

await check(
  'an origin that sends slowly delays only its own clients',
  { ...usual, linkRates: { up: [100, 0.5, 100, 100] }, clients: 1, count: 2 },
  { copies: 3 },
);

const withholdPushes: Attack = () => ({
  transformSent: (to, message) => (message.lane === 'payload' && to === 3 ? [] : [message]),
});
await check(
  'a batch that a holder is sending is soon not requested again',
  { ...usual, clients: 1, bytes: 1_000_000, count: 8, attacks: new Map([[1, withholdPushes]]) },
  { copies: 1.3 },
);

await check(
  'an orderer that catches up leaves room for ordering',
  {
    ...usual,
    async prepare({ cluster, clients, orderers }) {
      for (const other of [0, 1, 3]) cluster.epochNetworks.disconnect(2, other);
      let left = 60;
      void (async () => {
        for (; left > 0; left--) await clients.submitAndWait(orderers[1]!, 1, 100_000);
      })();
      await cluster.run(60_000, () => left === 0);
      for (const other of [0, 1, 3]) cluster.epochNetworks.connect(2, other);
    },
  },
  // The missed transactions come on top, and most of them from several holders.
  { share: 0.6, copies: 3.5 },
);

/**
 * Every ten seconds, TCP's BBR all but stops a connection for 200 ms and a round trip. Here that happens every two
 * seconds, so that a short load meets it.
 */
const stallToPrimary: Attack = (setup) => ({
  transformSent(to, message) {
    const leftMs = 250 - (setup.now() % 2000);
    if (to !== 0 || leftMs <= 0) return [message];
    setup.schedule(leftMs, () => setup.send(to, message));
    return [];
  },
});
t.test('narrow links: a longer view timeout outlasts a connection that stalls', async (t) => {
  const attacks = new Map([[1, stallToPrimary]]);
  const load = { ...usual, linkRates: { up: [100] }, clients: 32, count: 200, attacks };
  t.ok((await runOnNarrowLinks(load)).viewChanges > 0, 'the default does not');
  t.equal((await runOnNarrowLinks({ ...load, viewTimeoutTicks: 50 })).viewChanges, 0);
});

t.test('narrow links: an orderer admits only what its link carries soon', async (t) => {
  const { scenario } = await runOnNarrowLinks({ ...usual, bytes: 1_000_000, count: 16 });
  const origin = scenario.orderers[1]!;
  let admitted = 0;
  for (let client = 0; client < 8; client++) {
    void scenario.clients
      .submitNew(origin, 1, 1_000_000)
      .then((isIn) => (admitted += Number(isIn)));
    await scenario.advance(10);
  }
  t.equal(admitted, 3);
});
