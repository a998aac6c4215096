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

export interface LogReads {
  /** A signed checkpoint that covers all blocks of this orderer's ledger. */
  readCheckpoint(): Promise<string | Refusal>;
  /** The caller has found an envelope at this place. */
  proveEntry(place: Place): Promise<EntryProof | Refusal>;
  /** The bytes of a tile, as they are served. */
  readTile(tile: Tile): Promise<Uint8Array | Refusal>;
}
