/** Writes the bodies of streams and of long responses, at the speed of their clients. */
import type { ServerResponse } from 'node:http';
import { waitFor } from '../../base/waits.ts';
import type { ResponseBufferLimit } from './response-buffers.ts';
import type { StreamResponse } from './responses.ts';

/** The longest time of a timer. */
const forever = 2 ** 31 - 1;

type StreamOptions = {
  readonly slowReaderTimeoutMs?: number;
  /** False ends the stream: its client has lost its role. */
  readonly mayRead?: () => boolean;
};

/**
 * Writes a stream at the speed of its client: the next chunk is generated only when the previous
 * one has left the send buffer. If that takes longer than `slowReaderTimeoutMs`, the generator
 * receives `false` and ends the stream; the client has the same time again to read the last chunk.
 * Throws if a chunk cannot be made.
 */
export async function writeStream(
  response: ServerResponse,
  chunks: StreamResponse['chunks'],
  buffers: ResponseBufferLimit,
  { slowReaderTimeoutMs = forever, mayRead = () => true }: StreamOptions = {},
): Promise<void> {
  response.flushHeaders();
  if (response.req.method !== 'HEAD') {
    let chunk = await chunks.next();
    while (!chunk.done && !response.destroyed && mayRead()) {
      let inTime = true;
      if (!writeAtOnce(response, chunk.value)) {
        // The unread part counts towards the limit of `buffers` until the client has read it.
        buffers.add(response, undefined, typeof chunk.value === 'string' ? response : chunk.value);
        inTime = await waitForEvent(response, 'drain', slowReaderTimeoutMs);
        buffers.remove(response);
      }
      chunk = await chunks.next(inTime);
    }
  }
  await chunks.return();
  response.end();
  if (
    !response.writableFinished &&
    !(await waitForEvent(response, 'finish', slowReaderTimeoutMs))
  ) {
    response.destroy();
  }
}

/**
 * False if `drain` has to be awaited. By itself, Node holds a write over HTTP/1.1 back until the next tick,
 * and so asks to wait after each large chunk, although the kernel mostly takes all of it.
 */
function writeAtOnce(response: ServerResponse, chunk: string | Uint8Array): boolean {
  const socket = response.req.httpVersionMajor === 1 ? response.socket : null;
  if (socket === null) return response.write(chunk);
  socket.cork();
  const hasRoom = response.write(chunk);
  socket.uncork();
  return hasRoom || (socket.writable && response.writableLength === 0);
}

/** Resolves to true on the event or when the response closes, and to false after `ms`. */
function waitForEvent(
  response: ServerResponse,
  event: 'drain' | 'finish',
  ms: number,
): Promise<boolean> {
  if (response.destroyed) return Promise.resolve(true);
  return waitFor((onEvent) => {
    response.on(event, onEvent).on('close', onEvent);
    return () => response.off(event, onEvent).off('close', onEvent);
  }, ms);
}
