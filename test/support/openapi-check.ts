/** Compares the responses of a running orderer with its OpenAPI document. */
import type { OpenApiDocument } from '../../api/pages/reference/document.ts';
import { isValid } from './json-schema.ts';

/** Requests that reach the optional members, the other forms, and the extensions of problems. */
const variants: Readonly<Record<string, readonly string[]>> = {
  '/v1/transactions': ['?decode=text', '?unknown=1'],
  '/v1/transactions/{id}': ['?decode=base64', '?decode=json'],
  '/v1/transactions/by-key': ['?key=unknown'],
  '/v1/blocks': ['?transactions=full', '?transactions=none', '?from=999999'],
};

/** The schema of the events of each stream. */
export const eventSchemas: Readonly<Record<string, string>> = {
  block: 'Block',
  header: 'HeaderEvent',
  transaction: 'ListedTransaction',
  resume: 'ResumeEvent',
};

/**
 * Requests every GET operation that has JSON or events, and returns the responses that do not match.
 * `id`: a transaction in block 1.
 */
export async function findSchemaViolations(url: string, id: string): Promise<string[]> {
  const document = (await (await fetch(`${url}/openapi.json`)).json()) as OpenApiDocument;
  const { schemas } = document.components;
  const values: Record<string, string> = { block: '1', id, channel: 'main' };
  const violations: string[] = [];
  let count = 0;
  const check = (name: string, schema: object | undefined, json: string): void => {
    count++;
    if (!schema || !isValid(schemas, { ...schema }, JSON.parse(json)))
      violations.push(`${name}: ${json}`);
  };
  for (const [path, { get }] of Object.entries(document.paths)) {
    const types = Object.keys(get?.responses['200']?.content ?? {});
    const filled = url + path.replaceAll(/\{(\w+)\}/g, (_, name) => values[name] ?? '');
    if (types.includes('text/event-stream')) {
      const text = await (await fetch(`${filled}?from=0&until=1`)).text();
      const events = [...text.matchAll(/^event: (?!end)(\w+)\ndata: (.*)$/gm)];
      if (events.length === 0) violations.push(`${path}: no events`);
      for (const [, name, json] of events) check(path, schemas[eventSchemas[name!]!], json!);
    }
    if (get === undefined || !types.includes('application/json')) continue;
    const needsQuery = path.endsWith('/by-key');
    for (const query of [...(needsQuery ? [] : ['']), ...(variants[path] ?? [])]) {
      const response = await fetch(filled + query);
      const { content = {} } =
        get.responses[query ? response.status : 200] ?? get.responses['default']!;
      const [type = ''] = response.headers.get('content-type')!.split(';');
      check(path + query, content[type]?.schema, await response.text());
    }
  }
  return count > 30 ? violations : [`only ${count} responses were checked`];
}
