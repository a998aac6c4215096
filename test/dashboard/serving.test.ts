/** Tests what the server sends for the dashboard and the reference page, without a browser. */

import { join } from 'node:path';
import { brotliDecompressSync, gunzipSync, gzipSync } from 'node:zlib';
import t from 'tap';
import { problems } from '../../api/http/errors.ts';
import { selectEncoding } from '../../api/http/media-types.ts';
import { getAssets, readAssets } from '../../api/pages/assets.ts';
import { writeDashboard } from '../../api/pages/html.ts';
import type { OpenApiDocument } from '../../api/pages/reference/document.ts';
import { writeReference } from '../../api/pages/reference/page.ts';
import { schemas } from '../../api/rest/schemas.ts';
import { startGuardedApi } from '../api/guarded-api.ts';
import { createTestApi } from '../support/test-api.ts';

const accept = 'text/html,application/xhtml+xml,*/*;q=0.8';
const assets = getAssets();
if (assets === undefined) throw new Error('the dashboard is not built: run `npm run build`');
const assetUrls = [...assets.files.keys()].map((name) => `/assets/${name}`);

t.test('dashboard: / is a page for browsers, and JSON for all others', async (t) => {
  const { app } = createTestApi(t);
  for (const headers of [{}, { accept: '*/*' }, { accept: 'application/json, text/html' }]) {
    t.equal((await app.inject({ url: '/', headers })).json().links.docs, '/docs');
  }
  const page = await app.inject({ url: '/', headers: { accept } });
  t.match(page.headers, {
    'content-type': 'text/html',
    'cache-control': 'no-cache',
    vary: 'accept',
  });
  t.notMatch(page.body, /(href|src)="(\/|https?:)/, 'all URLs are relative');
});

t.test('dashboard: pages forbid foreign resources, inline code and frames', async (t) => {
  const { app } = createTestApi(t);
  for (const url of ['/', '/docs', '/problems/schema']) {
    const { headers } = await app.inject({ url, headers: { accept } });
    t.match(headers['content-security-policy'], /^default-src 'none';.*frame-ancestors 'none'/);
    t.notMatch(headers['content-security-policy'], /unsafe|\*/);
    t.equal(headers['x-content-type-options'], 'nosniff');
  }
});

t.test('dashboard: pages and assets need no role', async (t) => {
  const { app } = await startGuardedApi(t);
  for (const url of ['/', '/docs', ...assetUrls]) {
    t.equal((await app.inject({ url, headers: { accept } })).statusCode, 200, url);
  }
});

t.test('dashboard: all pages, scripts and styles together are below 150 kB', async (t) => {
  const { app } = createTestApi(t);
  let bytes = 0;
  for (const url of ['/', '/docs', ...assetUrls]) {
    const headers = { accept, 'accept-encoding': 'gzip' };
    bytes += (await app.inject({ url, headers })).rawPayload.length;
  }
  t.ok(bytes < 150_000, `${bytes} bytes`);
  const first = [assets.script, ...assets.chunks].map((name) => assets.files.get(name)!.identity);
  t.ok(gzipSync(Buffer.concat(first)).length < 30_000, 'the overview loads no ledger code');
});

t.test('assets: are sent in the best encoding, and may be cached for ever', async (t) => {
  const { app } = createTestApi(t);
  const url = `/assets/${assets.script}`;
  const get = (encoding: string) => app.inject({ url, headers: { 'accept-encoding': encoding } });
  const [plain, gzip, br] = await Promise.all([get(''), get('gzip, deflate'), get('gzip, br')]);
  t.equal(plain.headers['content-encoding'], undefined);
  t.ok(gunzipSync(gzip.rawPayload).equals(plain.rawPayload));
  t.ok(brotliDecompressSync(br.rawPayload).equals(plain.rawPayload));
  t.match(br.headers, {
    'content-encoding': 'br',
    'cache-control': 'immutable',
    vary: 'accept-encoding',
  });
  t.equal(new Set([plain, gzip, br].map(({ headers }) => headers.etag)).size, 3);
  const choices = ['br;q=0, GZIP; q=0.5', '*', '*;q=0', 'br;q=x', 'zstd'].map((text) =>
    selectEncoding(text),
  );
  t.strictSame(choices, ['gzip', 'br', 'identity', 'identity', 'identity']);
});

t.test('assets: no other file is served', async (t) => {
  const { app } = createTestApi(t);
  for (const name of ['manifest.json', '..%2Fassets.js', `${assets.script}.br`, '__proto__']) {
    t.equal((await app.inject(`/assets/${name}`)).json().code, 'not-found', name);
  }
});

t.test('dashboard: without assets, the page says how to build them', async (t) => {
  t.match(writeDashboard(readAssets(join(import.meta.dirname, 'missing'))), 'npm run build');
});

t.test('reference: has every route, schema and problem, and no broken link', async (t) => {
  const { app } = createTestApi(t);
  const { body } = await app.inject('/docs');
  const { paths }: OpenApiDocument = (await app.inject('/openapi.json')).json();
  const operations = Object.values(paths)
    .flatMap(Object.values)
    .filter(({ operationId }) => !operationId.endsWith('InChannel'));
  const ids = [...body.matchAll(/ id="([^"]+)"/g)].map(([, id]) => id);
  const expected = [
    ...Object.keys(paths).map((path) => `<code>${path}</code>`),
    ...Object.keys(schemas).map((name) => `id="schema-${name}"`),
    ...Object.keys(problems).map((code) => `id="problem-${code}"`),
  ];
  t.strictSame(
    expected.filter((text) => !body.includes(text)),
    [],
  );
  t.equal(body.match(/<code>curl /g)?.length, operations.length);
  t.equal(new Set(ids).size, ids.length, 'ids are unique');
  const targets = [...body.matchAll(/href="#([^"]+)"/g)].map(([, id]) => id);
  t.strictSame(
    targets.filter((id) => !ids.includes(id)),
    [],
  );
});

t.test('reference: a new route appears, and its texts stay text', async (t) => {
  const document: OpenApiDocument = {
    info: { title: 'Verbatim', version: '"><b>', description: '' },
    paths: {
      '/v1/new/{thing}': {
        delete: { summary: '<script>', responses: { 200: { description: 'a & b' } } },
      },
    },
    components: { schemas: {} },
  };
  const page = writeReference(undefined, document, {});
  t.match(page, '-X DELETE');
  t.match(page, '$THING');
  t.notMatch(page, /<script>|<b>|a & b/);
});
