/**
 * How far back the orderers of a channel that allows pruning need its chain (protocol.md §4, §9). The assembly, the
 * pruner and an orderer that skips pruned blocks must agree on that.
 */
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { BlockNumber } from '../../ledger/types.ts';

/** `at`: the config in force at a block, as far as it is known. */
type Configs = { at(number: BlockNumber): ChannelConfig };

/**
 * In a chain of this height, each replica can continue from a checkpoint that is not below the result. A sequence has at
 * most one block, and is decided at most one window above a stable checkpoint. The second window is for a replica
 * whose ledger is ahead of its decisions. `config`: the one in force at this height.
 */
export const settledHeight = ({ block, settings }: ChannelConfig, height: number): number =>
  Math.max(block + 1, height - 2 * settings.window);

/**
 * The *horizon* of the block with this number: the first block that is searched for its envelopes, however small the
 * duplicate window is. It lies `window` blocks back, which is the time that a batch has to be ordered. It never moves
 * backwards, because the blocks of an enlarged window may be pruned. Undefined while it depends on a damaged config.
 */
export function horizonOf(
  number: BlockNumber,
  inForce: ChannelConfig,
  configs: Configs,
): BlockNumber | undefined {
  let horizon = Math.max(0, number - inForce.settings.window);
  for (let config = inForce; config.block > horizon;) {
    // Without `hardened`, each epoch moves the horizon to its own beginning.
    if (!config.settings.hardened) return config.block;
    const previous = configs.at(config.block);
    if (previous.sequence !== config.sequence - 1) return undefined;
    if (!previous.settings.hardened) return config.block;
    horizon = Math.max(horizon, config.block + 1 - previous.settings.window);
    config = previous;
  }
  return horizon;
}
