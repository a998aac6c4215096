/** What the API reads of a channel's log. `log/transparency-log.ts` implements it. */
import type { Place } from '../ledger/types.ts';
import type { EntryProof } from './proof.ts';
import type { Tile } from './tiles.ts';

/**
 * `not-logged`: no orderer has a log with this content. `pruned`: this one has deleted it. `missing`: the log has
 * not grown that far here. `unavailable`: the same read may succeed later. `why` is a sentence.
 */
export type Refusal = {
  readonly refusal: 'not-logged' | 'pruned' | 'missing' | 'unavailable';
  readonly why: string;
};

export const unavailable = (why: string): Refusal => ({ refusal: 'unavailable', why });

export const isRefusal = (result: unknown): result is Refusal =>
  typeof result === 'object' && result !== null && 'refusal' in result;

/** `entries`: one for each place. `hashes`: those that prove all of them together, as in `proof-batch.ts`. */
export type EntriesProof = {
  readonly checkpoint: string;
  readonly hashes: Uint8Array;
  readonly entries: readonly (Pick<EntryProof, 'entry' | 'index'> | Refusal)[];
};

export interface LogReads {
  /** A signed checkpoint that covers all blocks of this orderer's ledger. */
  readCheckpoint(): Promise<string | Refusal>;
  /** The caller has found an envelope at this place. */
  proveEntry(place: Place): Promise<EntryProof | Refusal>;
  /** The same for different places, under one checkpoint. */
  proveEntries(places: readonly Place[]): Promise<EntriesProof | Refusal>;
  /** The bytes of a tile, as they are served. */
  readTile(tile: Tile): Promise<Uint8Array | Refusal>;
}
