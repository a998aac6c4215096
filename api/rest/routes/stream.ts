/** Routes that stream blocks, headers or transactions as server-sent events (`chain-stream.ts`). */

import { formatPosition } from '../../http/event-stream.ts';
import { eventsType } from '../../http/media-types.ts';
import { compactText } from '../../http/respond.ts';
import type { HeaderEventJson } from '../../json-types.ts';
import type { ParsedBlock, TransactionDetail } from '../block-cache.ts';
import { type EventFormat, openStream } from '../chain-stream.ts';
import { channelRoute } from '../route.ts';
import { blockStartParameter, uint64Parameter } from '../schemas/parameters.ts';
import { plainText } from '../schemas/values.ts';
import type { schemas } from '../schemas.ts';
import { base64 } from '../text.ts';
import { decodeParameter } from '../transaction-content.ts';
import { filterParameters, TransactionScan } from '../transaction-scan.ts';
import { detailParameter } from './blocks.ts';
import { indexParameter } from './transaction-lists.ts';

const rangeParameters = {
  from: blockStartParameter(
    'First block. The stream waits for a block that does not exist yet',
    'latest',
  ),
  until: uint64Parameter('Last block. Without it, the stream follows the chain', undefined),
};

const statusDescriptions = {
  204: 'The client already has the block `until`. An EventSource stops reconnecting',
};

const producesEvents = (name: string, schema: keyof typeof schemas) => ({
  [eventsType]: {
    ...plainText,
    description: `Events \`${name}\`, whose data is a ${schema}. The last event is \`end\`, or \`resume\` with a ResumeEvent.`,
  },
});

const eventText = (id: number | string, name: string, json: string): string =>
  `id: ${id}\nevent: ${name}\ndata: ${json}\n\n`;

/** One event for each block. */
const eventPerBlock = (name: string, toJson: (block: ParsedBlock) => string): EventFormat => ({
  hasIndexes: false,
  events: (block) => ({ chunk: compactText(eventText(block.number, name, toJson(block))) }),
});

export const blockEvents = (detail: TransactionDetail): EventFormat =>
  eventPerBlock('block', (block) => block.toJson(detail));

export const blockStreamRoute = channelRoute({
  method: 'GET',
  path: '/blocks/stream',
  operationId: 'streamBlocks',
  summary:
    'Certified blocks as server-sent events, in order, without gaps; `Last-Event-ID` resumes',
  parameters: { ...rangeParameters, transactions: detailParameter },
  produces: producesEvents('block', 'Block'),
  requestHeaders: ['Last-Event-ID'],
  statusDescriptions,
  handler(request) {
    const { from, until, transactions } = request.query;
    return openStream(request, { from, index: 0, until }, blockEvents(transactions));
  },
});

/** A config block comes whole: it names the consenters that sign the following headers. */
const headerEvents = eventPerBlock('header', ({ header, bytes }) => {
  const event: HeaderEventJson =
    header.kind === 'config' ? { ...header, configBlock: base64(bytes) } : header;
  return JSON.stringify(event);
});

export const headerStreamRoute = channelRoute({
  method: 'GET',
  path: '/headers/stream',
  operationId: 'streamHeaders',
  summary: 'Headers with certificates as server-sent events, and config blocks: for light clients',
  parameters: rangeParameters,
  produces: producesEvents('header', 'HeaderEvent'),
  requestHeaders: ['Last-Event-ID'],
  statusDescriptions,
  handler(request) {
    const { from, until } = request.query;
    return openStream(request, { from, index: 0, until }, headerEvents);
  },
});

/** Each block ends with its number as an id, so that a client without matches advances, too. */
const transactionEvents = (scan: TransactionScan): EventFormat => ({
  hasIndexes: true,
  async events(block, from) {
    const { matches, next } = await scan.nextSlice(block, from, Number.POSITIVE_INFINITY);
    const text = matches
      .map(({ index, text }) => eventText(`${block.number}:${index}`, 'transaction', text))
      .join('');
    return next < block.envelopes.length
      ? { chunk: compactText(text), next }
      : { chunk: compactText(text + formatPosition(block.number)) };
  },
});

export const transactionStreamRoute = channelRoute({
  method: 'GET',
  path: '/transactions/stream',
  operationId: 'streamTransactions',
  summary:
    'Certified transactions by creator or type as server-sent events; `Last-Event-ID` resumes',
  parameters: {
    ...rangeParameters,
    index: indexParameter,
    ...filterParameters,
    decode: decodeParameter,
  },
  produces: producesEvents('transaction', 'ListedTransaction'),
  requestHeaders: ['Last-Event-ID'],
  statusDescriptions,
  handler(request) {
    const { from, index, until, creator, type, decode } = request.query;
    const options = { creator, type, decode, hasPlace: true };
    const scan = new TransactionScan(request.crypto.sha256, options);
    return openStream(request, { from, index, until }, transactionEvents(scan));
  },
});
