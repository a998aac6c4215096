/**
 * The fast path in whole orderers: its decisions survive liars and power cuts, and an orderer that
 * is down or slow costs little. `npm run sim -- --profile fast-path` executes random runs.
 */
import t from 'tap';
import { fastPathMutants, loadMutatedPbft } from '../mutants/mutated-core.ts';
import { combineHooks } from './byzantine/interceptor.ts';
import { suspectEveryPrimary } from './byzantine/status.ts';
import {
  type Answer,
  startWarm,
  startWithFixedDelays,
  submitOneByOne,
} from './lone-transactions.ts';
import { type Claim, claims, denyVotes, voteOnlyFor } from './pbft/fast-path.ts';
import type { Attack, AttackSetup } from './pbft/messages.ts';
import { simulatedPbft } from './pbft/simulated-pbft.ts';
import { switchFastPath } from './reconfigure.ts';
import { quietProfile } from './run-profile.ts';
import { Scenario } from './scenario.ts';
import { simulate } from './simulate.ts';
import type { SimulatedOrderer } from './simulated-orderer.ts';

/** Less than a durable write takes. */
const momentMs = 0.1;

const viewOf = ({ getReplica }: AttackSetup): number => getReplica()?.requestedView ?? 0;

/**
 * Cuts the power of these orderers, and starts them again. `absentId` reaches no peer until all others
 * have left the view, and have had time to begin the next one.
 */
async function cutPower(
  scenario: Scenario,
  ids: readonly number[],
  absentId: number,
): Promise<void> {
  const { view, orderers, cluster } = scenario;
  const others = orderers.filter(({ id }) => id !== absentId);
  for (const id of ids) orderers[id]!.kill(false);
  for (const { id } of others) cluster.epochNetworks.disconnect(absentId, id);
  for (const id of ids) orderers[id]!.start();
  await scenario.waitUntil('the others leave the view', () =>
    others.every(({ channel }) => (channel?.consensus.requestedView ?? 0) > view),
  );
  await scenario.advance(50);
}

const [primary, backup, decider, liar] = [0, 1, 2, 3];

/**
 * A liar gives its PREPARE to one orderer only, which decides and answers its client. Resolves at
 * that moment. The liar joins any suspicion, and denies its vote in each view-change.
 */
async function decideAlone(claim: Claim, protocol = simulatedPbft): Promise<Scenario> {
  let isLying = false;
  const attack: Attack = (setup) =>
    combineHooks(
      voteOnlyFor(setup, (to) => !isLying || to === decider || viewOf(setup) > 0),
      combineHooks(denyVotes(setup, claim), suspectEveryPrimary(setup)),
    );
  const scenario = await startWarm(true, 'certified', {
    protocol,
    attacks: new Map([[liar, attack]]),
  });
  await scenario.advance(200);
  isLying = true;
  let isAnswered = false;
  void scenario.clients.submitOne(scenario.orderers[decider]!, 'decided').then(() => {
    isAnswered = true;
  });
  await scenario.waitUntil('the client has its answer', () => isAnswered, momentMs);
  return scenario;
}

t.test(
  'fast path: if a liar lets one orderer decide, the others follow in the same view (B45)',
  async (t) => {
    const scenario = await decideAlone('nothing');
    const { decided } = scenario.replicaOf(decider);
    await scenario.advance(30);
    for (const id of [primary, backup]) t.equal(scenario.replicaOf(id).decided, decided);
    await scenario.recover();
    t.equal(scenario.view, 0);
  },
);

for (const [victims, ids] of Object.entries({
  'that orderer': [decider],
  'that orderer and the primary': [decider, primary],
  'all orderers': [primary, backup, decider, liar],
})) {
  t.test(
    `fast path: the answer of the only orderer that decided survives a power cut of ${victims} (B47)`,
    async (t) => {
      for (const claim of claims) {
        const scenario = await decideAlone(claim);
        const { checker } = scenario.cluster;
        const { decided } = scenario.replicaOf(decider);
        t.ok([primary, backup].every((id) => scenario.replicaOf(id).decided < decided));
        t.equal(checker.promisedBlocks, 1, 'the block of the answer is in no ledger');
        await cutPower(scenario, ids, decider);
        await scenario.recover();
        t.ok(scenario.view > 0, `the view has changed, and the liar claimed ${claim}`);
        t.equal(checker.promisedBlocks, 0, 'the envelope is at its place');
      }
    },
  );
}

