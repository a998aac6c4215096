/** Why `ledger.keepGigabytes` may not hold, and the sentences that tell an operator. */
import { fitsShare, largestBlockOf, smallestShare } from '../../pruning/disk-budget.ts';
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

const limitCommand = ({ bytes }: Limit): string =>
  `\`verbatim network limit ${Number((bytes / 1e9).toPrecision(12))}\``;

function describeObstacle(obstacle: Obstacle, limit: Limit): string {
  switch (obstacle.kind) {
    case 'blocks-needed':
      return describeNeed(obstacle.need, obstacle.channel.name, limit);
    case 'pruning-forbidden':
      return `forbids pruning: raise the limit, or run ${limitCommand(limit)}, which allows it for good`;
    case 'damaged-block':
      return 'deletes nothing until a damaged block is repaired from another orderer: run `verbatim scrub`';
    case 'channel-stopped':
      return 'deletes nothing while it is not running: see the log of the orderer for the cause';
    case 'pruning-failed':
      return `has failed to delete blocks (${withoutStop(obstacle.why)}): start the orderers that are down, and run \`verbatim scrub\``;
    default:
      return obstacle satisfies never;
  }
}

function describeNeed(need: NeededBlocks, channel: string, limit: Limit): string {
  const { blocks, transactions, settings, ordererCount, isForGateways } = need;
  if (!settings.hardened)
    return `must keep its newest ${blocks} blocks and the ${transactions} transactions before them, because it lacks the setting hardened: run \`verbatim network settings hardened=true --channel ${channel}\`, and then ${limitCommand(limit)}`;
  const shareBytes = limit.bytes / limit.channelCount;
  if (!fitsShare(settings, ordererCount, shareBytes))
    return `must keep its newest ${blocks} blocks: run ${limitCommand(limit)}, which fits that number to the limit`;
  if (isForGateways)
    return 'must keep the newest snapshots of the coordination tree, and the blocks after them: keep a gateway running, which writes newer ones, or raise the limit';
  const bytes =
    limit.channelCount * smallestShare(settings, ordererCount, largestBlockOf(settings));
  const otherwise =
    bytes > limit.bytes
      ? `If transactions have more than ${settings.blockBytesPreferred} bytes, run ${limitCommand({ ...limit, bytes })}`
      : 'If that does not help, raise the limit';
  return `must keep its configs, and the files that have its newest ${blocks} blocks: wait until that many further blocks are ordered. ${otherwise}`;
}
