/**
 * The handlers that read one transaction, block or proof, and those that list blocks and transactions in pages. The
 * lists are filtered from verified blocks, so no orderer can omit an item. Each export has the name of its operation.
 */
import { normalisePem } from '../../api/formats/idempotency-keys.ts';
import { schemaProblem } from '../../api/http/errors.ts';
import { jsonType, octetStreamType, textType } from '../../api/http/media-types.ts';
import { httpResponse, jsonResponse, noStore } from '../../api/http/responses.ts';
import type { TransactionDetail } from '../../api/rest/block-cache.ts';
import { nextLink, type Order, stepOf } from '../../api/rest/list-range.ts';
import { decodedResponse, type KeyQuery } from '../../api/rest/routes/transactions.ts';
import type { Decoding } from '../../api/rest/transaction-content.ts';
import {
  type ScannedBlock,
  type ScanOptions,
  TransactionScan,
} from '../../api/rest/transaction-scan.ts';
import { isBlockNumber } from '../../client/arguments.ts';
import { readNamedBlock } from '../../client/read/chain-ends.ts';
import { describeBlock, type Found } from '../../client/read/transaction-json.ts';
import { listLinkedBlocks, listBlocks as readBlocks } from '../../client/read/transaction-lists.ts';
import { findTransaction, isFound, placeOf } from '../../client/read/verified-reads.ts';
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import { type Handler, toParsedBlock } from './handler.ts';

type Decode = { readonly decode: Decoding | undefined };

const bytesResponse = (bytes: Uint8Array) => httpResponse(octetStreamType, bytes, noStore);
const textResponse = (text: string) => httpResponse(`${textType}; charset=utf-8`, text, noStore);

function transactionResponse(found: Found, { decode }: Decode, accept: string) {
  const { id, envelope, place } = found;
  if (accept === octetStreamType) return bytesResponse(envelope);
  if (decode) return decodedResponse(fastestCrypto, { id }, found, decode);
  return jsonResponse({ id, status: 'certified', block: place }, noStore);
}

const checkAccept = ({ decode }: Decode, accept: string) =>
  decode && accept === octetStreamType
    ? schemaProblem('decode', `requires \`Accept: ${jsonType}\``)
    : undefined;

/** By default, the key is one of the application's own. `identity` names another writer, and `client` a client of an orderer. */
export const findTransactionByKey: Handler<KeyQuery & Decode> = async (
  { query, accept },
  context,
) => {
  const { key, index, line, client, identity, mspId } = query;
  if (!key || key.length > 256) return schemaProblem('key', 'must have 1 to 256 characters');
  if (identity !== undefined && normalisePem(identity) === undefined)
    return schemaProblem('identity', 'must be a public key or a certificate in PEM, URL-encoded');
  if (client !== undefined && (identity ?? mspId ?? (line || undefined)) !== undefined)
    return schemaProblem('client', 'does not apply with `identity`, `mspId` or `line`');
  const misfit = checkAccept(query, accept);
  if (misfit !== undefined) return misfit;
  const own = context.sign.identity;
  const writer = {
    certificate: identity ?? own.pem,
    msp: mspId ?? (identity ? undefined : own.msp),
    line,
  };
  const signer = client === undefined ? writer : { client };
  const proven = await context.client.findByKey({ idempotencyKey: key, index, ...signer });
  const place = await placeOf(context.reader, proven);
  return transactionResponse({ id: proven.id, envelope: proven.envelope, place }, query, accept);
};

export const getTransaction: Handler<Decode> = async ({ params, query, accept }, context) => {
  const misfit = checkAccept(query, accept);
  if (misfit !== undefined) return misfit;
  if (accept === octetStreamType) return bytesResponse(await context.client.envelope(params.id));
  const found = await findTransaction(context.reader, params.id);
  return isFound(found) ? transactionResponse(found, query, accept) : jsonResponse(found, noStore);
};

export const getReceipt: Handler = async ({ params }, { client }) =>
  jsonResponse(await client.receipt(params.id), noStore);

export const getProof: Handler<{ envelope: string }> = async ({ params, query }, { client }) =>
  textResponse(await client.proof(params.id, { envelope: query.envelope === 'true' }));

