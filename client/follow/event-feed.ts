/** Reads the server-sent events (WHATWG HTML §9.2) of one stream of one orderer. It verifies nothing. */
import type { HeaderEventJson } from '../../api/formats/json-types.ts';
import { attempt } from '../../base/attempt.ts';
import { anySignal } from '../../base/signals.ts';
import type { Fetch, ReplyBody } from '../transport/fetch.ts';
import {
  type Claimed,
  ResponseError,
  request,
  timeoutError,
  UnsettledError,
} from '../transport/request.ts';
import { systemRuntime } from '../transport/system-runtime.ts';

type FeedOptions = {
  readonly fetch: Fetch;
  readonly stallMs: number;
  readonly signal: AbortSignal;
};

export class EventFeed {
  readonly orderer: string;
  /** When the last part of an unfinished event has arrived. */
  partAtMs = -Infinity;
  readonly #closed = new AbortController();
  readonly #events: AsyncGenerator<ServerEvent, void, void>;

  constructor(orderer: string, path: string, options: FeedOptions) {
    this.orderer = orderer;
    this.#events = this.#read(`${orderer}/${path}`, options);
  }

  async *#read(url: string, { fetch, stallMs, signal }: FeedOptions) {
    // The time that the application spends on an event does not count.
    const waitFor = <T>(data: Promise<T>): Promise<T> => {
      const onStall = () => this.#closed.abort(timeoutError(`no data received for ${stallMs} ms`));
      return data.finally(systemRuntime.after(stallMs, onStall));
    };
    const options = {
      fetch,
      accept: 'text/event-stream',
      signal: anySignal(signal, this.#closed.signal),
    };
    const { body } = await waitFor(request(url, options));
    if (body === null) return;
    yield* readEvents(body, (chunk) =>
      waitFor(chunk).finally(() => (this.partAtMs = systemRuntime.now())),
    );
  }

  /** A block, `idle` if the orderer has no new one, or `end` after the last one. Rejects when the stream is over. */
  async next(): Promise<Claimed<HeaderEventJson> | 'idle' | 'end'> {
    const { value } = await this.#events.next();
    this.partAtMs = -Infinity;
    if (value === undefined) throw new ResponseError('the stream was interrupted', true);
    if (value.event === 'comment') return 'idle';
    if (value.event === 'end') return 'end';
    const data = Object(attempt(() => JSON.parse(value.data)));
    if (value.event === 'block' || value.event === 'header') return data;
    const why = `the orderer ended the stream: ${JSON.stringify(data.reason)}`;
    throw ['restart', 'slow'].includes(data.reason)
      ? new UnsettledError(why)
      : new ResponseError(why, true);
  }

  close(): void {
    this.#closed.abort();
  }
}

type ServerEvent = { readonly event: string; readonly data: string };

/** Maximum characters in one event, so that a faulty sender cannot exhaust the memory. */
const eventLengthMax = 64 << 20;

/**
 * Yields each complete event; a comment becomes an event `comment` without data. `waitFor` may limit
 * the time for each chunk. Throws when the connection fails.
 */
export async function* readEvents(
  body: ReplyBody,
  waitFor: <T>(chunk: Promise<T>) => Promise<T>,
): AsyncGenerator<ServerEvent, void, void> {
  const decoder = new TextDecoder();
  const reader = body.getReader();
  let text = '';
  let lastCharacter = '';
  try {
    for (;;) {
      const { value } = await waitFor(reader.read());
      if (value === undefined) return;
      const chunk = decoder.decode(value, { stream: true });
      text += chunk;
      if (text.length > eventLengthMax)
        throw new Error(`an event is longer than ${eventLengthMax} characters`);
      // A search in `text` would copy all of it for each chunk.
      const tail = lastCharacter + chunk;
      lastCharacter = tail.slice(-1);
      if (!tail.includes('\n\n')) continue;
      const eventTexts = text.split('\n\n');
      text = eventTexts.pop() ?? '';
      for (const eventText of eventTexts) {
        const event = parseEvent(eventText);
        if (event !== undefined) yield event;
      }
    }
  } finally {
    await reader.cancel().catch(() => {});
  }
}

/** Undefined for a block of fields without data, such as `retry`. */
function parseEvent(eventText: string): ServerEvent | undefined {
  if (eventText.startsWith(':')) return { event: 'comment', data: '' };
  const fields = new Map<string, string>();
  for (const line of eventText.split('\n')) {
    const colon = line.indexOf(': ');
    if (colon > 0) fields.set(line.slice(0, colon), line.slice(colon + 2));
  }
  const data = fields.get('data');
  return data === undefined ? undefined : { event: fields.get('event') ?? 'message', data };
}
