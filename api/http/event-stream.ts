/** Text and headers of server-sent events (WHATWG HTML §9.2). */
import { eventsType } from './media-types.ts';

/**
 * How long an EventSource waits before it reconnects: longer than an orderer takes to restart. Until
 * then, a proxy would respond with an error, and after an error an EventSource never reconnects.
 */
const reconnectDelayMs = 15_000;

/**
 * `X-Accel-Buffering` makes nginx pass on each event at once. The connection closes with the stream,
 * so that the client notices the end.
 */
export const eventStreamHeaders = {
  'content-type': eventsType,
  'cache-control': 'no-store, no-transform',
  'x-accel-buffering': 'no',
  connection: 'close',
};

/** Begins every stream. */
export const retryText = `retry: ${reconnectDelayMs}\n\n`;

/**
 * Sets the `Last-Event-ID` of a client without an event: it continues after this block. −1 stands for
 * the position before block 0.
 */
export const formatPosition = (lastBlock: number): string => `id: ${lastBlock}\n\n`;

export const formatEvent = (name: string, data: object): string =>
  `event: ${name}\ndata: ${JSON.stringify(data)}\n\n`;

/** The next item of a stream: a block, and the index of a transaction in it. */
export type Cursor = { readonly block: number; readonly index: number };

/**
 * Parses `Last-Event-ID`, and returns what follows it. `7` stands for all of block 7, −1 for no block,
 * and `7:2` for the transactions of block 7 up to index 2. Undefined for any other text.
 */
export function parseCursor(text: string): Cursor | undefined {
  if (/^(-1|0|[1-9]\d{0,15})$/.test(text)) return { block: Number(text) + 1, index: 0 };
  const [, block, index] = /^(0|[1-9]\d{0,15}):(0|[1-9]\d{0,8})$/.exec(text) ?? [];
  return block === undefined ? undefined : { block: Number(block), index: Number(index) + 1 };
}

/** The last block that a client with this `Last-Event-ID` has completely. */
export function parsePosition(text: string): number | undefined {
  const cursor = parseCursor(text);
  return cursor && cursor.block - 1;
}
