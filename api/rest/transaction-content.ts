/** What the envelope of a transaction says, as JSON: type, creator, time, and its data. */
import { isUtf8 } from 'node:buffer';
import { succeeds } from '../../base/attempt.ts';
import { describeCreator } from '../../ledger/creator.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { computeEnvelopeId } from '../../ledger/envelope.ts';
import { empty } from '../../ledger/protobuf.ts';
import { type EnvelopeContent, readContent } from '../envelope-content.ts';
import type { ListedTransactionJson } from '../json-types.ts';
import type { ParsedBlock } from './block-cache.ts';
import { enumParameter } from './schemas/parameters.ts';
import { base64, hex, toBuffer } from './text.ts';

export type Decoding = 'base64' | 'text' | 'json';

export const decodeParameter = enumParameter(
  'Include the data of a transaction: as base64, as UTF-8 text, or as the JSON value that it is',
  ['base64', 'text', 'json'],
  undefined,
);

export const contentAt = (
  sha256: Crypto['sha256'],
  block: ParsedBlock,
  index: number,
): EnvelopeContent =>
  readContent(block.envelopes[index] ?? empty, (creator) => describeCreator(sha256, creator));

export type DecodedData =
  /** `json`: the text of one JSON value, in one line. */
  | { readonly kind: 'decoded'; readonly json: string }
  | { readonly kind: 'undecodable'; readonly why: string };

/** Many parsers reject deeper values, and would lose the whole list because of one transaction. */
const jsonDepthMax = 64;

export function decodeData(data: Uint8Array, decoding: Decoding): DecodedData {
  if (decoding === 'base64') return { kind: 'decoded', json: `"${base64(data)}"` };
  if (!isUtf8(data)) return { kind: 'undecodable', why: 'The data is not UTF-8.' };
  const text = toBuffer(data).toString();
  if (decoding === 'text') return { kind: 'decoded', json: JSON.stringify(text) };
  if (isDeeperThan(text, jsonDepthMax)) {
    return {
      kind: 'undecodable',
      why: `The data is nested more than ${jsonDepthMax} levels deep.`,
    };
  }
  const json = text.replace(/^\ufeff/, '');
  if (!succeeds(() => JSON.parse(json)))
    return { kind: 'undecodable', why: 'The data is not JSON.' };
  // The text itself, since the parsed value has rounded numbers. Its line breaks are outside strings.
  return { kind: 'decoded', json: json.replace(/[\r\n]+/g, '') };
}

function isDeeperThan(json: string, depthMax: number): boolean {
  let depth = 0;
  let isInString = false;
  for (let at = 0; at < json.length && depth <= depthMax; at++) {
    const character = json[at];
    if (character === '"') isInString = !isInString;
    else if (isInString) at += character === '\\' ? 1 : 0;
    else if (character === '[' || character === '{') depth++;
    else if (character === ']' || character === '}') depth--;
  }
  return depth > depthMax;
}

/** The JSON of an object that has members, with `data` as its last one. */
export const withData = (members: object, dataJson: string): string =>
  `${JSON.stringify(members).slice(0, -1)},"data":${dataJson}}`;

/** `ListedTransactionJson` as text, with the members of `others`. */
export function listedTransactionText(
  sha256: Crypto['sha256'],
  block: ParsedBlock,
  index: number,
  decoding: Decoding | undefined,
  others: object = {},
): string {
  const { content, data } = contentAt(sha256, block, index);
  const id = hex(computeEnvelopeId(sha256, block.envelopes[index] ?? empty));
  const members: ListedTransactionJson = { id, index, ...content, ...others };
  if (decoding === undefined) return JSON.stringify(members);
  const decoded = decodeData(data, decoding);
  return decoded.kind === 'decoded'
    ? withData(members, decoded.json)
    : JSON.stringify({ ...members, dataError: decoded.why });
}
