/**
 * Routes that lead into the interface: at `/` the links for programs and the dashboard for browsers, a page for each
 * problem code, the OpenAPI document and the reference page that is made from it, and the scripts and styles of all pages.
 */

import { brotliCompressSync, constants, gzipSync } from 'node:zlib';
import type { FastifyRequest } from 'fastify';
import { text } from '../../formats/json-schema.ts';
import { problem, problems } from '../../http/errors.ts';
import { htmlType, jsonType, selectEncoding, textType } from '../../http/media-types.ts';
import {
  type HttpResponse,
  httpResponse,
  immutable,
  jsonResponse,
  noCache,
  type ResponseHeaders,
  tagOf,
  textResponse,
} from '../../http/responses.ts';
import { type Assets, type Encoded, getAssets } from '../../pages/assets.ts';
import { securityHeaders, writeDashboard } from '../../pages/html.ts';
import type { OpenApiDocument } from '../../pages/reference/document.ts';
import { writeProblem, writeReference } from '../../pages/reference/page.ts';
import { checkJoined } from '../channel-urls.ts';
import type { App } from '../context.ts';
import { named, responses, returns } from '../route-schemas.ts';
import type { JsonOf } from '../schemas.ts';

const pageType = `${htmlType}; charset=utf-8`;

/** A small page, which is written for each request. */
function pageResponse(write: (assets: Assets | undefined) => string): HttpResponse {
  const assets = getAssets();
  return httpResponse(pageType, write(assets), { ...noCache, ...securityHeaders(assets) });
}

/** `tag` names the content. Each encoding of it has an ETag of its own. */
function encodedResponse(
  { headers }: Pick<FastifyRequest, 'headers'>,
  content: Encoded,
  tag: string,
  moreHeaders: ResponseHeaders,
): HttpResponse {
  const encoding = selectEncoding(`${headers['accept-encoding'] ?? ''}`);
  return httpResponse(content.type, content[encoding], {
    ...moreHeaders,
    ...(encoding !== 'identity' && { 'content-encoding': encoding }),
    etag: `"${tag}.${encoding}"`,
    // This replaces the header of the hooks, which may name `origin`.
    vary: 'accept-encoding, origin',
  });
}

export async function pageRoutes(app: App): Promise<void> {
  app.get('/', {
    schema: {
      operationId: 'getIndex',
      summary: 'Links to the main resources; for browsers, the dashboard',
      response: returns('Index', htmlType),
    },
    config: { role: 'none' },
    handler({ client, location: { name, prefix }, accept }) {
      const { port } = app.api;
      const isFabric = port.participation === undefined;
      if (accept === htmlType) return pageResponse((assets) => writeDashboard(assets, isFabric));
      const unknown = checkJoined(port, name, client);
      if (unknown !== undefined) return unknown;
      const links = {
        transactions: `${prefix}/v1/transactions`,
        blocks: `${prefix}/v1/blocks`,
        latest: `${prefix}/v1/blocks/latest`,
        stream: `${prefix}/v1/blocks/stream`,
        chain: `${prefix}/v1/chain`,
        cluster: `${prefix}/v1/cluster`,
        channels: `${prefix}/v1/channels`,
        ready: `${prefix}/readyz`,
        reference: `${prefix}/openapi.json`,
        docs: `${prefix}/docs`,
      };
      const body: JsonOf<'Index'> = {
        name: 'verbatim',
        version: port.version,
        channel: name ?? port.defaultChannel ?? '',
        links,
      };
      return jsonResponse(body, noCache);
    },
  });

  // The `type` of every problem document is a link to this route.
  app.get('/problems/:code', {
    schema: {
      operationId: 'getProblemType',
      summary: 'Meaning and remedy of a problem code',
      params: named({ code: text }),
      response: returns(textType, htmlType),
    },
    config: { role: 'none' },
    handler({ params: { code }, accept }) {
      const problemType = Object.entries(problems).find(([knownCode]) => knownCode === code)?.[1];
      if (problemType === undefined) return problem('not-found', `Unknown problem code "${code}".`);
      if (accept === htmlType)
        return pageResponse((assets) => writeProblem(assets, code, problemType));
      const { status, title, remedy } = problemType;
      return textResponse(`${status} ${code}\n\n${title}.\n${remedy}\n`, noCache);
    },
  });

  app.get('/assets/:name', {
    schema: {
      operationId: 'getAsset',
      summary: 'Scripts and styles of the dashboard',
      params: named({ name: text }),
      response: returns('text/javascript', 'text/css'),
    },
    config: { role: 'none' },
    handler(request) {
      const { name } = request.params;
      const file = getAssets()?.files.get(name);
      if (file === undefined) return problem('not-found', `The dashboard has no file "${name}".`);
      return encodedResponse(request, file, name, {
        ...immutable,
        'x-content-type-options': 'nosniff',
      });
    },
  });

  // The page is made at the first request, and kept: it needs no role, and takes milliseconds of the only thread.
  let reference: ReturnType<typeof makeReference> | undefined;
  app.get('/docs', {
    schema: {
      operationId: 'getReference',
      summary: 'Reference of this interface, for browsers',
      response: returns(htmlType),
    },
    config: { role: 'none' },
    async handler(request) {
      const document = await app.readOpenApi('');
      const assets = getAssets();
      if (reference === undefined || reference.assets !== assets)
        reference = makeReference(assets, document);
      const headers = { ...noCache, ...securityHeaders(assets) };
      return encodedResponse(request, reference.content, reference.tag, headers);
    },
  });

  app.get('/openapi.json', {
    schema: {
      operationId: 'getOpenApi',
      summary: 'OpenAPI 3.1 document of this interface',
      response: responses({ [jsonType]: openApiSchema }),
    },
    config: { role: 'none' },
    handler: async ({ location }) => jsonResponse(await app.readOpenApi(location.prefix), noCache),
  });
}

/** The schema of the document itself. Its parts are those that the standard defines. */
const openApiSchema = {
  description: 'An OpenAPI 3.1 document.',
  type: 'object',
  properties: { openapi: text },
  required: ['openapi', 'info', 'paths', 'components'],
};

function makeReference(assets: Assets | undefined, document: object) {
  const identity = Buffer.from(writeReference(assets, document as OpenApiDocument, problems));
  const br = brotliCompressSync(identity, { params: { [constants.BROTLI_PARAM_QUALITY]: 5 } });
  const content = { type: pageType, identity, br, gzip: gzipSync(identity) };
  return { assets, content, tag: tagOf(identity) };
}