/**
 * A lying primary sends its proposal to one orderer only. In view 1 all vote for the null request
 * instead, and lose power. In view 2 the liar claims that its proposal was prepared.
 */
async function claimOutvotedProposal(protocol = simulatedPbft): Promise<Scenario> {
  const attack: Attack = (setup) =>
    combineHooks(
      {
        transformSent: (to, message) => (message.lane === 'proposal' && to !== 3 ? [] : [message]),
      },
      combineHooks(
        voteOnlyFor(setup, () => viewOf(setup) > 1),
        denyVotes(setup, 'a rival in P and Q'),
      ),
    );
  const scenario = await startWithFixedDelays(true, { protocol, attacks: new Map([[0, attack]]) });
  let isUnanimous = false;
  scenario.cluster.atNextDecision(() => {
    isUnanimous = true;
  });
  scenario.submit(2);
  await scenario.waitUntil('all have voted', () => isUnanimous, momentMs);
  await cutPower(scenario, [1, 2, 3], 1);
  await scenario.recover();
  return scenario;
}

t.test(
  'fast path: a claim in P does not undo the fast decision of a later view (B47)',
  async (t) => {
    t.ok((await claimOutvotedProposal()).view >= 2);
  },
);

t.test('fast path: a config switches it off and on under load', async (t) => {
  const scenario = await Scenario.start();
  const submitFor = async (durationMs: number): Promise<void> => {
    for (let ms = 0; ms < durationMs; ms += 10) {
      scenario.submit((ms / 10) % 4);
      await scenario.advance(10);
    }
  };
  for (const isOn of [false, true]) {
    await submitFor(50);
    switchFastPath(scenario.cluster);
    await submitFor(400);
    const { config, consensus } = scenario.channelOf(0);
    t.equal(config.settings.fastPath, isOn);
    t.ok(scenario.height > config.block + 5, 'blocks follow the config');
    t.equal(consensus.fastDecisions > 0, isOn, 'fast decisions in this epoch');
  }
  await scenario.recover();
});

t.test('invariant checker: finds bugs of the fast path', async (t) => {
  const withBug = async (name: keyof typeof fastPathMutants) => ({
    ...simulatedPbft,
    protocol: await loadMutatedPbft(fastPathMutants[name]),
  });
  const scenario = await decideAlone('nothing', await withBug('noRuleB'));
  await t.rejects(
    cutPower(scenario, [primary, backup, decider], decider),
    /contradicts .*decision of view 0/,
  );
  await t.rejects(
    claimOutvotedProposal(await withBug('preparedAlwaysWins')),
    /contradicts .*decision of view 1/,
  );
  const { failures } = await simulate(1n, {
    profile: { ...quietProfile, settings: { fastPath: true } },
    protocol: await withBug('allButOneSuffice'),
  });
  t.match(failures[0], /before sequence \d+ was decided/);
});

/** True if it took longer than five durable writes. A tick is 10 ms. */
const isDelayed = ({ latencyMs }: Answer): boolean => latencyMs > 1;

for (const [fault, inject, delayedMax] of [
  ['is killed', (orderer) => orderer.kill(), 1],
  ['is suspended', (orderer) => orderer.freeze(60_000), 1],
  ['has a disk that takes 50 ms', ({ storage }) => Object.assign(storage, { syncMsMin: 50 }), 1],
  // No hold runs out. The next sequence in which both paths race reveals the slow orderer.
  ['has a disk that takes 3 ms', ({ storage }) => Object.assign(storage, { syncMsMin: 3 }), 63],
] as const satisfies readonly [string, (orderer: SimulatedOrderer) => unknown, number][]) {
  t.test(
    `fast path: if an orderer ${fault}, at most ${delayedMax} of 128 transactions wait for it`,
    async (t) => {
      const scenario = await startWarm(true);
      t.ok(scenario.replicaOf(0).fastDecisions > 0);
      inject(scenario.orderers[3]!);
      const answers = await submitOneByOne(scenario, 128, 'certified', [0, 1, 2]);
      t.strictSame(answers.slice(delayedMax).filter(isDelayed), []);
      t.equal(scenario.view, 0);
    },
  );
}
