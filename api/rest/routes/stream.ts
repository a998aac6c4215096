/** Routes that stream blocks, headers or transactions as server-sent events (`chain-stream.ts`). */

import { isProblem } from '../../http/errors.ts';
import { formatPosition } from '../../http/event-stream.ts';
import { eventsType } from '../../http/media-types.ts';
import { compactText } from '../../http/responses.ts';
import { text } from '../../json-schema.ts';
import type { HeaderEventJson } from '../../json-types.ts';
import type { ChannelPort } from '../../port.ts';
import type { BlockView, ParsedBlock, TransactionDetail } from '../block-cache.ts';
import { type EventFormat, openStream } from '../chain-stream.ts';
import type { App } from '../context.ts';
import { lastEventIdHeader, responses } from '../schemas/operations.ts';
import { blockStart, parameter, query, uint64Text } from '../schemas/parameters.ts';
import type { SchemaName } from '../schemas.ts';
import { base64 } from '../text.ts';
import { decodeParameter } from '../transaction-content.ts';
import { filterParameters, TransactionScan } from '../transaction-scan.ts';
import { detailParameter } from './blocks.ts';
import { indexParameter } from './transaction-lists.ts';

const rangeParameters = {
  from: parameter(
    'First block, by number or time. The stream waits for a block that does not exist yet',
    blockStart,
    'latest',
  ),
  until: parameter('Last block. Without it, the stream follows the chain', uint64Text, undefined),
};

const statuses = {
  200: 'Success',
  204: 'The client already has the block `until`. An EventSource stops reconnecting',
};

const producesEvents = (name: string, schema: SchemaName) => ({
  [eventsType]: {
    ...text,
    description: `Events \`${name}\`, whose data is a ${schema}. The last event is \`end\`, or \`resume\` with a ResumeEvent.`,
  },
});

const eventText = (id: number | string, name: string, json: string): string =>
  `id: ${id}\nevent: ${name}\ndata: ${json}\n\n`;

export const blockEvents = (detail: TransactionDetail): EventFormat<BlockView> => ({
  hasIndexes: false,
  read: (blockCache, number) => blockCache.readView(number, detail),
  events: ({ head, text }) => ({ chunk: compactText(eventText(head.number, 'block', text())) }),
});

export async function streamRoutes(app: App): Promise<void> {
  app.get('/blocks/stream', {
    schema: {
      operationId: 'streamBlocks',
      summary:
        'Certified blocks as server-sent events, in order, without gaps; `Last-Event-ID` resumes',
      querystring: query({ ...rangeParameters, transactions: detailParameter }),
      headers: lastEventIdHeader,
      response: responses(producesEvents('block', 'Block'), { statuses }),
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
      headers: lastEventIdHeader,
      response: responses(producesEvents('header', 'HeaderEvent'), { statuses }),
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
        index: indexParameter,
        ...filterParameters,
        decode: decodeParameter,
      }),
      headers: lastEventIdHeader,
      response: responses(producesEvents('transaction', 'ListedTransaction'), { statuses }),
    },
    handler(request) {
      const { creator, type, decode } = request.query;
      const options = { creator, type, decode, hasPlace: true };
      const scan = new TransactionScan(app.api.crypto.sha256, options);
      return openStream(request, request.query, transactionEvents(request.channel.port, scan));
    },
  });
}

/** A config block comes whole: it names the consenters that sign the following headers. */
const headerEvents: EventFormat<HeaderEventJson> = {
  hasIndexes: false,
  async read(blockCache, number) {
    const head = await blockCache.readHead(number);
    if (isProblem(head)) return head;
    if (head.header.kind !== 'config') return head.header;
    const block = await blockCache.read(number);
    return isProblem(block) ? block : { ...block.head.header, configBlock: base64(block.bytes) };
  },
  events: (event) => ({
    chunk: compactText(eventText(event.number, 'header', JSON.stringify(event))),
  }),
};

/** A block ends with its number as an id, so that a client without matches advances, too. */
const transactionEvents = (port: ChannelPort, scan: TransactionScan): EventFormat<ParsedBlock> => ({
  hasIndexes: true,
  skipBlocks: (from) => scan.skipBlocks(port, from),
  read: (blockCache, number) => blockCache.read(number),
  async events(block, from) {
    const { number } = block.head;
    const { matches, next } = await scan.nextSlice(block, from, Number.POSITIVE_INFINITY);
    const text = matches
      .map(({ index, text }) => eventText(`${number}:${index}`, 'transaction', text))
      .join('');
    return next < block.envelopes.length
      ? { chunk: compactText(text), next }
      : { chunk: compactText(text + formatPosition(number)) };
  },
});
