/** Reads request bodies for fastify: as bytes, within limits of size and memory, and inflated if they are in gzip. */

import type { IncomingMessage, ServerResponse } from 'node:http';
import { promisify } from 'node:util';
import { type Gunzip, gunzip } from 'node:zlib';
import type { FastifyRequest } from 'fastify';
import pLimit from 'p-limit';
import { ByteBudget } from '../../base/limits/byte-budget.ts';
import { isProblem, type Problem, problem } from '../http/errors.ts';
import type { Limits } from '../http/limits.ts';
import {
  envelopesType,
  isGzipped,
  jsonlType,
  jsonType,
  ndjsonType,
  octetStreamType,
  textType,
} from '../http/media-types.ts';
import type { App, HoldBody } from './context.ts';
import { rejectIf } from './hooks.ts';
import { checkBodyType, checkPool } from './request-checks.ts';
import { bodyTypesOf } from './route-schemas.ts';

export function addBodyParser(app: App): void {
  const readBody = createBodyReader(app.api.limits, app.api.holdBody);
  const withInflated = createInflater(app.api.limits);
  const types = [jsonType, octetStreamType, envelopesType, textType, ndjsonType, jsonlType];
  app.addContentTypeParser(types, (request, _payload, done) => {
    // A problem takes the place of the body: after the error of a parser, fastify would close the
    // connection, and a client that is still sending would not see the response.
    void readBody(request.raw, request.response).then((body) => body && done(null, body));
  });
  app.addHook('onRoute', (route) => {
    if (route.method !== 'POST') return;
    const supported = bodyTypesOf(route.schema?.body);
    const checkRoom = (request: FastifyRequest): Problem | undefined =>
      route.config?.role === 'writer' && request.channel
        ? checkPool(app.api, request.channel.port, request.headers)
        : undefined;
    // The pool is checked before the body is read or even sent, too: that is most of the cost of a
    // request under overload.
    route.onRequest = rejectIf(
      (request) => checkBodyType(request.headers, supported) ?? checkRoom(request),
    );
    route.preValidation = rejectIf((request) =>
      isProblem(request.body as object) ? (request.body as Problem) : checkRoom(request),
    );
    const handle = route.handler as (request: FastifyRequest) => Promise<unknown>;
    route.handler = (request) =>
      isGzipped(request.headers)
        ? withInflated(request.body as Uint8Array, request.response, (body) =>
            handle(Object.assign(request, { body })),
          )
        : handle(request);
  });
}

/**
 * The first buffer of a body has room for this multiple of its first chunk, so that most bodies never
 * need to grow it. It has no fixed size: a client must send a part of the memory that it takes.
 */
const firstChunkFactor = 16;
const emptyBody: Buffer = Buffer.alloc(0);

/**
 * Returns the function that reads a body into one buffer; a body that arrives in one chunk is not copied. The total
 * size of unfinished bodies is bounded, so that many slow clients cannot exhaust the memory.
 *
 * Its result is undefined if the client disconnected before the end of the body. A rejected body is discarded, but
 * read to its end: otherwise a client that is still sending would not see the response.
 */
