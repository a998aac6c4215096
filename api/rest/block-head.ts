/** What the API says about a block apart from its transactions. The block's record suffices for it. */

import type { BlockNumber, Place } from '../../ledger/types.ts';
import type { BlockJson, HeaderJson, PlaceJson } from '../formats/json-types.ts';
import type { BlockSummary } from '../port.ts';
import { formatTime } from './text.ts';

export type BlockHead = {
  readonly number: BlockNumber;
  /** Number of the newest config block up to and including this one. */
  readonly lastConfig: BlockNumber;
  readonly header: HeaderJson;
  /** Number of envelopes, and length of the encoded block. */
  readonly count: number;
  readonly size: number;
  /**
   * Depends on the signatures, too: orderers may store different, equally valid certificates of the
   * same block.
   */
  readonly etagPrefix: string;
};

export const placeJson = ({ block, index }: Place): PlaceJson => ({ number: String(block), index });

/** What a place says about its block. */
export type PlaceHead = { readonly header: Pick<HeaderJson, 'number' | 'hash' | 'time'> };

export function placeIn({ header: { number, hash, time } }: PlaceHead, index: number): PlaceJson {
  return time === null ? { number, index, hash } : { number, index, hash, time };
}

/** `placeIn` as text. */
export const placeText = ({ header: { number, hash, time } }: PlaceHead, index: number): string =>
  `{"number":"${number}","index":${index},"hash":"${hash}"${time === null ? '' : `,"time":"${time}"`}}`;

export function placeInSummary({ number, hash, timeMs }: BlockSummary, index: number): PlaceJson {
  return placeIn({ header: { number: String(number), hash, time: formatTime(timeMs) } }, index);
}

/** `BlockJson` as text. */
export function blockText(head: BlockHead, transactions?: BlockJson['transactions']): string {
  const { certificate, ...header } = head.header;
  const sizes = { bytes: String(head.size), count: head.count };
  return JSON.stringify({ ...header, ...sizes, transactions, certificate });
}
