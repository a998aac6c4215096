/** Routes that stream blocks, headers or transactions as server-sent events (`chain-stream.ts`). */

import { described, text } from '../../formats/json-schema.ts';
import type { HeaderEventJson, HeaderJson } from '../../formats/json-types.ts';
import type { KnownBlock } from '../../formats/positions.ts';
import { isProblem } from '../../http/errors.ts';
import { formatId } from '../../http/event-stream.ts';
import { eventsType } from '../../http/media-types.ts';
import { compactText } from '../../http/responses.ts';
import type { BlockView, TransactionDetail } from '../block-cache.ts';
import { type EventFormat, openStream } from '../chain-stream.ts';
import type { App } from '../context.ts';
import {
  blockStart,
  enumParameter,
  named,
  parameter,
  query,
  responses,
  uint64Text,
} from '../route-schemas.ts';
import type { SchemaName } from '../schemas.ts';
import { base64 } from '../text.ts';
import { decodeParameter } from '../transaction-content.ts';
import { filterParameters, type ScannedBlock, TransactionScan } from '../transaction-scan.ts';
import { detailParameter } from './blocks.ts';
import { indexSchema } from './transaction-lists.ts';

const rangeParameters = {
  from: parameter(
    'First block, by number or time. The stream waits for a block that does not exist yet',
    blockStart,
    'latest',
  ),
  until: parameter('Last block. Without it, the stream follows the chain', uint64Text),
  positions: enumParameter(
    '`hashed`: each id ends with `@` and the hash of its block, so that a client that continues after it gets 409 `history-replaced` if the chain no longer has that block. `plain` leaves out the hash, unless the position of the request has one',
    ['hashed', 'plain'],
    'hashed',
  ),
  after: parameter(
    'The last `id` that the client has stored. It replaces `from`, and `Last-Event-ID` replaces both',
    text,
  ),
};

const statuses = {
  200: 'Success',
  204: 'The client already has the block `until`. An EventSource stops reconnecting',
};

/** The part of the schema that all streams have. */
const producesEvents = (name: string, schema: SchemaName) => {
  const description = `Events \`${name}\`, whose data is a ${schema}. The last event is \`end\`, or \`resume\` with a ResumeEvent.`;
  return {
    headers: named({
      'Last-Event-ID': described(
        text,
        'The last `id` that the client received. The stream continues after it',
      ),
    }),
    response: responses({ [eventsType]: described(text, description) }, { statuses }),
  };
};

const eventText = (id: string, name: string, json: string): string =>
  `id: ${id}\nevent: ${name}\ndata: ${json}\n\n`;

const knownBlock = ({ number, hash }: Pick<HeaderJson, 'number' | 'hash'>): KnownBlock => ({
  number: Number(number),
  hash,
});

export const blockEvents = (detail: TransactionDetail): EventFormat<BlockView> => ({
  hasIndexes: false,
  read: (blockCache, number) => blockCache.readView(number, detail),
  events: ({ head, text }, _index, positionOf) => ({
    chunk: compactText(eventText(positionOf(knownBlock(head.header)), 'block', text())),
  }),
});

export async function streamRoutes(app: App): Promise<void> {
  app.get('/blocks/stream', {
    schema: {
      operationId: 'streamBlocks',
      summary:
        'Certified blocks as server-sent events, in order, without gaps; `Last-Event-ID` resumes',
      querystring: query({ ...rangeParameters, transactions: detailParameter }),
      ...producesEvents('block', 'Block'),
    },
    handler: (request) =>
      openStream(request, request.query, blockEvents(request.query.transactions)),
  });

  app.get('/headers/stream', {
    schema: {
      operationId: 'streamHeaders',
      summary:
        'Headers with certificates as server-sent events, and config blocks: for light clients',
      querystring: query(rangeParameters),
      ...producesEvents('header', 'HeaderEvent'),
    },
    handler: (request) => openStream(request, request.query, headerEvents),
  });

  app.get('/transactions/stream', {
    schema: {
      operationId: 'streamTransactions',
      summary:
        'Certified transactions by creator or type as server-sent events; `Last-Event-ID` resumes',
      querystring: query({
        ...rangeParameters,
        index: parameter('Index of the first transaction in block `from`', indexSchema, 0),
        ...filterParameters,
        decode: decodeParameter,
      }),
      ...producesEvents('transaction', 'ListedTransaction'),
    },
    handler(request) {
      const { creator, type, decode } = request.query;
      const options = { creator, type, decode, hasPlace: true };
      const scan = new TransactionScan(app.api.crypto.sha256, options);
      const skipBlocks = (from: number) => scan.skipBlocks(request.channel.port, from);
      return openStream(request, request.query, { ...transactionEvents(scan), skipBlocks });
    },
  });
}

/** A config block comes whole: it names the consenters that sign the following headers. */
export const headerEvents: EventFormat<HeaderEventJson> = {
  hasIndexes: false,
  async read(blockCache, number) {
    const head = await blockCache.readHead(number);
    if (isProblem(head)) return head;
    if (head.header.kind !== 'config') return head.header;
    const block = await blockCache.read(number);
    return isProblem(block) ? block : { ...block.head.header, configBlock: base64(block.bytes) };
  },
  events: (event, _index, positionOf) => ({
    chunk: compactText(eventText(positionOf(knownBlock(event)), 'header', JSON.stringify(event))),
  }),
};

/** A block ends with its position as an id, so that a client without matches advances, too. */
export const transactionEvents = (scan: TransactionScan): EventFormat<ScannedBlock> => ({
  hasIndexes: true,
  read: (blockCache, number) => blockCache.read(number),
  async events(block, from, positionOf) {
    const known = knownBlock(block.head.header);
    const { matches, next } = await scan.nextSlice(block, from, Number.POSITIVE_INFINITY);
    const text = matches
      .map(({ index, text }) => eventText(positionOf(known, index), 'transaction', text))
      .join('');
    return next < block.envelopes.length
      ? { chunk: compactText(text), next }
      : { chunk: compactText(text + formatId(positionOf(known))) };
  },
});
