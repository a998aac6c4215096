/** Routes that read blocks: one block, its header, or a range. */
import type { BlockNumber } from '../../../ledger/types.ts';
import type { Client } from '../../access/roles.ts';
import { isProblem, type Problem, problem, schemaProblem } from '../../http/errors.ts';
import { jsonType, octetStreamType } from '../../http/media-types.ts';
import type { ParsedBlock, TransactionDetail } from '../block-cache.ts';
import {
  type ChannelContext,
  channelRoute,
  type HttpResponse,
  httpResponse,
  immutable,
  noCache,
} from '../route.ts';
import {
  type BlockStart,
  blockStartParameter,
  enumParameter,
  integerParameter,
  parseUint64,
} from '../schemas/parameters.ts';
import { arrayOf, binary } from '../schemas/values.ts';
import { schemaRef } from '../schemas.ts';
import { hex } from '../text.ts';

export const detailParameter = enumParameter(
  'Include the ids of the transactions, ids and envelopes, or neither',
  ['ids', 'full', 'none'],
  'ids',
);

const hashPattern = /^[0-9a-f]{64}$/;
const blockNames = 'number, hash, `latest` or `oldest`';

export const blockRoute = channelRoute({
  method: 'GET',
  path: '/blocks/{block}',
  operationId: 'getBlock',
  summary: `One block, by ${blockNames}; as octet-stream, common.Block`,
  parameters: { transactions: detailParameter },
  produces: { [jsonType]: schemaRef('Block'), [octetStreamType]: binary },
  isLarge: true,
  readsNewest: ({ path }) => path['block'] === 'latest',
  async handler({ channel, client, path, query, accept }) {
    const block = await findBlock(channel, path['block'] ?? '');
    if (isProblem(block)) return block;
    const isBinary = accept === octetStreamType;
    const body = isBinary ? block.bytes : block.toJson(query.transactions);
    const representation = isBinary ? 'bytes' : query.transactions;
    return httpResponse(accept, body, blockHeaders(client, path, block, representation));
  },
});

export const headerRoute = channelRoute({
  method: 'GET',
  path: '/blocks/{block}/header',
  operationId: 'getHeader',
  summary: `Header and certificate of a block, by ${blockNames}: all a light client needs`,
  parameters: {},
  produces: { [jsonType]: schemaRef('Header') },
  readsNewest: ({ path }) => path['block'] === 'latest',
  async handler({ channel, client, path, accept }) {
    const block = await findBlock(channel, path['block'] ?? '');
    return isProblem(block)
      ? block
      : httpResponse(
          accept,
          JSON.stringify(block.header),
          blockHeaders(client, path, block, 'header'),
        );
  },
});

/** Shared caches must not keep what was read with credentials. */
const privateImmutable = {
  'cache-control': immutable['cache-control'].replace('public', 'private'),
};

/** True if the path names a block by its hash. */
export const isNamedByHash = (path: Readonly<Record<string, string>>): boolean =>
  hashPattern.test(path['block'] ?? '');

/**
 * A block read by its hash never changes. Under its number there is another one when the network was
 * created again.
 */
export function blockHeaders(
  client: Client,
  path: Readonly<Record<string, string>>,
  block: ParsedBlock,
  representation: string,
): HttpResponse['headers'] {
  const forever = client.name === undefined ? immutable : privateImmutable;
  return {
    ...(isNamedByHash(path) ? forever : noCache),
    etag: `"${block.etagPrefix}.${representation}"`,
  };
}

export async function findBlock(
  { port, blockCache }: ChannelContext,
  name: string,
): Promise<ParsedBlock | Problem> {
  if (hashPattern.test(name)) {
    const number = await port.findBlockNumber(name);
    return number === undefined
      ? problem('no-such-block', `No block has the hash ${name}.`)
      : blockCache.read(number);
  }
  const from = name === 'latest' || name === 'oldest' ? name : parseUint64(name);
  return from === undefined
    ? schemaProblem('block', `must be ${blockNames}`)
    : blockCache.read(resolveBlockNumber({ port }, from));
}

