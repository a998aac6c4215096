/** With large lists and envelopes: a primary is replaced for the delays that it causes, and for no others. */
import t from 'tap';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { frameKinds } from '../../orderer/encoding/frame-kinds.ts';
import { readBatch } from '../../orderer/payload/batch.ts';
import { fillAccount, pushBatch } from './byzantine/hidden-batches.ts';
import { combineHooks } from './byzantine/interceptor.ts';
import {
  type Attack,
  type AttackSetup,
  encodeAttestation,
  isAttestation,
  isFrame,
} from './byzantine/messages.ts';
import {
  attestEverLater,
  inventAttestations,
  proposeToOneBackup,
  takeBatchesInRounds,
} from './byzantine/slowdowns.ts';
import { suspectEveryPrimary } from './byzantine/status.ts';
import { submitChange } from './reconfigure.ts';
import type { ProfileOverrides } from './run-profile.ts';
import { Scenario } from './scenario.ts';
import { timedProfile } from './timed-run.ts';

const smallestClusters = [
  ['byzantine', 4],
  ['hybrid', 3],
] as const;

async function start(
  faultModel: FaultModelName,
  n: number,
  liars: readonly number[],
  attack: Attack,
  overrides: ProfileOverrides = {},
): Promise<Scenario> {
  const scenario = await Scenario.start({
    profile: { ...timedProfile(faultModel, n), honestMs: 0, writers: 'listed', ...overrides },
    attacks: new Map(liars.map((id) => [id, attack])),
  });
  // No queue of verifiers is full.
  scenario.cluster.areFaultsOver = true;
  return scenario;
}

/** Submits lists to orderer 1 at a steady rate. Returns the longest time until one was certified. */
async function measureLongestMs(
  scenario: Scenario,
  { lists = 1, intervalMs = 50, envelopes = 1, dataBytes = 0 },
): Promise<number> {
  const latenciesMs: number[] = [];
  const submit = async (): Promise<void> => {
    const startMs = scenario.now;
    const isCertified = await scenario.clients.submitAndWait(
      scenario.orderers[1]!,
      envelopes,
      dataBytes,
    );
    if (isCertified) latenciesMs.push(scenario.now - startMs);
  };
  for (let list = 0; list < lists; list++) {
    void submit();
    await scenario.advance(intervalMs);
  }
  await scenario.waitUntil('all lists are certified', () => latenciesMs.length === lists);
  return Math.max(...latenciesMs);
}

t.test('primary blame: a lazy verifier costs a list of 500 less than three ticks', async (t) => {
  for (const attack of [inventAttestations, attestEverLater]) {
    const scenario = await start('byzantine', 4, [2], attack);
    const ms = await measureLongestMs(scenario, { lists: 4, envelopes: 500 });
    t.ok(ms < 30, `${attack.name}: ${ms} ms`);
  }
});

for (const [faultModel, n] of smallestClusters) {
  t.test(
    `primary blame: a quarter of a block in 100 ms is too little for the only busy origin (${faultModel})`,
    async (t) => {
      const attack: Attack = (setup) => takeBatchesInRounds(setup, 5);
      const scenario = await start(faultModel, n, [0], attack, { writers: 'anyone' });
      await measureLongestMs(scenario, { lists: 20, intervalMs: 11, dataBytes: 110_000 });
      t.equal(scenario.view, 1);
    },
  );

  t.test(
    `primary blame: a primary that pretends to lack a batch is replaced (${faultModel})`,
    async (t) => {
      const scenario = await start(faultModel, n, [0], proposeToOneBackup, { writers: 'anyone' });
      const ms = await measureLongestMs(scenario, {});
      t.ok(ms < 200, `${ms} ms`);
      t.equal(scenario.view, 1);
    },
  );
}

/** The last orderers lie. They suspect every primary, serve no batch, and fill their accounts at these orderers. */
async function startWithFullAccounts(
  faultModel: FaultModelName,
  n: number,
  liars: readonly number[],
  victims: readonly number[],
) {
  const setups: AttackSetup[] = [];
  const attack: Attack = (setup) => {
    setups.push(setup);
    return combineHooks(suspectEveryPrimary(setup), {
      transformSent: (_to, message) => (isFrame(message, 'payloadResponse') ? [] : [message]),
    });
  };
  // The least memory that an orderer can have. A small window makes an account quick to fill.
  const { settings } = timedProfile(faultModel, n);
  const small = {
    poolBytesMax: 2 ** 20,
    settings: { ...settings, window: 32, checkpointInterval: 16 },
  };
  const scenario = await start(faultModel, n, liars, attack, small);
  for (const setup of setups) fillAccount(setup, victims);
  await scenario.advance(20);
  return { scenario, setups };
}

