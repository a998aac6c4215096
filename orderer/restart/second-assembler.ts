/**
 * Assembles proposals by the rules of the running channel, but on a copy of its state, so that the same blocks
 * come out and nothing in the channel changes. It waits for no peer: what this orderer lacks is an obstacle.
 */

import { toHex } from '../../base/text.ts';
import type { Store } from '../../ledger/store-interface.ts';
import { type Place, unknownIndex } from '../../ledger/types.ts';
import { Assembler, type AssemblyResult, configValidatorOf } from '../blocks/assembler.ts';
import type { ChannelState } from '../blocks/channel-state.ts';
import type { BlockEnvelopeIds, DuplicateWindow } from '../blocks/duplicate-window.ts';
import { createStaleBatches } from '../blocks/earlier-versions.ts';
import type { SearchedTip, StaleBatchesDependencies } from '../blocks/stale-batches.ts';
import type { Channel } from '../channel/channel.ts';
import type { Proposal } from '../consensus/types.ts';

type Chain = {
  readonly state: ChannelState;
  readonly duplicates: DuplicateWindow;
  /** The blocks of `state` that the ledger lacks. The caller adds each new one before the next proposal. */
  readonly blocks: readonly BlockEnvelopeIds[];
};

type Unassembled = { readonly obstacle: string; readonly isLedgerUnreadable: boolean };

/** Returns a function that assembles the next sequence, or says why it cannot. */
export function createSecondAssembler(channel: Channel, chain: Chain, readsLedger: boolean) {
  const { services, epoch } = channel;
  const { state, duplicates } = chain;
  const { staleBatches, complete } = createSearch(channel, chain, readsLedger);
  const dependencies = {
    ...services,
    validateConfig: configValidatorOf(services.crypto, epoch.configBlock),
    port: { getBatch: (digest: string) => channel.getBatch(digest) },
  };
  const assembler = new Assembler(dependencies, duplicates, () => state, staleBatches);
  return async (proposal: Proposal): Promise<AssemblyResult | Unassembled> => {
    assembler.add({ sequence: proposal.sequence, digest: '', proposal });
    if (assembler.missingBatches().length > 0)
      return { obstacle: 'it lacks a batch', isLedgerUnreadable: false };
    return complete(state.chain, () => assembler.assembleNext());
  };
}

/** The assembly's search of the ledger for repeated transactions. `complete` repeats a step that waits for it. */
export function createSearch(
  { services, epoch }: Channel,
  { duplicates, blocks }: Omit<Chain, 'state'>,
  readsLedger = true,
) {
  const { settings, faultModel } = epoch.config;
  let wake = (): void => {};
  let damage: string | undefined;
  // `StaleBatches` would wait for the repair. A single orderer gets none, and goes on.
  const onDamage = (block: number): void => {
    if (faultModel.n > 1) damage = `block ${block} is damaged`;
    wake();
  };
  const store = extendLedger(services.store, blocks, onDamage);
  const dependencies = { ...services, epoch, store, port: { scheduleTurn: () => wake() } };
  const staleBatches = readsLedger
    ? createStaleBatches({ ...settings, n: faultModel.n }, dependencies, duplicates)
    : undefined;
  async function complete<T>(
    tip: SearchedTip,
    step: () => T | undefined,
  ): Promise<T | Unassembled> {
    for (;;) {
      const obstacle = damage ?? staleBatches?.obstacleAt(tip);
      if (obstacle !== undefined) return { obstacle, isLedgerUnreadable: true };
      const woken = new Promise<void>((resolve) => {
        wake = resolve;
      });
      const result = step();
      if (result !== undefined) return result;
      await woken;
    }
  }
  return { staleBatches, complete };
}

/** The ledger as if it had `blocks`, too. No filter covers those, so every envelope is looked up. */
function extendLedger(
  store: Store,
  blocks: readonly BlockEnvelopeIds[],
  onDamage: (block: number) => void,
): StaleBatchesDependencies['store'] {
  const places = new Map<string, Place>();
  let indexedCount = 0;
  /** Only blocks that have left the duplicate window are searched, and most restarts have none. */
  function indexBlocksBelow(to: number): void {
    for (; (blocks[indexedCount]?.number ?? to) < to; indexedCount++) {
      const { number, envelopeIds } = blocks[indexedCount]!;
      for (let at = 0; at < envelopeIds.length; at += 32)
        places.set(toHex(envelopeIds.subarray(at, at + 32)), { block: number, index: at / 32 });
    }
  }
  return {
    get height() {
      return Math.max(store.height, (blocks.at(-1)?.number ?? 0) + 1);
    },
    get oldest() {
      return store.oldest;
    },
    unindexedBlocks: () => store.unindexedBlocks(),
    mayHave(_envelopeIds, count, maybe) {
      maybe.fill(1, 0, count);
      return count;
    },
    async transaction(envelopeId, from = 0, to = Number.POSITIVE_INFINITY) {
      indexBlocksBelow(to);
      const place = places.get(toHex(envelopeId));
      const isInRange = place !== undefined && place.block >= from && place.block < to;
      const found = isInRange ? place : await store.transaction(envelopeId, from, to);
      if (found?.index === unknownIndex) onDamage(found.block);
      return found;
    },
  };
}