/**
 * Converts `latest` and `oldest` to a number. Without any blocks, `latest` is 0, which then does
 * not exist.
 */
export function resolveBlockNumber(
  { port }: Pick<ChannelContext, 'port'>,
  start: BlockStart,
): BlockNumber {
  if (start === 'latest') return Math.max(0, port.height - 1);
  return start === 'oldest' ? port.chain().oldest : start;
}

/** A range ends with the block that reaches this length in JSON; `Link` has the next one. */
const rangeBytesMax = 4 << 20;

export const blockRangeRoute = channelRoute({
  method: 'GET',
  path: '/blocks',
  operationId: 'listBlocks',
  summary: 'A range of blocks; the header `Link` has the URL of the next range',
  parameters: {
    from: blockStartParameter(
      'First block. Default: `oldest`, or `latest` in descending order',
      undefined,
    ),
    limit: integerParameter('Maximum number of blocks', 1, 1000, 20),
    order: enumParameter('Ascending or descending block numbers', ['asc', 'desc'], 'asc'),
    transactions: detailParameter,
  },
  produces: { [jsonType]: arrayOf(schemaRef('Block')) },
  responseHeaders: ['Link'],
  isLarge: true,
  readsNewest: ({ query: { from, order } }) =>
    from === 'latest' || (from === undefined && order === 'desc'),
  async handler({ channel, crypto, basePath, query }) {
    const { limit, order, transactions } = query;
    const { height, oldest } = channel.port.chain();
    const step = order === 'asc' ? 1 : -1;
    let next = resolveBlockNumber(channel, query.from ?? (order === 'asc' ? 'oldest' : 'latest'));
    const etags: string[] = [];
    const first = next;
    let length = 0;
    for (; etags.length < limit && length < rangeBytesMax; next += step) {
      if (etags.length > 0 && (next < oldest || next >= height)) break;
      const block = await channel.blockCache.read(next);
      if (isProblem(block) && etags.length === 0) return block;
      if (isProblem(block)) break;
      etags.push(block.etagPrefix);
      length += block.jsonLength(transactions);
    }
    const hasMore = next >= oldest && next < height;
    const nextQuery = `from=${next}&limit=${limit}&order=${order}&transactions=${transactions}`;
    const link = hasMore ? `<${basePath}/blocks?${nextQuery}>; rel="next"` : undefined;
    // From the blocks and not from the body, which may have megabytes.
    const tag = hex(crypto.sha256(Buffer.from([transactions, link, ...etags].join()))).slice(0, 32);
    const headers = {
      ...noCache,
      etag: `"${tag}"`,
      ...(link && { link }),
      'content-length': String(length + etags.length + 1),
    };
    const parts = jsonParts(channel, transactions, first, step, etags);
    return { kind: 'parts', type: jsonType, headers, parts };
  },
});

/** Smaller parts are sent together. */
const partLengthMin = 1 << 16;

/**
 * The JSON array of a range. Each block is read again when it is sent, and only the bytes of the
 * current part are kept while a client is slow. Throws if a block is not the same as before
 * (`etags`): the length of the body would be wrong.
 */
async function* jsonParts(
  { blockCache }: ChannelContext,
  detail: TransactionDetail,
  from: BlockNumber,
  step: number,
  etags: readonly string[],
): AsyncGenerator<Uint8Array, void, void> {
  let index = 0;
  const nextPart = async (): Promise<Uint8Array> => {
    let text = index === 0 ? '[' : '';
    while (index < etags.length && text.length < partLengthMin) {
      const block = await blockCache.read(from + index * step);
      if (isProblem(block)) throw new Error(block.detail);
      if (block.etagPrefix !== etags[index]) {
        throw new Error(`the copy of block ${block.number} was replaced`);
      }
      text += `${index === 0 ? '' : ','}${block.toJson(detail)}`;
      index++;
    }
    return Buffer.from(index === etags.length ? `${text}]` : text);
  };
  while (index < etags.length) yield await nextPart();
}
