/**
 * A liar floods the chain, so that the batches of correct orderers turn stale. Their envelopes must be ordered all the same
 * (`wait-checker.ts`), and a correct primary must keep its place (`primary-checker.ts`).
 */
import t from 'tap';
import type { ChannelSettings } from '../../ledger/config/settings.ts';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { unscripted } from './adversary/adversary.ts';
import type { OrderPlan } from './adversary/order-plan.ts';
import { floodStartMs } from './flooded-run.ts';
import type { ProfileOverrides } from './run-profile.ts';
import { simulate } from './simulate.ts';
import { timedProfile } from './timed-run.ts';

type Flood = {
  readonly plan: Partial<OrderPlan> & Pick<OrderPlan, 'steps'>;
  readonly settings: Partial<ChannelSettings>;
  readonly profile?: ProfileOverrides;
  readonly n?: number;
};

/** By default the primary lies, and orders the waiting batches before it would be suspected for them. */
async function findFailures(faultModel: FaultModelName, { plan, settings, profile, n }: Flood) {
  const timed = timedProfile(faultModel, n ?? (faultModel === 'byzantine' ? 4 : 3));
  const pace = { fromMs: floodStartMs, sequencesMax: 1500, intervalMs: 1, burst: 4, depth: 16 };
  const orderPlan = { ordererId: 0, patience: 0.6, ...pace, ...plan };
  const sizes = { window: 16, checkpointInterval: 4, depth: 8, batchEnvelopesMax: 5 };
  const { failures } = await simulate(1n, {
    profile: {
      ...timed,
      isFlooded: true,
      writers: 'anyone',
      safetyMs: floodStartMs + 1500,
      settings: { ...timed.settings, ...sizes, blockEnvelopesMax: 10, ...settings },
      byzantine: new Map([[orderPlan.ordererId, unscripted]]),
      mutations: [],
      orderPlans: [orderPlan],
      ...profile,
    },
  });
  return failures.slice(0, 1);
}

const blocks = [{ count: 1, source: 'own block' }] as const;
export const pruned = { pruning: 'allowed', duplicateWindow: 10 } as const;

const oneStaleBatch = {
  ordererId: 1,
  steps: [{ count: 1, source: 'own batch' }],
  fromMs: floodStartMs + 400,
  sequencesMax: 1,
  hasSearchedNothing: true,
} as const;

const floods: Readonly<Record<string, Flood>> = {
  'a primary cannot keep a batch below the horizon': { plan: { steps: blocks }, settings: pruned },
  'nor with the smallest window': {
    plan: { steps: blocks },
    settings: { ...pruned, window: 8 },
  },
  'nor by keeping its origin behind': {
    plan: { steps: blocks, leftOutId: 2 },
    settings: pruned,
  },
  'nor with a duplicate window that is longer than the horizon': {
    plan: { steps: blocks },
    settings: { pruning: 'allowed', duplicateWindow: 200 },
  },
  'nor if one backup has a much longer view timeout': {
    plan: { steps: blocks, patience: 0.55, depth: 3 },
    settings: { pruning: 'allowed', duplicateWindow: 200 },
    profile: { rate: 15, keyDevices: [null, null, { signMs: 100, isSerial: false }] },
  },
  'nor by serving a long queue so slowly that each batch is stale at its turn': {
    plan: { steps: blocks, lastResort: 'waiting, first', patience: 0.45, depth: 3 },
    settings: { ...pruned, batchEnvelopesMax: 1, blockEnvelopesMax: 4, duplicateWindow: 64 },
    profile: { rate: 240, safetyMs: floodStartMs + 400 },
  },
  'a primary cannot spoil each batch with a copy of its newest envelope': {
    plan: {
      steps: [
        { count: 1, source: 'copy' },
        { count: 2, source: 'own block' },
        { count: 1, source: 'waiting, reversed' },
      ],
      intervalMs: 30,
    },
    settings: { batchEnvelopesMax: 20, blockEnvelopesMax: 80, duplicateWindow: 80 },
    profile: { rate: 200 },
  },
  'a backup that floods a correct primary cannot starve an orderer with a slow key': {
    plan: { steps: blocks, ordererId: 1 },
    settings: { ...pruned, window: 8 },
    profile: { keyDevices: [null, null, { signMs: 40, isSerial: false }] },
  },
  'a backup cannot have the primary replaced with stale batches that it hides from it': {
    plan: { steps: blocks, ordererId: 1, leftOutId: 0, hasSearchedNothing: true },
    settings: { ...pruned, window: 8, blockEnvelopesMax: 20, duplicateWindow: 20 },
  },
  'nor because the speed limit lets few of the due batches pass': {
    plan: oneStaleBatch,
    settings: { ...pruned, window: 8, referencesMax: 2 },
    profile: { rate: 120 },
  },
  'nor if each batch fills a block': {
    n: 7,
    plan: oneStaleBatch,
    settings: { pruning: 'allowed', batchEnvelopesMax: 10, duplicateWindow: 120 },
    profile: { rate: 500 },
  },
};

export function floodSuite(faultModel: FaultModelName): void {
  for (const [title, flood] of Object.entries(floods))
    t.test(`stale batches, ${faultModel}: ${title} (B67)`, async (t) => {
      t.strictSame(await findFailures(faultModel, flood), []);
    });
}
