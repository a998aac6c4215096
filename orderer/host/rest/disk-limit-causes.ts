/** Why `ledger.keepGigabytes` may not hold, and the sentences that tell an operator. */
import type { DiskUse } from './disk-meter.ts';

/** Why a channel deletes no blocks. */
export type Obstacle = {
  readonly channel: { readonly name: string; readonly folder: string; readonly use: DiskUse };
} & (
  | { readonly kind: 'pruning-forbidden' | 'damaged-block' | 'channel-stopped' }
  | { readonly kind: 'blocks-needed'; readonly blocks: number; readonly transactions: number }
  | { readonly kind: 'pruning-failed'; readonly why: string }
);

/** `kind` is the label `cause` of a metric. */
export type LimitCause =
  | Obstacle
  | { readonly kind: 'pruning-behind' }
  | { readonly kind: 'small-disk'; readonly freeBytes: number }
  | { readonly kind: 'not-measured'; readonly why: string };

const size = (bytes: number): string =>
  bytes < 1e10 ? `${Math.ceil(bytes / 1e6)} MB` : `${Math.ceil(bytes / 1e9)} GB`;

/** Of several channels with the same cause, it names the first. */
export function describeCauses(
  causes: readonly LimitCause[],
  limitBytes: number,
  usedBytes: number | undefined,
): string {
  const stored = usedBytes === undefined ? '' : `, and the orderer stores ${size(usedBytes)}`;
  const sentences = [...new Set(causes.map(({ kind }) => kind))].map((kind) => {
    const [first, ...others] = causes.filter((cause) => cause.kind === kind);
    const more = others.length > 0 ? ` Further channels with this cause: ${others.length}.` : '';
    return describeCause(first!) + more;
  });
  return `The setting ledger.keepGigabytes allows ${size(limitBytes)}${stored}. ${sentences.join(' ')}`;
}

function describeCause(cause: LimitCause): string {
  switch (cause.kind) {
    case 'pruning-behind':
      return 'Old blocks are being deleted.';
    case 'small-disk':
      return `The disk has only ${size(cause.freeBytes)} free, so it will be full before blocks are deleted for that limit: enlarge the disk, or lower the limit.`;
    case 'not-measured':
      return `No blocks are deleted for that limit, because the files cannot be measured: ${cause.why}.`;
    default: {
      const { name, folder, use } = cause.channel;
      const aside =
        use.aside > 0
          ? ` Another ${size(use.aside)} are in ${folder}/journal/aside, which is kept only for examination.`
          : '';
      const parts = `ledger ${size(use.ledger)}, journal ${size(use.journal)}`;
      return `Channel ${name} (${parts}) ${describeObstacle(cause)}.${aside}`;
    }
  }
}

function describeObstacle(obstacle: Obstacle): string {
  switch (obstacle.kind) {
    case 'blocks-needed':
      if (obstacle.transactions === 0)
        return `must keep its configs and its newest ${obstacle.blocks} blocks: raise the limit, or lower the channel setting window (docs/operations.md, "Size a disk")`;
      return `must keep its configs, its newest ${obstacle.blocks} blocks, and its duplicate window of ${obstacle.transactions} transactions: raise the limit, or lower the channel settings window and duplicateWindow (docs/operations.md, "Size a disk")`;
    case 'pruning-forbidden':
      return `forbids pruning: raise the limit, or run \`verbatim network settings pruning=allowed --channel ${obstacle.channel.name}\`, which cannot be undone`;
    case 'damaged-block':
      return 'deletes nothing until a damaged block is repaired from another orderer';
    case 'channel-stopped':
      return 'deletes nothing while it is not running';
    case 'pruning-failed':
      return `has failed to delete blocks: ${obstacle.why}`;
    default:
      return obstacle satisfies never;
  }
}