export const getCheckpoint: Handler = async (_, { client }) =>
  textResponse(await client.checkpoint());

export const getPolicy: Handler<{ block?: string }> = async ({ query: { block } }, { client }) =>
  textResponse(await client.policy(block === undefined ? undefined : Number(block)));

export const getBlock: Handler<{ transactions: TransactionDetail }> = async (
  { params, query, accept },
  { client },
) =>
  accept === octetStreamType
    ? bytesResponse(await client.blockBytes(params.block))
    : jsonResponse(await client.block(params.block, query.transactions), noStore);

export const getHeader: Handler = async ({ params }, { client }) =>
  jsonResponse(await client.header(params.block), noStore);

type Page = { readonly limit: number };
type Range = Page & { readonly from?: string; readonly until?: string; readonly order: Order };
type Filter = Pick<ScanOptions, 'creator' | 'type' | 'decode'>;

/** The JSON of an item, and the parameters of a page that begins with it. */
type Item = { readonly text: string; readonly start: Record<string, number> };

const pageLengthMax = 4 << 20;

/** `Link` is there exactly if a further item exists. */
async function pageOf(items: AsyncIterable<Item>, path: string, query: Page) {
  const texts: string[] = [];
  let [length, link] = [0, {}];
  for await (const { text, start } of items) {
    if (texts.length === query.limit || length >= pageLengthMax) {
      link = nextLink(path, { ...query, ...start });
      break;
    }
    texts.push(text);
    length += text.length;
  }
  return httpResponse(jsonType, `[${texts.join()}]`, { ...noStore, ...link });
}

/** Yields the matches of a block from an index on. */
async function* scanBlock(scan: TransactionScan, block: ScannedBlock, first: number) {
  for (let next = first; next >= 0 && next < block.envelopes.length;) {
    const slice = await scan.nextSlice(block, next, Infinity);
    yield* slice.matches;
    next = slice.next;
  }
}

export const listTransactions: Handler<Range & Filter & { index?: number }> = async (
  { query, location },
  { reader, signal },
) => {
  if (query.index !== undefined && !isBlockNumber(query.from ?? ''))
    return schemaProblem('index', 'requires the number of a block as `from`');
  const step = stepOf(query.order);
  const scan = new TransactionScan(fastestCrypto.sha256, { ...query, hasPlace: true, step });
  // One more shows that there is a next page.
  const wantedCount = query.limit + 1 + (step > 0 ? (query.index ?? 0) : 0);
  const range = { ...query, signal, wantedCount };
  async function* list() {
    for await (const { header, envelopes } of listLinkedBlocks(reader, range)) {
      const block = { head: { header }, envelopes };
      const [from, count] = [Number(header.number), envelopes.length];
      const given = `${from}` === query.from ? query.index : undefined;
      const first = step > 0 ? (given ?? 0) : Math.min(given ?? count, count - 1);
      for await (const { index, text } of scanBlock(scan, block, first))
        yield { text, start: { from, index } };
    }
  }
  return pageOf(list(), `${location.basePath}/transactions`, query);
};

export const listBlockTransactions: Handler<Page & Filter & { from: number }> = async (
  { query, params, location },
  { reader },
) => {
  const block = toParsedBlock(await readNamedBlock(reader, params.block));
  const scan = new TransactionScan(fastestCrypto.sha256, { ...query, hasPlace: false });
  async function* list() {
    for await (const { index, text } of scanBlock(scan, block, query.from))
      yield { text, start: { from: index } };
  }
  return pageOf(
    list(),
    `${location.basePath}/blocks/${block.head.header.hash}/transactions`,
    query,
  );
};

export const listBlocks: Handler<Range & { transactions: TransactionDetail }> = async (
  { query, location },
  { reader, signal },
) => {
  async function* list() {
    for await (const block of readBlocks(reader, { ...query, signal })) {
      const text = JSON.stringify(describeBlock(block, query.transactions));
      yield { text, start: { from: Number(block.header.number) } };
    }
  }
  return pageOf(list(), `${location.basePath}/blocks`, query);
};
