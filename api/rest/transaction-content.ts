/** What the envelope of a transaction says, as JSON: type, creator, time, and its data. */

import { isUtf8 } from 'node:buffer';
import { describeCreator } from '../../ledger/creator.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { type EnvelopeContent, readContent } from '../formats/envelope-content.ts';
import { checkJsonData } from './json-data.ts';
import { enumParameter } from './route-schemas.ts';
import { base64, toBuffer } from './text.ts';

export type Decoding = 'base64' | 'text' | 'json';

export const decodeParameter = enumParameter(
  'Include the data of a transaction: as base64, as UTF-8 text, or as the JSON value that it is',
  ['base64', 'text', 'json'],
);

export const contentOf = (sha256: Crypto['sha256'], envelope: Uint8Array): EnvelopeContent =>
  readContent(envelope, (creator) => describeCreator(sha256, creator));

type DecodedData =
  /** `json`: the text of one JSON value, in one line. */
  | { readonly kind: 'decoded'; readonly json: string }
  | { readonly kind: 'undecodable'; readonly why: string };

export function decodeData(data: Uint8Array, decoding: Decoding): DecodedData {
  if (decoding === 'base64') return { kind: 'decoded', json: `"${base64(data)}"` };
  if (decoding === 'text') {
    return isUtf8(data)
      ? { kind: 'decoded', json: JSON.stringify(toBuffer(data).toString()) }
      : { kind: 'undecodable', why: 'The data is not UTF-8.' };
  }
  const checked = checkJsonData(data);
  if (checked.kind === 'invalid')
    return { kind: 'undecodable', why: `The data ${checked.defect}.` };
  // The text itself, since the parsed value has rounded numbers. Its line breaks are outside strings.
  return { kind: 'decoded', json: checked.text.replace(/[\r\n]+/g, '') };
}

/** The JSON of an object that has members, with `data` as its last one. */
export const withData = (members: object, dataJson: string): string =>
  `${JSON.stringify(members).slice(0, -1)},"data":${dataJson}}`;
