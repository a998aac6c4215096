/** Clients that were answered together share the next sequence, and the wait for them is bounded. */
import t from 'tap';
import { startWarm } from './lone-transactions.ts';
import type { Scenario } from './scenario.ts';

/** A sequence must take long enough for a timer. */
const writeMs = 1;

/** Starts a client that submits `count` transactions, one after another. Resolves to their latencies. */
async function runClient(scenario: Scenario, ordererId: number, startMs: number, count: number) {
  const { eventQueue } = scenario.cluster;
  const pause = (ms: number) => new Promise<void>((resolve) => eventQueue.schedule(ms, resolve));
  const latenciesMs: number[] = [];
  await pause(startMs);
  while (latenciesMs.length < count) {
    const submittedMs = eventQueue.now;
    await scenario.clients.submitOne(scenario.orderers[ordererId]!, 'certified');
    latenciesMs.push(eventQueue.now - submittedMs);
    await pause(0.3 + startMs / 10);
  }
  return latenciesMs;
}

async function runClients(counts: readonly number[]) {
  const scenario = await startWarm(true);
  for (const { storage } of scenario.orderers) storage.syncMsMin = writeMs;
  const heightBefore = scenario.height;
  let latenciesMs: number[][] | undefined;
  const clients = counts.map((count, client) => runClient(scenario, client % 4, client / 3, count));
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

t.test('gathering: a client waits once for those that do not return', async (t) => {
  const shared = 10;
  const { latenciesMs } = await runClients([2 * shared, shared, shared, shared]);
  // After the shared rounds, the first client is alone.
  const alone = latenciesMs[0]!.slice(shared);
  t.ok(Math.max(...alone) <= 5 * writeMs + 1, 'for three sequences and a step of the timer');
  const delayed = alone.filter((ms) => ms > 2.5 * writeMs);
  t.equal(delayed.length, 1, 'it waits for the others only once');
});
