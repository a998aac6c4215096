/** Clients that were answered together share the next sequence, and the wait for them is bounded. */
import { strict as assert } from 'node:assert';
import t from 'tap';
import { Metrics } from '../../orderer/observability/metrics.ts';
import { startWarm } from './lone-transactions.ts';
import type { Scenario } from './scenario.ts';

/** A sequence must take long enough for a timer. */
const writeMs = 1;

type Load = {
  /** Envelopes in each request. */
  readonly listLength?: number;
  /** The time before a client's request, of which the first is that of round 0. */
  readonly pauseMs?: (client: number, round: number) => number;
  /** The orderer of a client's request, modulo their number. By default each client stays with one. */
  readonly ordererOf?: (client: number, round: number) => number;
  /** With the default pace interval of three ticks, instead of one. */
  readonly isTimed?: boolean;
};

const staggered = (client: number, round: number): number =>
  round === 0 ? client / 3 : 0.3 + client / 30;

/** Starts a client that submits `count` times, one after another. Resolves to the latencies. */
async function runClient(scenario: Scenario, client: number, count: number, load: Load) {
  const { listLength = 1, pauseMs = staggered, ordererOf = () => client } = load;
  const { eventQueue } = scenario.cluster;
  const pause = (ms: number) => new Promise<void>((resolve) => eventQueue.schedule(ms, resolve));
  const latenciesMs: number[] = [];
  while (latenciesMs.length < count) {
    await pause(pauseMs(client, latenciesMs.length));
    const orderer = scenario.orderers[ordererOf(client, latenciesMs.length) % 4]!;
    const submittedMs = eventQueue.now;
    if (listLength === 1) await scenario.clients.submitOne(orderer, 'certified');
    else assert(await scenario.clients.submitAndWait(orderer, listLength, 10));
    latenciesMs.push(eventQueue.now - submittedMs);
  }
  return latenciesMs;
}

async function runClients(counts: readonly number[], load: Load = {}) {
  const profile = { isTimed: load.isTimed ?? false };
  const scenario = await startWarm(true, 'certified', { profile });
  for (const { storage } of scenario.orderers) storage.syncMsMin = writeMs;
  const heightBefore = scenario.height;
  let latenciesMs: number[][] | undefined;
  const clients = counts.map((count, client) => runClient(scenario, client, count, load));
  void Promise.all(clients).then((results) => {
    latenciesMs = results;
  });
  await scenario.waitUntil('all answers', () => latenciesMs !== undefined);
  await scenario.advance(50);
  return { blocks: scenario.height - heightBefore, latenciesMs: latenciesMs! };
}

t.test('gathering: twelve busy clients mostly share one sequence in a round', async (t) => {
  const rounds = 30;
  const { blocks } = await runClients(Array(12).fill(rounds));
  // At best a round takes one block, and at worst twelve. The pace interval of a simulation is one tick, and each
  // tick splits the clients for a while, so the test allows two.
  t.ok(blocks <= 2 * rounds, `${blocks} blocks for ${rounds} rounds`);
});

t.test('gathering: many clients share a sequence, although they take long to return', async (t) => {
  const rounds = 20;
  // After some rounds in which they join, the last one returns after more than six sequences.
  const pauseMs = (client: number, round: number): number => (round < 5 ? 0.1 : client / 20);
  const { blocks } = await runClients(Array(128).fill(rounds), { pauseMs, isTimed: true });
  t.ok(blocks <= 1.5 * rounds, `${blocks} blocks for ${rounds} rounds`);
});

t.test('gathering: clients that change their orderer still share batches', async (t) => {
  const rounds = 20;
  // Each orderer has 4 or 12 of the 32 clients, and the other number in the next round.
  const ordererOf = (client: number, round: number): number =>
    round + [0, 1, 1, 1, 2, 3, 3, 3][client % 8]!;
  const pauseMs = (client: number, round: number): number => (round < 5 ? 0.1 : client / 20);
  const counted = t.capture(Metrics.prototype, 'count', Metrics.prototype.count);
  await runClients(Array(32).fill(rounds), { ordererOf, pauseMs, isTimed: true });
  const batches = counted().filter(({ args }) => args[0] === 'batches').length;
  // An orderer that expected only the smaller group would seal 28 batches in a round.
  t.ok(batches <= 20 * rounds, `${batches} batches for ${rounds} rounds`);
});

t.test('gathering: large lists do not wait for the pace interval', async (t) => {
  const rounds = 8;
  const load = { listLength: 300, pauseMs: () => 0.1, isTimed: true };
  const { blocks, latenciesMs } = await runClients(Array(4).fill(rounds), load);
  t.ok(blocks <= rounds + 1, `${blocks} blocks, so most have over 1,000 envelopes`);
  // The first client gets a block of its own, so it ends one round before the others.
  const slow = latenciesMs.flat().filter((ms) => ms >= 10);
  t.ok(slow.length <= 3, `${slow.length} lists took longer than a tick`);
});

t.test('gathering: a client waits once for those that do not return', async (t) => {
  const shared = 10;
  const { latenciesMs } = await runClients([2 * shared, shared, shared, shared]);
  // After the shared rounds, the first client is alone.
  const alone = latenciesMs[0]!.slice(shared);
  t.ok(Math.max(...alone) <= 5 * writeMs + 1, 'for three sequences and a step of the timer');
  const delayed = alone.filter((ms) => ms > 2.5 * writeMs);
  t.equal(delayed.length, 1, 'it waits for the others only once');
});
