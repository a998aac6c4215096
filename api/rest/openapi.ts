/** Generates the OpenAPI 3.1 document from the table of routes. */
import { parametersOf, pathsOf, type Route } from './route.ts';
import { requestHeaders, responseHeaders } from './schemas/headers.ts';
import { digest, text } from './schemas/values.ts';
import { type Schema, schemaRef, schemas } from './schemas.ts';

type Content = { readonly [mediaType: string]: { readonly schema: Schema } };

const contentOf = (schemas: Readonly<Record<string, Schema>>): Content =>
  Object.fromEntries(Object.entries(schemas).map(([type, schema]) => [type, { schema }]));

const pathParameters: Readonly<Record<string, object>> = {
  channel: { description: 'The name of the channel', schema: text },
  block: { description: 'A block number, a block hash, `latest` or `oldest`', schema: text },
  id: { description: 'The id of the transaction', schema: digest },
};

/** The schema of the document itself. Its parts are those that the standard defines. */
export const openApiSchema: Schema = {
  description: 'An OpenAPI 3.1 document.',
  type: 'object',
  properties: { openapi: text },
  required: ['openapi', 'info', 'paths', 'components'],
};

const securitySchemes = {
  token: {
    type: 'http',
    scheme: 'bearer',
    description: 'A token from `verbatim network clients add`, where `api.access` is `clients`',
  },
  certificate: {
    type: 'mutualTLS',
    description: 'A client certificate with a common name that `clients.json` lists',
  },
};

/** The empty requirement stands for orderers without access control, and for signed envelopes. */
function securityOf(route: Route): object[] {
  if (route.scope === 'orderer') return [];
  const roles = [route.isForOperators ? 'operator' : route.method === 'GET' ? 'reader' : 'writer'];
  return [{ token: roles }, { certificate: roles }, {}];
}

export function createOpenApi(routes: readonly Route[], version: string, prefix: string): object {
  const paths: Record<string, Record<string, object>> = {};
  for (const route of routes) {
    for (const path of pathsOf(route)) {
      paths[path] = { ...paths[path], [route.method.toLowerCase()]: createOperation(route, path) };
    }
  }
  return {
    openapi: '3.1.0',
    info: {
      title: 'Verbatim',
      version,
      description:
        'A Byzantine fault-tolerant ordering service: submit transactions, read certified blocks.',
    },
    ...(prefix && { servers: [{ url: prefix }] }),
    paths,
    components: { schemas, securitySchemes },
  };
}

function createOperation(route: Route, path: string): object {
  const inPath = [...path.matchAll(/\{(\w+)\}/g)].map(([, name = '']) => ({
    name,
    in: 'path',
    required: true,
    ...(pathParameters[name] ?? { schema: text }),
  }));
  const inQuery = Object.entries(parametersOf(route)).map(([name, { description, schema }]) => ({
    name,
    in: 'query',
    description,
    schema,
  }));
  const inHeaders = (route.requestHeaders ?? []).map((name) => ({
    name,
    in: 'header',
    ...requestHeaders[name],
  }));
  const consumes = route.scope === 'channel' ? route.consumes : undefined;
  return {
    operationId: `${route.operationId}${path.includes('{channel}') ? 'InChannel' : ''}`,
    summary: route.summary,
    security: securityOf(route),
    parameters: [...inPath, ...inQuery, ...inHeaders],
    ...(consumes && { requestBody: { required: true, content: contentOf(consumes) } }),
    responses: createResponses(route),
  };
}

const headersOf = (names: readonly (keyof typeof responseHeaders)[]): object =>
  Object.fromEntries(names.map((name) => [name, responseHeaders[name]]));

function createResponses(route: Route): object {
  const { scope, produces, statusDescriptions, responseHeaders: names = [] } = route;
  const headers = headersOf(scope === 'channel' ? ['Verbatim-Height', ...names] : names);
  const responses = Object.entries({ 200: 'Success', ...statusDescriptions }).map(
    ([status, description]) => [
      status,
      { description, headers, ...(status !== '204' && { content: contentOf(produces) }) },
    ],
  );
  return {
    ...Object.fromEntries(responses),
    default: {
      description: 'A problem document; `code` identifies the problem',
      headers: headersOf(['Retry-After']),
      content: { 'application/problem+json': { schema: schemaRef('Problem') } },
    },
  };
}
