/**
 * Decides how long the open batch of a Fabric channel waits for more envelopes: by the load, or, if the
 * operator asks for it, as in Fabric's Raft orderers.
 */
import type { FabricConfig } from '../../ledger/fabric/config.ts';
import type { IsBatchHeld, OpenBatch } from '../../orderer/channel/dependencies.ts';
import type { HostSettings } from '../../orderer/settings/host-settings.ts';

/** Returns the config that is in force. */
type ReadConfig = () => Pick<FabricConfig, 'batchSize' | 'batchTimeoutMs'>;

/** A peer needs about this long to commit a block, however small it is. */
const holdMsPerEnvelope = 5;
/** In a block of this size, the cost of the block is small beside that of its transactions. */
const expectedCountMax = 32;

const isFull = ({ count, bytes }: OpenBatch, { batchSize }: ReturnType<ReadConfig>): boolean =>
  count >= batchSize.maxMessageCount || bytes >= batchSize.preferredMaxBytes;

/**
 * Lets the size of blocks follow the load, because each block costs every peer a commit. A batch expects as
 * many envelopes as the last one had, since their clients will return, and in addition those that arrived
 * before the last one was decided, since these come from other clients. So batches grow while envelopes
 * arrive faster than they are decided, and a single client never waits.
 *
 * The time counts from the seal of the last batch, so nothing waits after a pause. It ends well before the
 * view timeout, after which the other orderers would order their spare copies (`spare-copies.ts`).
 *
 * `admission/gathering.ts` waits only for the few milliseconds that a direct client needs to return. With that
 * alone, a peer with 256 clients gets blocks of five transactions, and commits a quarter fewer.
 */
export function holdByLoad(
  readConfig: ReadConfig,
  { paceMs, viewTimeoutMs }: Pick<HostSettings, 'paceMs' | 'viewTimeoutMs'>,
  now = () => performance.now(),
): IsBatchHeld {
  const holdMsMax = Math.min(2 * paceMs, viewTimeoutMs / 2);
  let current: OpenBatch | undefined;
  /** The last call for a batch is the one with which it is sealed. */
  const lastCall = { count: 0, atMs: Number.NEGATIVE_INFINITY };
  let lastSeal = { ...lastCall };
  let earlyCount = 0;
  return (batch, undecidedCount) => {
    if (batch !== current) [current, lastSeal, earlyCount] = [batch, { ...lastCall }, 0];
    if (undecidedCount > 0) earlyCount = batch.count;
    lastCall.count = batch.count;
    lastCall.atMs = now();
    const config = readConfig();
    const expectedCount = Math.min(lastSeal.count + earlyCount, expectedCountMax);
    const holdMs = Math.min(holdMsPerEnvelope * expectedCount, holdMsMax, config.batchTimeoutMs);
    const isComplete = batch.count >= expectedCount || isFull(batch, config);
    return !isComplete && lastCall.atMs - lastSeal.atMs < holdMs;
  };
}

/** A batch waits until it is full, or for `BatchTimeout`. The first call for a batch starts its time. */
export function holdForBatchTimeout(
  readConfig: ReadConfig,
  now = () => performance.now(),
): IsBatchHeld {
  let current: OpenBatch | undefined;
  let sinceMs = 0;
  return (batch) => {
    const config = readConfig();
    const nowMs = now();
    if (batch !== current) [current, sinceMs] = [batch, nowMs];
    return !isFull(batch, config) && nowMs - sinceMs < config.batchTimeoutMs;
  };
}
