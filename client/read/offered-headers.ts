/**
 * A place has the hash of its block, and a proof does not. So while a client needs headers for places, it lets them come with
 * its batches of proofs, which saves each look-up a request. They are claims until `placeOf` verifies one.
 */
import type { HeaderJson } from '../../api/formats/json-types.ts';
import { attempt } from '../../base/attempt.ts';
import { oncePerObject } from '../../base/per-object.ts';
import { batchProofsMax } from '../../proofs/proof-batch.ts';
import type { Reader } from '../ask/reader.ts';
import type { Claimed } from '../transport/request.ts';
import { systemRuntime } from '../transport/system-runtime.ts';

/** After the last header that was needed. */
const wantedMs = 1_000;
/** Of the JSON of a batch. A header of four orderers has about 1 kB. */
const textLengthMax = 1 << 20;

export class OfferedHeaders {
  #wantedUntilMs = -Infinity;
  /** By orderer, those of its last batch. Its calls take them before the next batch arrives. */
  readonly #bySource = new Map<string, Claimed<HeaderJson>[]>();

  get areWanted(): boolean {
    return systemRuntime.now() < this.#wantedUntilMs;
  }

  onBatch(source: string, text: string): void {
    if (text === '' || text.length > textLengthMax) return;
    const claims: unknown = attempt(() => JSON.parse(text));
    if (Array.isArray(claims)) this.#bySource.set(source, claims.slice(0, batchProofsMax));
  }

  /** Undefined unless this orderer has just sent it. Each is given once, so that a repeat asks the orderer. */
  take(source: string, number: number): Claimed<HeaderJson> | undefined {
    this.#wantedUntilMs = systemRuntime.now() + wantedMs;
    const claims = this.#bySource.get(source) ?? [];
    const row = claims.findIndex((claim) => claim?.number === `${number}`);
    return row < 0 ? undefined : claims.splice(row, 1)[0];
  }
}

const ofRoot = oncePerObject((_: Reader) => new OfferedHeaders());

export const offeredHeadersOf = ({ root }: Reader): OfferedHeaders => ofRoot(root);
