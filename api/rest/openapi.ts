/** Generates the OpenAPI 3.1 document from the table of routes. */
import { parametersOf, pathsOf, type Route } from './route.ts';
import { type Schema, schemaRef, schemas } from './schemas.ts';

type Content = { readonly [mediaType: string]: { readonly schema: Schema } };

const contentOf = (schemas: Readonly<Record<string, Schema>>): Content =>
  Object.fromEntries(Object.entries(schemas).map(([type, schema]) => [type, { schema }]));

const idempotencyKey = {
  name: 'Idempotency-Key',
  in: 'header',
  description: 'Makes it safe to repeat data that the orderer signs',
  schema: { type: 'string', minLength: 1, maxLength: 256 },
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
function securityOf({ scope, method }: Route): object[] {
  const roles = [method === 'GET' ? 'reader' : 'writer'];
  return scope === 'orderer' ? [] : [{ token: roles }, { certificate: roles }, {}];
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
  const pathParameters = [...path.matchAll(/\{(\w+)\}/g)].map(([, name]) => ({
    name,
    in: 'path',
    required: true,
    schema: { type: 'string' },
  }));
  const queryParameters = Object.entries(parametersOf(route)).map(
    ([name, { description, schema }]) => ({
      name,
      in: 'query',
      description,
      schema,
    }),
  );
  const consumes = route.scope === 'channel' ? route.consumes : undefined;
  const content = contentOf(route.produces);
  const responses = Object.entries({ 200: 'Success', ...route.statusDescriptions }).map(
    ([status, description]) => [status, { description, content }],
  );
  return {
    operationId: `${route.operationId}${path.includes('{channel}') ? 'InChannel' : ''}`,
    summary: route.summary,
    security: securityOf(route),
    parameters: [...pathParameters, ...queryParameters, ...(consumes ? [idempotencyKey] : [])],
    ...(consumes && { requestBody: { required: true, content: contentOf(consumes) } }),
    responses: {
      ...Object.fromEntries(responses),
      default: {
        description: 'A problem document; `code` identifies the problem',
        content: { 'application/problem+json': { schema: schemaRef('Problem') } },
      },
    },
  };
}
