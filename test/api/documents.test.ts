/** Checks that `docs/api.md`, `/openapi.json` and the responses match the code. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { problems } from '../../api/http/errors.ts';
import type { OpenApiDocument } from '../../api/pages/reference/document.ts';
import { schemas } from '../../api/rest/schemas.ts';
import { makeEvidence } from '../../ledger/verify/evidence.ts';
import { transactionIdOf, Writer } from '../support/fake-port.ts';
import { isValid } from '../support/json-schema.ts';
import { findSchemaViolations } from '../support/openapi-check.ts';
import { root, sources } from '../support/sources.ts';
import { createTestApi, startTestApi } from '../support/test-api.ts';

const writer = new Writer();

t.test('docs/api.md: names only routes and problems that exist', async (t) => {
  const manual = readFileSync(join(root, 'docs/api.md'), 'utf8');
  const { app } = createTestApi(t);
  await app.ready();
  const paths = manual.match(/\/v1\/[a-z][\w/<>:-]*(?![\w/<>:…-])/g) ?? [];
  t.ok(paths.length > 10);
  const isRoute = (url: string) =>
    ['GET', 'DELETE'].some((method) => app.findRoute({ method, url }));
  t.strictSame(
    paths.filter((path) => !isRoute(path)),
    [],
  );
  for (const [, status, code = ''] of manual.matchAll(/\b([45]\d\d) `([a-z-]+)`/g))
    t.equal(problems[code as keyof typeof problems]?.status, Number(status), code);
});

t.test('problems: every code is used', async (t) => {
  const text = sources(['api', 'cli'])
    .map(({ text }) => text.replace(/^const entries = .*?^\} as const/ms, ''))
    .join();
  const unusedCodes = Object.keys(problems).filter((code) => !text.includes(`'${code}'`));
  t.strictSame(unusedCodes, []);
});

t.test('problems: each code has a page, as plain text and as HTML', async (t) => {
  const { app } = createTestApi(t);
  for (const [code, { remedy }] of Object.entries(problems)) {
    const text = await app.inject(`/problems/${code}`);
    t.match(text.headers['content-type'], 'text/plain');
    t.ok(text.body.includes(remedy), code);
  }
  const accept = 'text/html,application/xhtml+xml,*/*;q=0.8';
  const page = await app.inject({ url: '/problems/schema', headers: { accept } });
  t.match(page.headers['content-type'], 'text/html');
  t.match(page.body, /^<!doctype html>/);
});

t.test('OpenAPI: responses match their schemas', async (t) => {
  const { app, url, port } = await startTestApi(t);
  const envelope = writer.envelope('hello');
  port.main.extend(envelope);
  const statement = { signed: Uint8Array.of(1), signature: Uint8Array.of(2) };
  port.main.evidence = async () => [makeEvidence(3, 'block', [statement, statement], 0)];
  Object.assign(port, { participation: { challenge: async () => '00' } });
  t.strictSame(await findSchemaViolations(url, transactionIdOf(envelope)), []);
  const problem = (await app.inject('/v1/blocks/9')).json();
  t.notOk(isValid(schemas, schemas.Block, problem), 'the validator rejects another type');
});

t.test('OpenAPI: each operation has an ID of its own, and each object its members', async (t) => {
  const document: OpenApiDocument = (await createTestApi(t).app.inject('/openapi.json')).json();
  const operations = Object.values(document.paths).flatMap((methods) => Object.values(methods));
  const ids = operations.map(({ operationId }) => operationId ?? '');
  t.strictSame(
    ids.filter((id, index) => !/^[a-z][A-Za-z]+$/.test(id) || ids.indexOf(id) < index),
    [],
  );
  const bareObjects: object[] = [];
  JSON.stringify(document, (_, value) => {
    const hasMembers = value?.properties || typeof value?.additionalProperties === 'object';
    if (value?.type === 'object' && !hasMembers) bareObjects.push(value);
    return value;
  });
  t.strictSame(bareObjects, []);
  t.notOk(document.paths['/v1/blocks/stream']?.['get']?.responses['204']?.content);
});

t.test('OpenAPI: responses to submissions match their schemas', async (t) => {
  const { app } = createTestApi(t);
  const { responses } = (await app.inject('/openapi.json')).json().paths['/v1/transactions'].post;
  const good = { envelope: Buffer.from(writer.envelope('hello')).toString('base64') };
  for (const payload of [good, [good, { envelope: 'AA==' }]]) {
    for (const wait of ['admitted', 'certified']) {
      const url = `/v1/transactions?wait=${wait}`;
      const response = await app.inject({ method: 'POST', url, payload });
      const { schema } = responses[response.statusCode].content['application/json'];
      t.ok(isValid(schemas, schema, response.json()), response.body);
    }
  }
});

t.test('OpenAPI: the response of an orderer that is not ready matches its schema', async (t) => {
  const { app, port } = createTestApi(t);
  port.failingChecks = [{ name: 'disk', pass: false, observed: '1 GiB' }];
  const { responses } = (await app.inject('/openapi.json')).json().paths['/readyz'].get;
  const response = await app.inject('/readyz');
  const { schema } = responses[response.statusCode].content['application/json'];
  t.ok(isValid(schemas, schema, response.json()), response.body);
});