export function createBodyReader(
  { bodyBytesMax: limit, unfinishedBodyBytesMax }: Limits,
  hold?: HoldBody,
) {
  /** For each unfinished body, the function that ends it. The oldest are rejected: they may never end. */
  const unfinished = new ByteBudget<(problem: Problem) => void>(unfinishedBodyBytesMax, (end) =>
    end(problem('pool-full', 'The bodies of unfinished requests have reached the memory limit.')),
  );
  const tooLarge = (size: number): Problem =>
    problem('too-large', `The body has at least ${size} bytes; the limit is ${limit}.`, {
      limit,
      size,
    });

  return (
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<Buffer | Problem | undefined> => {
    const contentLength = Number(request.headers['content-length'] ?? 0);
    if (contentLength > limit) return Promise.resolve(tooLarge(contentLength));
    const refusal = hold?.(response, contentLength);
    if (refusal !== undefined) return Promise.resolve(refusal);
    const { headers, httpVersion } = request;
    // HTTP/1.0 has no `100 Continue`: such a client would take it for the final response.
    if (headers.expect !== undefined && httpVersion !== '1.0') response.writeContinue();
    return new Promise((resolve) => {
      let body = emptyBody;
      let length = 0;
      let isSettled = false;
      const onData = (chunk: Buffer): void => {
        if (isSettled || request.aborted) return;
        if (length === 0 && chunk.length === contentLength) {
          // Most bodies arrive whole.
          isSettled = true;
          resolve(chunk);
          return;
        }
        const needed = length + chunk.length;
        const refusal =
          needed > limit
            ? tooLarge(needed)
            : needed > contentLength
              ? hold?.(response, needed)
              : undefined;
        if (refusal !== undefined) {
          settle(refusal);
          return;
        }
        if (needed > body.length) body = growBuffer(body, length, needed, contentLength);
        body.set(chunk, length);
        length = needed;
        unfinished.set(settle, length);
      };
      const settle = (result: Buffer | Problem | undefined): void => {
        if (isSettled) return;
        isSettled = true;
        unfinished.delete(settle);
        // The listeners stay until the request closes, which its client can put off.
        body = emptyBody;
        resolve(result);
      };
      // What follows a rejected part is read and discarded.
      request.on('data', onData);
      // With HTTP/2, a request that was cancelled ends, too.
      request.on('end', () => settle(request.aborted ? undefined : body.subarray(0, length)));
      request.on('close', () => settle(undefined));
    });
  };
}

/** Returns a larger buffer that starts with the first `length` bytes of `body`. */
function growBuffer(body: Buffer, length: number, needed: number, contentLength: number): Buffer {
  const size = length === 0 ? firstChunkFactor * needed : Math.max(needed, 2 * body.length);
  const larger = Buffer.allocUnsafeSlow(
    contentLength >= needed ? Math.min(size, contentLength) : size,
  );
  body.copy(larger, 0, 0, length);
  return larger;
}

/** With the option `info`, which the types of Node do not reflect. */
type Inflated = { readonly buffer: Buffer; readonly engine: Gunzip };

const noRoomProblem = problem('pool-full', 'The compressed bodies have reached their limit.');

/**
 * Inflates request bodies in gzip. A few kilobytes can stand for gigabytes, so inflating stops at the limit of a plain
 * body, and the result counts towards a limit of memory until its request is answered.
 */
function createInflater({ bodyBytesMax, inflationsMax, inflatedBytesMax }: Limits) {
  /** One body at a time, because zlib uses the threads that also read and write the disk. */
  const inTurn = pLimit(1);
  /** Of all bodies that wait, and of all that are inflated and not answered yet. */
  let totalBytes = 0;
  const isFull = (ownBytes: number): boolean => totalBytes - ownBytes >= inflatedBytesMax;

  /** Calls `handle` with the inflated body, unless the body is rejected, or its client has left before its turn. */
  return async (
    compressed: Uint8Array,
    response: ServerResponse,
    handle: (body: Uint8Array) => Promise<unknown>,
  ) => {
    if (inTurn.pendingCount >= inflationsMax || isFull(0)) return noRoomProblem;
    let heldBytes = 0;
    const hold = (bytes: number): void => {
      totalBytes += bytes - heldBytes;
      heldBytes = bytes;
    };
    hold(compressed.length);
    try {
      const body = await inTurn(async () => {
        const inflated =
          isFull(heldBytes) || response.destroyed
            ? noRoomProblem
            : await inflate(compressed, bodyBytesMax);
        if (!isProblem(inflated)) hold(heldBytes + inflated.length);
        return inflated;
      });
      return isProblem(body) ? body : await handle(body);
    } finally {
      hold(0);
    }
  };
}

async function inflate(compressed: Uint8Array, limit: number): Promise<Uint8Array | Problem> {
  const options = { info: true, maxOutputLength: limit, chunkSize: 64 << 10 };
  try {
    const { buffer, engine } = (await promisify(gunzip)(compressed, options)) as never as Inflated;
    // zlib would silently drop such bytes.
    if (engine.bytesWritten < compressed.length) return notGzip('other bytes follow its end');
    return buffer;
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code !== 'ERR_BUFFER_TOO_LARGE') return notGzip(message);
    return problem('too-large', `The inflated body has more than ${limit} bytes.`, { limit });
  }
}

const notGzip = (cause: string): Problem =>
  problem(
    'malformed-body',
    `The body is not valid gzip: ${cause}. curl sends a file unchanged only with \`--data-binary\`.`,
  );
