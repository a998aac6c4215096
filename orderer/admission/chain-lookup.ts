/** Finds envelopes of a client's list that are in the chain already. */
import type { RejectionCode } from '../../api/formats/json-types.ts';
import type { EnvelopeIdTable } from '../../ledger/bulk/bulk.ts';
import { splitList } from '../../ledger/envelope.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import type { Store } from '../../ledger/store-interface.ts';
import type { Place } from '../../ledger/types.ts';

/** The chain, as far as results depend on it. */
export interface ChainView {
  /** Number of certified blocks. */
  height(): number;
  /**
   * False while this orderer does not vote. A chain restart takes its journal for final then, and would give
   * a place away that it learns of later (`restart/restart-plan.ts`). So it names only certified places.
   */
  mayReportDecided(): boolean;
  /** Envelope IDs in the duplicate window → (block, index). */
  readonly recentEnvelopeIds: EnvelopeIdTable;
}

/** The chain as admission needs it. */
export interface ChainLookup extends ChainView, Pick<Store, 'mayHave' | 'transaction'> {
  /** Number of blocks that `mayHave` and `transaction` search. */
  storedHeight(): number;
  /** An envelope is found if a block from this one on has it. Earlier ones are pruned or damaged. */
  firstSearchable(): number;
  isPruned(block: number): boolean;
  /**
   * Resolves to the envelopes of a block once it is certified here; to undefined after the
   * time-out, or if the block cannot be read.
   */
  envelopes(block: number, timeoutMs: number): Promise<readonly Uint8Array[] | undefined>;
}

export function findPlace(
  recentEnvelopeIds: EnvelopeIdTable,
  envelopeId: Uint8Array,
): Place | undefined {
  const found = recentEnvelopeIds.find(envelopeId);
  return found && { block: found.high, index: found.low };
}

type Conflict = { readonly row: number; readonly place: Place; readonly code: RejectionCode };

/**
 * Returns the rows whose place in the chain has a different envelope, or one that cannot be read.
 */
export async function findConflicts(
  chain: Pick<ChainLookup, 'envelopes' | 'isPruned'>,
  list: Uint8Array,
  places: readonly (readonly [number, Place])[],
  timeoutMs: number,
): Promise<Conflict[]> {
  const conflicts: Conflict[] = [];
  const items = places.length > 0 ? (splitList(list) ?? []) : [];
  const blocks = new Map<number, readonly Uint8Array[] | undefined>();
  // Sorted by block, so that each block is read once.
  for (const [row, place] of [...places].sort(([, a], [, b]) => a.block - b.block)) {
    if (!blocks.has(place.block)) {
      blocks.clear();
      blocks.set(place.block, await chain.envelopes(place.block, timeoutMs));
    }
    const orderedEnvelope = blocks.get(place.block)?.[place.index];
    if (orderedEnvelope === undefined)
      conflicts.push({ row, place, code: chain.isPruned(place.block) ? 'pruned' : 'catching-up' });
    else if (!equalBytes(orderedEnvelope, items[row]!)) {
      conflicts.push({ row, place, code: 'identity-conflict' });
    }
  }
  return conflicts;
}

/** Those of the rows whose envelope ID the chain may have. It reads memory only. */
export function selectSuspectedRows(
  chain: ChainLookup,
  rows: readonly number[],
  { envelopeIds, count }: { readonly envelopeIds: Uint8Array; readonly count: number },
): number[] {
  const [mayBeInLedger, isRecent] = [new Uint8Array(count), new Uint8Array(count)];
  chain.mayHave(envelopeIds, count, mayBeInLedger);
  chain.recentEnvelopeIds.has(envelopeIds, 0, count, isRecent);
  return rows.filter((row) => mayBeInLedger[row] === 1 || isRecent[row] === 1);
}

/** Ledger lookups of one list that run at a time. Sequential ones would each wait for the disk. */
const concurrentLookupsMax = 16;

/** Divides the rows into those whose envelope ID the chain has, with its place, and the others. */
export async function findPlaces(
  chain: ChainLookup,
  rows: readonly number[],
  ids: { envelopeId(row: number): Uint8Array },
): Promise<{ readonly places: [number, Place][]; readonly newRows: number[] }> {
  const newRows: number[] = [];
  const places: [number, Place][] = [];
  for (let from = 0; from < rows.length; from += concurrentLookupsMax) {
    const group = rows.slice(from, from + concurrentLookupsMax);
    const found = await Promise.all(
      group.map((row) => {
        const envelopeId = ids.envelopeId(row);
        return findPlace(chain.recentEnvelopeIds, envelopeId) ?? chain.transaction(envelopeId);
      }),
    );
    for (const [i, row] of group.entries()) {
      const place = found[i];
      if (place === undefined) newRows.push(row);
      else places.push([row, place]);
    }
  }
  return { places, newRows };
}
