/**
 * Finds out whether the blocks of a backup restore the tree of the coordination service. Those of a pruned
 * channel do so only if they have a complete snapshot that a listed writer has signed.
 */
import { PublishedSnapshots } from '../../coordination/chain/published-snapshots.ts';
import { readBlockContent } from '../../coordination/state/apply.ts';
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import type { CertifiedBlock } from '../../ledger/verify/audit.ts';
import type { ChannelEntry, Gap } from './archive.ts';

/**
 * Other transactions may have displaced every block of the service, so blocks without bundles do not prove that the
 * channel has no tree. `gatewayFolder`: a folder whose snapshots prove that it has one.
 */
export function checkTree({ name, oldest, height }: ChannelEntry) {
  const snapshots = new PublishedSnapshots(fastestCrypto);
  let hasBundles = false;
  let hasSnapshot = false;
  let isOfFabric = false;
  const isMissing = () => oldest > 1 && !hasSnapshot && !isOfFabric;
  return {
    add(block: CertifiedBlock): void {
      isOfFabric = block.head.config.fabricConfig !== undefined;
      if (!isMissing()) return;
      // The config after the block serves here: only a config block changes it, and that has no bundles.
      const content = readBlockContent(block.head.config, block);
      // A gateway that waits for a tree submits bundles, too, but without operations.
      hasBundles ||= content.bundles.some(({ bundle }) => bundle.operations.length > 0);
      hasSnapshot = snapshots.read(content, block.head).length > 0;
    },
    findGaps(gatewayFolder?: string): Gap[] {
      if (!isMissing()) return [];
      if (!hasBundles && gatewayFolder === undefined) {
        const text = `Channel "${name}" is pruned, and the backup has no coordination tree for it. If gateways have ever used this channel, their tree cannot be restored from this backup: see docs/backup.md.`;
        return [{ text, isCertain: false }];
      }
      const evidence = hasBundles ? '' : `, which has snapshots in ${gatewayFolder}`;
      const text =
        `The backup lacks the coordination tree of channel "${name}"${evidence}: the blocks below ${oldest} are pruned, and the others have no snapshot of a listed writer. ` +
        `To get the tree from it, a gateway needs a snapshot file whose name has a height from ${oldest} to ${height}.`;
      return [{ text, isCertain: true }];
    },
  };
}
