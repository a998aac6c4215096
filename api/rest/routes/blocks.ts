/** Routes that read blocks: one block, its header, or a range. */

import type { BlockNumber } from '../../../ledger/types.ts';
import type { Client } from '../../access/roles.ts';
import { isProblem } from '../../http/errors.ts';
import { jsonType, octetStreamType } from '../../http/media-types.ts';
import {
  httpResponse,
  immutable,
  jsonResponse,
  noCache,
  type ResponseHeaders,
  tagOf,
} from '../../http/responses.ts';
import type { TransactionDetail } from '../block-cache.ts';
import type { BlockHead } from '../block-head.ts';
import { isHash, resolveBlock } from '../block-names.ts';
import type { ChannelContext } from '../channel-contexts.ts';
import type { App } from '../context.ts';
import {
  beginsWithNewest,
  isBeyond,
  listParameters,
  nextLink,
  resolveLast,
  stepOf,
} from '../list-range.ts';
import { atEndOfChain, unconfirmedProblem } from '../read-waits.ts';
import {
  blockParams,
  blockStart,
  enumParameter,
  integerParameter,
  parameter,
  query,
  returns,
  returnsPage,
} from '../route-schemas.ts';

export const detailParameter = enumParameter(
  'Include the ids of the transactions, ids and envelopes, or neither',
  ['ids', 'full', 'none'],
  'ids',
);

const blockNames = 'number, hash, time, `latest` or `oldest`';

/** A range ends with the block that reaches this length in JSON; `Link` has the next one. */
const rangeBytesMax = 4 << 20;

export async function blockRoutes(app: App): Promise<void> {
  app.get('/blocks/:block', {
    schema: {
      operationId: 'getBlock',
      summary: `One block, by ${blockNames}; as octet-stream, common.Block`,
      params: blockParams,
      querystring: query({ transactions: detailParameter }),
      response: returns('Block', octetStreamType),
    },
    config: {
      roleFor: ({ block }) => (block === '0' ? 'auditor' : undefined),
      isLarge: true,
      readsNewest: beginsWithNewest,
    },
    async handler({ channel: { port, blockCache }, client, params, query, accept }) {
      const number = await resolveBlock(port, params.block);
      if (typeof number === 'object') return number;
      if (accept === octetStreamType) {
        const block = await blockCache.read(number);
        if (isProblem(block)) return block;
        return httpResponse(accept, block.bytes, blockHeaders(client, params, block.head, 'bytes'));
      }
      const view = await blockCache.readView(number, query.transactions);
      if (isProblem(view)) return view;
      return httpResponse(
        accept,
        view.text(),
        blockHeaders(client, params, view.head, query.transactions),
      );
    },
  });

  app.get('/blocks/:block/header', {
    schema: {
      operationId: 'getHeader',
      summary: `Header and certificate of a block, by ${blockNames}: all a light client needs`,
      params: blockParams,
      response: returns('Header'),
    },
    config: { readsNewest: beginsWithNewest },
    async handler({ channel: { port, blockCache }, client, params }) {
      const number = await resolveBlock(port, params.block);
      const head = typeof number === 'object' ? number : await blockCache.readHead(number);
      if (isProblem(head)) return head;
      return jsonResponse(head.header, blockHeaders(client, params, head, 'header'));
    },
  });

  app.get('/blocks', {
    schema: {
      operationId: 'listBlocks',
      summary: 'A range of blocks; the header `Link` has the URL of the next range',
      querystring: query({
        from: parameter(
          'First block, by number or time: in either order, the first block of that time or a later one. Default: `oldest`, or `latest` in descending order',
          blockStart,
        ),
        ...listParameters,
        limit: integerParameter('Maximum number of blocks', 1, 1000, 20),
        transactions: detailParameter,
      }),
      response: returnsPage('Block'),
    },
    config: { isLarge: true, readsNewest: beginsWithNewest },
    async handler({ channel, location: { basePath }, query, hasNewestBlocks }) {
      const { until, limit, order, transactions } = query;
      const step = stepOf(order);
      const from = query.from ?? (order === 'asc' ? 'oldest' : 'latest');
      const first = await resolveBlock(channel.port, from, 'from');
      if (typeof first === 'object') return first;
      const last = await resolveLast(channel.port, query, first);
      if (typeof last === 'object') return last;
      const { height, oldest } = channel.port.chain();
      const etags: string[] = [];
      let next = first;
      let length = 0;
      for (; etags.length < limit && length < rangeBytesMax; next += step) {
        if (isBeyond(next, last, step)) break;
        if (etags.length > 0 && (next < oldest || next >= height)) break;
        const block = await channel.blockCache.readView(next, transactions);
        if (isProblem(block) && etags.length === 0) return block;
        if (isProblem(block)) break;
        etags.push(block.head.etagPrefix);
        length += block.textLength();
      }
      const isAtEnd = isBeyond(next, last, step) || (next >= height && hasNewestBlocks);
      const nextQuery = { from: next, until, limit, order, transactions };
      const link = isAtEnd ? undefined : nextLink(`${basePath}/blocks`, nextQuery).link;
      // No later page of a descending list can add the blocks that this orderer may lack. A page of
      // an unbounded list that has a link promises nothing, and so is served without a quorum, too.
      const promisesNewest = step < 0 && from === 'latest' && (isAtEnd || until !== undefined);
      if (promisesNewest && !hasNewestBlocks) return atEndOfChain(unconfirmedProblem(channel.port));
      if (etags.length === 0) return jsonResponse([], noCache);
      const headers = {
        ...noCache,
        // From the blocks and not from the body, which may have megabytes.
        etag: `"${tagOf([transactions, link, ...etags].join())}"`,
        ...(link && { link }),
        'content-length': String(length + etags.length + 1),
      };
      const parts = jsonParts(channel, transactions, first, step, etags);
      const page = { kind: 'parts' as const, type: jsonType, headers, parts };
      return next >= height && !isAtEnd ? atEndOfChain(page) : page;
    },
  });
}

/** Shared caches must not keep what was read with credentials. */
const privateImmutable = {
  'cache-control': immutable['cache-control'].replace('public', 'private'),
};

/**
 * A block read by its hash never changes. Under its number there is another one when the network was
 * created again.
 */
export function blockHeaders(
  client: Client,
  params: { readonly block: string },
  head: BlockHead,
  representation: string,
): ResponseHeaders {
  const forever = client.name === undefined ? immutable : privateImmutable;
  return {
    ...(isHash(params.block) ? forever : noCache),
    etag: `"${head.etagPrefix}.${representation}"`,
  };
}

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
): AsyncGenerator<Uint8Array, void, unknown> {
  let index = 0;
  const nextPart = async (): Promise<Uint8Array> => {
    let text = index === 0 ? '[' : '';
    while (index < etags.length && text.length < partLengthMin) {
      const block = await blockCache.readView(from + index * step, detail);
      if (isProblem(block)) throw new Error(block.detail);
      if (block.head.etagPrefix !== etags[index]) {
        throw new Error(`the copy of block ${block.head.number} was replaced`);
      }
      text += `${index === 0 ? '' : ','}${block.text()}`;
      index++;
    }
    return Buffer.from(index === etags.length ? `${text}]` : text);
  };
  while (index < etags.length) yield await nextPart();
}
