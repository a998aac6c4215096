/** Routes for the OpenAPI document, the reference page that is made from it, and the scripts and styles of all pages. */
import { createHash } from 'node:crypto';
import { brotliCompressSync, constants, gzipSync } from 'node:zlib';
import type { FastifyRequest } from 'fastify';
import { text } from '../../formats/json-schema.ts';
import { problem, problems } from '../../http/errors.ts';
import { htmlType, jsonType } from '../../http/media-types.ts';
import {
  type HttpResponse,
  httpResponse,
  immutable,
  jsonResponse,
  noCache,
  type ResponseHeaders,
} from '../../http/responses.ts';
import { type Assets, type Encoded, getAssets, selectEncoding } from '../../pages/assets.ts';
import { securityHeaders } from '../../pages/html.ts';
import type { OpenApiDocument } from '../../pages/reference/document.ts';
import { writeReference } from '../../pages/reference/page.ts';
import type { App } from '../context.ts';
import { responses } from '../schemas/operations.ts';
import { named } from '../schemas/parameters.ts';

const pageType = `${htmlType}; charset=utf-8`;

/** A small page, which is written for each request. */
export function pageResponse(write: (assets: Assets | undefined) => string): HttpResponse {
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
  app.get('/assets/:name', {
    schema: {
      operationId: 'getAsset',
      summary: 'Scripts and styles of the dashboard',
      params: named({ name: text }),
      response: responses({ 'text/javascript': text, 'text/css': text }),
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

  app.get('/docs', {
    schema: {
      operationId: 'getReference',
      summary: 'Reference of this interface, for browsers',
      response: responses({ [htmlType]: text }),
    },
    config: { role: 'none' },
    async handler(request) {
      const document = await app.readOpenApi('');
      const { version } = app.api.port;
      const assets = getAssets();
      if (reference?.version !== version || reference.assets !== assets)
        reference = makeReference(version, assets, document);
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

type Reference = {
  readonly version: string;
  readonly assets: Assets | undefined;
  readonly content: Encoded;
  readonly tag: string;
};

/** Made at the first request, and kept: it needs no role, and takes milliseconds of the only thread. */
let reference: Reference | undefined;

function makeReference(version: string, assets: Assets | undefined, document: object): Reference {
  const identity = Buffer.from(writeReference(assets, document as OpenApiDocument, problems));
  const br = brotliCompressSync(identity, { params: { [constants.BROTLI_PARAM_QUALITY]: 5 } });
  const content = { type: pageType, identity, br, gzip: gzipSync(identity) };
  const tag = createHash('sha256').update(identity).digest('hex').slice(0, 32);
  return { version, assets, content, tag };
}
