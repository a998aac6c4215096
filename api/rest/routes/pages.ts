/** Routes for browsers: the reference page, and the scripts and styles of all pages. */
import { createHash } from 'node:crypto';
import { brotliCompressSync, constants, gzipSync } from 'node:zlib';
import { type Assets, type Encoded, getAssets, selectEncoding } from '../../dashboard/assets.ts';
import { securityHeaders } from '../../dashboard/html.ts';
import type { OpenApiDocument } from '../../dashboard/reference/document.ts';
import { writeReference } from '../../dashboard/reference/page.ts';
import { problem, problems } from '../../http/errors.ts';
import { htmlType } from '../../http/media-types.ts';
import {
  type HttpResponse,
  httpResponse,
  immutable,
  noCache,
  type OrdererRequest,
  type OrdererRoute,
} from '../route.ts';
import { plainText } from '../schemas/values.ts';

const pageType = `${htmlType}; charset=utf-8`;

/** A small page, which is written for each request. */
export function pageResponse(write: (assets: Assets | undefined) => string): HttpResponse {
  const assets = getAssets();
  return httpResponse(pageType, write(assets), { ...noCache, ...securityHeaders(assets) });
}

/** `tag` names the content. Each encoding of it has an ETag of its own. */
function encodedResponse(
  { headers }: OrdererRequest,
  content: Encoded,
  tag: string,
  moreHeaders: HttpResponse['headers'],
): HttpResponse {
  const encoding = selectEncoding(`${headers['accept-encoding'] ?? ''}`);
  return httpResponse(content.type, content[encoding], {
    ...moreHeaders,
    ...(encoding !== 'identity' && { 'content-encoding': encoding }),
    etag: `"${tag}.${encoding}"`,
    // This replaces the dispatcher's header, which may name `origin`.
    vary: 'accept-encoding, origin',
  });
}

export const assetRoute: OrdererRoute = {
  scope: 'orderer',
  method: 'GET',
  path: '/assets/{name}',
  operationId: 'getAsset',
  summary: 'Scripts and styles of the dashboard',
  produces: { 'text/javascript': plainText, 'text/css': plainText },
  handler(request) {
    const name = request.path['name'] ?? '';
    const file = getAssets()?.files.get(name);
    if (file === undefined) return problem('not-found', `The dashboard has no file "${name}".`);
    return encodedResponse(request, file, name, {
      ...immutable,
      'x-content-type-options': 'nosniff',
    });
  },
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

/** `getDocument` returns the OpenAPI document, which describes this route, too. */
export const createReferenceRoute = (getDocument: (version: string) => object): OrdererRoute => ({
  scope: 'orderer',
  method: 'GET',
  path: '/docs',
  operationId: 'getReference',
  summary: 'Reference of this interface, for browsers',
  produces: { [htmlType]: plainText },
  handler(request) {
    const { version } = request.port;
    const assets = getAssets();
    if (reference?.version !== version || reference.assets !== assets)
      reference = makeReference(version, assets, getDocument(version));
    const headers = { ...noCache, ...securityHeaders(assets) };
    return encodedResponse(request, reference.content, reference.tag, headers);
  },
});
