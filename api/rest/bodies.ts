/** Reads request bodies for fastify: as bytes, and within the limits of `body-reader.ts` and `body-inflater.ts`. */
import type { FastifyRequest } from 'fastify';
import { isProblem, type Problem } from '../http/errors.ts';
import {
  envelopesType,
  isGzipped,
  jsonlType,
  jsonType,
  ndjsonType,
  octetStreamType,
  textType,
} from '../http/media-types.ts';
import { BodyInflater } from './body-inflater.ts';
import { BodyReader } from './body-reader.ts';
import type { App } from './context.ts';
import { rejectIf } from './hooks.ts';
import { checkBodyType, checkPool } from './request-checks.ts';
import { bodyTypesOf } from './schemas/operations.ts';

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
      route.config?.role === 'writer'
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
