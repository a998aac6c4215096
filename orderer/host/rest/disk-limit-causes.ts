/** Why `ledger.keepGigabytes` may not hold, and the sentences that tell an operator. */
import {
  fitsShare,
  limitCommandFor,
  lowestShares,
  type Sizing,
  smallestShare,
} from '../../pruning/disk-budget.ts';
import type { NeededBlocks } from '../../pruning/pruner.ts';
import type { DiskUse } from './disk-meter.ts';

/** Why a channel deletes no blocks. */
export type Obstacle = {
  readonly channel: { readonly name: string; readonly folder: string; readonly use: DiskUse };
} & (
  | { readonly kind: 'pruning-forbidden' | 'damaged-block' | 'channel-stopped' }
  | { readonly kind: 'blocks-needed'; readonly need: NeededBlocks }
  | { readonly kind: 'pruning-failed'; readonly why: string }
);

/** `kind` is the label `cause` of a metric. */
export type LimitCause =
  | Obstacle
  /** With its settings, this channel can come to need more than its share. */
  | { readonly kind: 'settings-unfit'; readonly name: string; readonly sizing: Sizing }
  | { readonly kind: 'pruning-behind' }
  | { readonly kind: 'small-disk'; readonly freeBytes: number }
  | { readonly kind: 'not-measured'; readonly why: string };

/** The channels have equal shares of it. */
type Limit = { readonly bytes: number; readonly channelCount: number };

const size = (bytes: number): string =>
  bytes < 1e10 ? `${Math.ceil(bytes / 1e6)} MB` : `${Math.ceil(bytes / 1e9)} GB`;

const withoutStop = (why: string): string => why.replace(/\.+$/, '');

/** Of several channels with the same cause, it names the first. */
export function describeCauses(
  causes: readonly LimitCause[],
  limit: Limit,
  usedBytes: number | undefined,
): string {
  const stored = usedBytes === undefined ? '' : `, and the orderer stores ${size(usedBytes)}`;
  const sentences = [...new Set(causes.map(({ kind }) => kind))].map((kind) => {
    const [first, ...others] = causes.filter((cause) => cause.kind === kind);
    const more = others.length > 0 ? ` Further channels with this cause: ${others.length}.` : '';
    return describeCause(first!, limit) + more;
  });
  return `The setting ledger.keepGigabytes allows ${size(limit.bytes)}${stored}. ${sentences.join(' ')}`;
}

function describeCause(cause: LimitCause, limit: Limit): string {
  switch (cause.kind) {
    case 'settings-unfit':
      return `Channel ${cause.name} ${describeUnfit(cause.sizing, cause.name, limit)}.`;
    case 'pruning-behind':
      return 'Old blocks are being deleted: wait until that has ended.';
    case 'small-disk':
      return `The disk has only ${size(cause.freeBytes)} free, so it will be full before blocks are deleted for that limit: enlarge the disk, or lower the limit with \`verbatim network limit\`.`;
    case 'not-measured':
      return `No blocks are deleted for that limit, because the files cannot be measured (${withoutStop(cause.why)}): check the disk, and the rights of its folders.`;
    default: {
      const { name, folder, use } = cause.channel;
      const aside =
        use.aside > 0
          ? ` Another ${size(use.aside)} are in ${folder}/journal/aside, which is kept only for examination, and may be deleted.`
          : '';
      const parts = `ledger ${size(use.ledger)}, journal ${size(use.journal)}`;
      return `Channel ${name} (${parts}) ${describeObstacle(cause, limit)}.${aside}`;
    }
  }
}

/** What makes the limit hold for a channel whose settings do not fit it. */
function remedyForSettings(
  sizing: Sizing,
  channel: string,
  { bytes, channelCount }: Limit,
): string {
  const { settings } = sizing;
  const hardened = { ...sizing, settings: { ...settings, hardened: true } };
  const bytesMin = channelCount * lowestShares(hardened).bytes;
  const first = settings.hardened
    ? ''
    : `\`verbatim network settings hardened=true --channel ${channel}\`, and then `;
  return bytes < bytesMin
    ? `run ${first}${limitCommandFor(bytesMin)}, which sets the lowest limit that can hold`
    : `run ${first}${limitCommandFor(bytes)}, which fits the channel to the limit`;
}

function describeUnfit(sizing: Sizing, channel: string, limit: Limit): string {
  const problem =
    sizing.settings.pruning === 'forbidden'
      ? 'forbids pruning, and so will outgrow the limit'
      : `has settings with which it can need ${size(smallestShare(sizing))}`;
  return `${problem}: ${remedyForSettings(sizing, channel, limit)}`;
}

function describeObstacle(obstacle: Obstacle, limit: Limit): string {
  switch (obstacle.kind) {
    case 'blocks-needed':
      return describeNeed(obstacle.need, obstacle.channel.name, limit);
    case 'pruning-forbidden':
      return `forbids pruning: raise the limit, or run ${limitCommandFor(limit.bytes)}, which allows it for good`;
    case 'damaged-block':
      return 'deletes nothing until a damaged block is repaired from another orderer: run `verbatim server scrub`';
    case 'channel-stopped':
      return 'deletes nothing while it is not running: see the log of the orderer for the cause';
    case 'pruning-failed':
      return `has failed to delete blocks (${withoutStop(obstacle.why)}): start the orderers that are down, and run \`verbatim server scrub\``;
    default:
      return obstacle satisfies never;
  }
}

function describeNeed(need: NeededBlocks, channel: string, limit: Limit): string {
  const { blocks, transactions, settings, isForGateways } = need;
  if (!settings.hardened)
    return `must keep its newest ${blocks} blocks and the ${transactions} transactions before them, because it lacks the setting hardened: ${remedyForSettings(need, channel, limit)}`;
  if (!fitsShare(need, limit.bytes / limit.channelCount))
    return `must keep its newest ${blocks} blocks: ${remedyForSettings(need, channel, limit)}`;
  if (isForGateways)
    return 'must keep the newest snapshots of the coordination tree, and the blocks after them: raise the limit by four times the size of the tree. If the tree is small, a writer sends false snapshots: remove it with `verbatim network writers remove`';
  return `must keep its configs, and the files that have its newest ${blocks} blocks: wait until that many further blocks are ordered. If that does not help, raise the limit`;
}
