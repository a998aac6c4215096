/** Reads request bodies for fastify: as bytes, within the limits of `body-reader.ts`, and inflated if they are in gzip. */

import { promisify } from 'node:util';
import { type Gunzip, gunzip } from 'node:zlib';
import type { FastifyRequest } from 'fastify';
import pLimit from 'p-limit';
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
import { BodyReader } from './body-reader.ts';
import type { App } from './context.ts';
import { rejectIf } from './hooks.ts';
import { checkBodyType, checkPool } from './request-checks.ts';
import { bodyTypesOf } from './route-schemas.ts';

export function addBodyParser(app: App): void {
  const reader = new BodyReader(app.api.limits);
  const inflater = new BodyInflater(app.api.limits);
  const types = [jsonType, octetStreamType, envelopesType, textType, ndjsonType, jsonlType];
  app.addContentTypeParser(types, (request, _payload, done) => {
    // A problem takes the place of the body: after the error of a parser, fastify would close the
    // connection, and a client that is still sending would not see the response.
    void reader.read(request.raw, request.response).then((body) => body && done(null, body));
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
        ? inflater.withInflated(request.body as Uint8Array, (body) =>
            handle(Object.assign(request, { body })),
          )
        : handle(request);
  });
}

/** With the option `info`, which the types of Node do not reflect. */
type Inflated = { readonly buffer: Buffer; readonly engine: Gunzip };

const noRoomProblem = problem('pool-full', 'The compressed bodies have reached their limit.');

/**
 * Inflates request bodies in gzip. A few kilobytes can stand for gigabytes, so inflating stops at the limit of a plain
 * body, and the result counts towards a limit of memory until its request is answered.
 */
class BodyInflater {
  readonly #limits: Limits;
  /** One body at a time, because zlib uses the threads that also read and write the disk. */
  readonly #inTurn = pLimit(1);
  /** Of all bodies that wait, and of all that are inflated and not answered yet. */
  #heldBytes = 0;

  constructor(limits: Limits) {
    this.#limits = limits;
  }

  /** Calls `handle` with the inflated body, unless the body is rejected. */
  async withInflated<Result>(
    compressed: Uint8Array,
    handle: (body: Uint8Array) => Promise<Result>,
  ): Promise<Result | Problem> {
    const { inflationsMax, inflatedBytesMax } = this.#limits;
    const isFull = (ownBytes: number): boolean => this.#heldBytes - ownBytes >= inflatedBytesMax;
    if (this.#inTurn.pendingCount >= inflationsMax || isFull(0)) return noRoomProblem;
    let heldBytes = 0;
    const hold = (bytes: number): void => {
      this.#heldBytes += bytes - heldBytes;
      heldBytes = bytes;
    };
    hold(compressed.length);
    try {
      const body = await this.#inTurn(async () => {
        const inflated = isFull(heldBytes) ? noRoomProblem : await this.#inflate(compressed);
        if (!isProblem(inflated)) hold(heldBytes + inflated.length);
        return inflated;
      });
      return isProblem(body) ? body : await handle(body);
    } finally {
      hold(0);
    }
  }

  async #inflate(compressed: Uint8Array): Promise<Uint8Array | Problem> {
    const limit = this.#limits.bodyBytesMax;
    const options = { info: true, maxOutputLength: limit, chunkSize: 64 << 10 };
    try {
      const { buffer, engine } = (await promisify(gunzip)(
        compressed,
        options,
      )) as never as Inflated;
      // zlib would silently drop such bytes.
      if (engine.bytesWritten < compressed.length) return notGzip('other bytes follow its end');
      return buffer;
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      if (code !== 'ERR_BUFFER_TOO_LARGE') return notGzip(message);
      return problem('too-large', `The inflated body has more than ${limit} bytes.`, { limit });
    }
  }
}

const notGzip = (cause: string): Problem =>
  problem(
    'malformed-body',
    `The body is not valid gzip: ${cause}. curl sends a file unchanged only with \`--data-binary\`.`,
  );
