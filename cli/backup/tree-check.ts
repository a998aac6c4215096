/**
 * Finds out whether the blocks of a backup restore the tree of the coordination service. Those of a pruned
 * channel do so only if they have a complete snapshot that a listed writer has signed.
 */
import { PublishedSnapshots } from '../../coordination/chain/published-snapshots.ts';
import { readBlockContent } from '../../coordination/state/apply.ts';
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import type { CertifiedBlock } from '../../ledger/verify/audit.ts';
import type { ChannelEntry, Gap } from './archive.ts';

export class TreeCheck {
  readonly #channel: ChannelEntry;
  readonly #snapshots = new PublishedSnapshots(fastestCrypto);
  #hasBundles = false;
  #hasSnapshot = false;
  #isOfFabric = false;

  constructor(channel: ChannelEntry) {
    this.#channel = channel;
  }

  /** Call with each block from the oldest on. */
  add(block: CertifiedBlock): void {
    this.#isOfFabric = block.head.config.fabricConfig !== undefined;
    if (!this.#isMissing) return;
    // The config after the block serves here: only a config block changes it, and that has no bundles.
    const content = readBlockContent(block.head.config, block);
    // A gateway that waits for a tree submits bundles, too, but without operations.
    this.#hasBundles ||= content.bundles.some(({ bundle }) => bundle.operations.length > 0);
    this.#hasSnapshot = this.#snapshots.read(content, block.head).length > 0;
  }

  get #isMissing(): boolean {
    return this.#channel.oldest > 1 && !this.#hasSnapshot && !this.#isOfFabric;
  }

  /**
   * Undefined if the blocks restore the tree. Other transactions may have displaced every block of the
   * service, so blocks without bundles do not prove that the channel has no tree. `gatewayFolder`: a folder
   * whose snapshots prove that it has one.
   */
  findGap(gatewayFolder?: string): Gap | undefined {
    if (!this.#isMissing) return undefined;
    const { name, oldest, height } = this.#channel;
    if (!this.#hasBundles && gatewayFolder === undefined) {
      const text = `Channel "${name}" is pruned, and the backup has no coordination tree for it. If gateways have ever used this channel, their tree cannot be restored from this backup: see docs/backup.md.`;
      return { text, isCertain: false };
    }
    const evidence = this.#hasBundles ? '' : `, which has snapshots in ${gatewayFolder}`;
    const text =
      `The backup lacks the coordination tree of channel "${name}"${evidence}: the blocks below ${oldest} are pruned, and the others have no snapshot of a listed writer. ` +
      `To get the tree from it, a gateway needs a snapshot file whose name has a height from ${oldest} to ${height}.`;
    return { text, isCertain: true };
  }
}
