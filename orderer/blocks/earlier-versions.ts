/**
 * The two rules for blocks that earlier versions do not know. All replicas must make the same blocks and count the
 * same signatures. So the rules are off in a channel without the setting `strictBlocks`, in which those versions may
 * take part.
 */
import { epochNonce } from '../../ledger/epoch-nonce.ts';
import type { DuplicateWindow } from './duplicate-window.ts';
import { StaleBatches, type StaleBatchesDependencies } from './stale-batches.ts';

type Rules = { readonly strictBlocks?: boolean };

/** Undefined if stale batches take effect like all others. */
export function createStaleBatches(
  options: Rules & ConstructorParameters<typeof StaleBatches>[0],
  dependencies: StaleBatchesDependencies,
  duplicates: DuplicateWindow,
): StaleBatches | undefined {
  return options.strictBlocks ? new StaleBatches(options, dependencies, duplicates) : undefined;
}

/** The nonce with which a block's signature must name its epoch. Undefined if signatures with any nonce count. */
export function findRequiredNonce(
  { strictBlocks }: Rules,
  epochId: Uint8Array,
): Uint8Array | undefined {
  return strictBlocks ? epochNonce(epochId) : undefined;
}
