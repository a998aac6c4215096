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

/** Sets the `Last-Event-ID` of a client without an event: it continues after this position. */
export const formatId = (position: string): string => `id: ${position}\n\n`;

export const formatEvent = (name: string, data: object): string =>
  `event: ${name}\ndata: ${JSON.stringify(data)}\n\n`;
