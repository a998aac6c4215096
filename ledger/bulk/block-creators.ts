/** Finds the different creators of the envelopes in a block, for the ledger's lists of creators. */

import { splitBlockData } from '../block.ts';
import { creatorOf, payloadOf } from '../envelope.ts';
import { equalBytes } from '../protobuf.ts';
import { nativeStorage } from './native.ts';

type BlockCreators = {
  /** Number of envelopes. */
  readonly count: number;
  /** Views of the data, in the order of their first envelopes. Undefined if there are too many. */
  readonly creators: readonly Uint8Array[] | undefined;
};

const native = nativeStorage();
/** The addon writes offset and length of each creator, after two words for the counts. */
const creatorWords = (creatorsMax: number): number => 2 + 2 * creatorsMax;
/** Allocated at its first use. */
let words = new Uint32Array(0);

/** `data`: common.BlockData. An envelope with malformed headers has no creator. */
export function findCreators(data: Uint8Array, creatorsMax: number): BlockCreators {
  if (words.length !== creatorWords(creatorsMax))
    words = new Uint32Array(creatorWords(creatorsMax));
  // The addon reads canonical envelopes only. Block 0 and Fabric's own orderers have others.
  if (!native?.findCreators(data, words)) return referenceFindCreators(data, creatorsMax);
  const [count, length] = [words[0]!, words[1]!];
  if (creatorWords(length) > words.length) return { count, creators: undefined };
  const creators: Uint8Array[] = [];
  for (let at = 2; creators.length < length; at += 2)
    creators.push(data.subarray(words[at], words[at]! + words[at + 1]!));
  return { count, creators };
}

export function referenceFindCreators(data: Uint8Array, creatorsMax: number): BlockCreators {
  const envelopes = splitBlockData(data) ?? [];
  const creators: Uint8Array[] = [];
  for (const envelope of envelopes) {
    const creator = creatorOf(payloadOf(envelope));
    if (creator === undefined || creators.some((other) => equalBytes(other, creator))) continue;
    creators.push(creator);
    if (creators.length > creatorsMax) return { count: envelopes.length, creators: undefined };
  }
  return { count: envelopes.length, creators };
}
