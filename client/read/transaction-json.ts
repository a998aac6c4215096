/** Builds what the REST interface says about a transaction or a block, from a verified block alone. */

import { readContent } from '../../api/formats/envelope-content.ts';
import { checkJsonText } from '../../api/formats/json-text.ts';
import type {
  BlockJson,
  HeaderJson,
  ListedTransactionJson,
  PlaceJson,
} from '../../api/formats/json-types.ts';
import { toBase64, toHex } from '../../base/text.ts';
import { describeCreator } from '../../ledger/creator.ts';
import { computeEnvelopeId } from '../../ledger/envelope.ts';
import { portableSha256 } from '../../ledger/portable-hashes.ts';
import { decodeUtf8 } from '../../ledger/protobuf.ts';
import { isBlockNumber } from '../arguments.ts';
import { type Claimed, ResponseError, rejectedResponse } from '../transport/request.ts';
import type { ProvedBlock } from '../verify/current-chain.ts';
import { parseExactJson } from './exact-json.ts';

export type Decoding = 'base64' | 'text' | 'json';
type BlockDetail = 'ids' | 'full' | 'none';

/** The number of the block that an orderer names in a header or a place. */
export function blockNumberOf(claim: unknown): number {
  const { number }: Claimed<PlaceJson> = Object(claim);
  if (isBlockNumber(number)) return Number(number);
  throw new ResponseError('the response has no valid block number');
}

export const describePlace = (
  { header }: { readonly header: Pick<HeaderJson, 'number' | 'hash' | 'time'> },
  index: number,
): PlaceJson => ({
  number: header.number,
  index,
  hash: header.hash,
  ...(header.time && { time: header.time }),
});

/** The index that an orderer names in this place, if the block has the transaction there. Otherwise it throws. */
export function requireIndex({ envelopes }: ProvedBlock, id: unknown, place: unknown): number {
  const { index }: Claimed<PlaceJson> = Object(place);
  const found = typeof index === 'number' ? envelopes[index] : undefined;
  if (found !== undefined && toHex(computeEnvelopeId(portableSha256, found)) === id)
    return index as number;
  throw rejectedResponse('unproven', 'the transaction is not at the place that the orderer names');
}

/** A transaction of the current chain. */
export type Found = {
  readonly id: string;
  readonly envelope: Uint8Array;
  readonly place: PlaceJson;
};

export function describeTransaction(
  { id, envelope, place }: Found,
  form: Decoding | undefined,
): ListedTransactionJson {
  const { content, data } = readContent(envelope, (bytes) => ({
    ...describeCreator(portableSha256, bytes),
  }));
  return { id, index: place.index, ...content, block: place, ...(form && decodeData(data, form)) };
}

/** Has the result that a correct orderer gives. */
function decodeData(bytes: Uint8Array, form: Decoding) {
  if (form === 'base64') return { data: toBase64(bytes) };
  const text = decodeUtf8(bytes);
  if (text === undefined) return { dataError: 'The data is not UTF-8.' };
  if (form === 'text') return { data: text };
  const checked = checkJsonText(text);
  if (checked.kind === 'json') return { data: parseExactJson(checked.text) };
  return { dataError: `The data ${checked.defect}.` };
}

/** The stream of headers has the whole of each config block. */
export const describeHeaderEvent = ({ header, bytes }: ProvedBlock) =>
  header.kind === 'config' ? { ...header, configBlock: toBase64(bytes) } : header;

export function describeBlock(block: ProvedBlock, detail: BlockDetail): BlockJson {
  const { certificate, ...header } = block.header;
  const { bytes, transactions, envelopes } = block;
  const listed =
    detail === 'full'
      ? transactions.map(({ id, index }) => ({ id, envelope: toBase64(envelopes[index]!) }))
      : transactions.map(({ id }) => id);
  const sizes = { bytes: String(bytes.length), count: envelopes.length };
  return { ...header, ...sizes, ...(detail !== 'none' && { transactions: listed }), certificate };
}