for (const [faultModel, n, liars, holders] of [
  ['byzantine', 4, [3], [1]],
  ['byzantine', 4, [3], [1, 2]],
  ['byzantine', 7, [5, 6], [1, 2, 3, 5, 6]],
  ['hybrid', 3, [2], [1]],
  ['hybrid', 5, [3, 4], [1, 3, 4]],
] as [FaultModelName, number, number[], number[]][]) {
  t.test(
    `primary blame: batches that only ${holders} of ${n} get are ordered in the same view`,
    async (t) => {
      const others = [...Array(n).keys()].filter((id) => !holders.includes(id));
      const { scenario, setups } = await startWithFullAccounts(faultModel, n, liars, others);
      const batches = 24;
      for (let number = batches; number > 0; number--)
        for (const setup of setups)
          pushBatch(
            setup,
            holders,
            { incarnation: 9, number },
            scenario.clients.createEnvelope(20_000),
          );
      const { checker } = scenario.cluster;
      await scenario.waitUntil(
        'all are ordered',
        () => checker.envelopes === batches * liars.length,
      );
      t.equal(scenario.view, 0);
    },
  );
}

t.test(
  'primary blame: a batch that one backup cannot pass on is no cause for suspicion',
  async (t) => {
    const { scenario, setups } = await startWithFullAccounts('byzantine', 4, [3], []);
    const { transport } = scenario.channelOf(1);
    const send = transport.send.bind(transport);
    transport.send = (to, kind, bytes) =>
      kind === frameKinds.payloadResponse || send(to, kind, bytes);
    pushBatch(setups[0]!, [1], { incarnation: 9, number: 1 }, scenario.clients.createEnvelope());
    await scenario.advance(500);
    t.equal(scenario.height, 1, 'the batch is not ordered');
    t.equal(scenario.replicaOf(1).suspectedView, -1);
  },
);

for (const [faultModel, n, withheld] of [
  ['byzantine', 10, 'batch'],
  ['hybrid', 7, 'config'],
] as const) {
  t.test(
    `primary blame: a ${withheld} from before a crash does not excuse the primary for the next batch (${faultModel})`,
    async (t) => {
      const [origin, misled] = [1, 2];
      const setups: AttackSetup[] = [];
      // The liars, of which one is the primary, take no batch and so attest none.
      const scenario = await start(faultModel, n, [0, n - 2, n - 1], (setup) => {
        setups.push(setup);
        return {
          shouldDeliver: (_from, message) =>
            message.lane !== 'payload' &&
            !isFrame(message, 'payloadResponse') &&
            !isAttestation(setup, message),
        };
      });
      // The origin loses power when only the liars have its first batch.
      let bytes = new Uint8Array(0);
      scenario.channelOf(origin).transport.broadcastPayload = ([batch]) => {
        bytes = Uint8Array.from(batch!);
      };
      const change = () => ({ settings: { depth: 3 } });
      if (withheld === 'batch') scenario.submit(origin, 2);
      else submitChange(scenario.cluster, change, 0, [scenario.orderers[origin]!]);
      await scenario.waitUntil('the batch is sent', () => bytes.length > 0, 0.01);
      scenario.orderers[origin]!.kill(false);
      await scenario.startAndWait(origin);
      await scenario.waitUntil(
        'the origin votes',
        () => !scenario.replicaOf(origin).isAwaitingPeerHistory,
      );
      t.equal(scenario.view, 0);

      // Its next batch has the same number, and so the same register. The old one becomes ready at one backup only.
      scenario.submit(origin, 2);
      await scenario.advance(80);
      for (const setup of setups) {
        const { reference } = readBatch(setup.bulk, setup.context.epoch, bytes, {
          n,
          ...setup.settings,
        })!;
        setup.send(misled, { lane: 'frame', kind: frameKinds.payloadResponse, bytes });
        setup.send(misled, encodeAttestation(setup, { kind: 'attest', ...reference }));
      }
      await scenario.advance(300);
      t.equal(scenario.cluster.checker.envelopes, withheld === 'batch' ? 4 : 3);
    },
  );
}
