/** A port in front of a real orderer, at which a function decides what becomes of each answer. */
import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type IncomingMessage, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { blocksType } from '../../api/http/media-types.ts';
import { encodeList, splitList } from '../../ledger/envelope.ts';

export type Question = {
  readonly method: string;
  readonly url: URL;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
  /** Aborts when the client has gone. */
  readonly signal: AbortSignal;
};

export type Answer = {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** The blocks of a list, the events of a stream, or else the whole body. */
  readonly items: AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
};

/** If it rejects, the connection breaks. */
export type Respond = (question: Question) => Promise<Answer>;

export const eventsType = 'text/event-stream';
export const typeOf = ({ headers }: Pick<Answer, 'headers'>): string =>
  headers['content-type']?.split(';')[0] ?? '';

/** What the server at this URL answers. */
export async function forward(origin: string, question: Question): Promise<Answer> {
  const { method, url, body, signal } = question;
  const { host, 'accept-encoding': _, ...headers } = question.headers;
  const sent = request(origin + url.pathname + url.search, {
    method,
    headers,
    signal,
    agent: false,
  });
  const [response] = await once(sent.on('error', () => {}).end(body), 'response');
  const { connection, 'content-length': length, ...kept } = response.headers;
  return { status: response.statusCode, headers: kept, items: readItems(response) };
}

async function* readItems(response: IncomingMessage): AsyncGenerator<Uint8Array> {
  const type = typeOf(response);
  if (type !== blocksType && type !== eventsType) return yield await buffer(response);
  let unread = Buffer.alloc(0);
  for await (const chunk of response) {
    unread = Buffer.concat([unread, chunk]);
    const items = type === blocksType ? splitList(unread) : splitEvents(String(unread));
    if (items === undefined) continue;
    unread = Buffer.alloc(0);
    yield* items;
  }
}

const splitEvents = (text: string): Buffer[] | undefined =>
  text.endsWith('\n\n') ? text.split(/(?<=\n\n)/).map((event) => Buffer.from(event)) : undefined;

export const mapItems = (answer: Answer, change: (item: Uint8Array) => Uint8Array): Answer =>
  changeItems(answer, async function* (items) {
    for await (const item of items) yield change(item);
  });

export const changeItems = (
  answer: Answer,
  change: (items: Answer['items']) => Answer['items'],
): Answer => ({ ...answer, items: change(answer.items) });

/** Rejects when the client has gone. */
export async function keepSilent({ signal }: Question): Promise<never> {
  if (!signal.aborted) await once(signal, 'abort');
  throw signal.reason;
}

export type LyingServer = { readonly url: string; disconnect(): void; close(): void };

export async function startLyingServer(port: number, respond: Respond): Promise<LyingServer> {
  const server = createServer(async (incoming, response) => {
    const gone = new AbortController();
    response.on('close', () => gone.abort());
    try {
      const { method = '', headers } = incoming;
      const [url, body] = [new URL(incoming.url!, origin), await buffer(incoming)];
      const answer = await respond({ method, url, headers, body, signal: gone.signal });
      const isList = typeOf(answer) === blocksType;
      response.writeHead(answer.status, answer.headers).flushHeaders();
      await pipeline(
        mapItems(answer, (item) => (isList ? encodeList([item]) : item)).items,
        response,
      );
    } catch {
      response.destroy();
    }
  });
  await once(server.listen(port, '127.0.0.1'), 'listening');
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    url: origin,
    disconnect: () => server.closeAllConnections(),
    close: () => server.close().closeAllConnections(),
  };
}
