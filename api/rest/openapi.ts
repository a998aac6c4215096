/** Lets `@fastify/swagger` make the OpenAPI 3.1 document from the schemas of the routes. */
import { fastifySwagger, type SwaggerTransform } from '@fastify/swagger';
import type { App } from './context.ts';
import { responseHeaders } from './schemas/operations.ts';
import { channelParams, named } from './schemas/parameters.ts';
import type { Schema } from './schemas/values.ts';
import { schemas } from './schemas.ts';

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

/** Call before the routes are registered. The document is made at its first use. */
export function addOpenApi(app: App): void {
  const components = { securitySchemes } as never;
  app.register(fastifySwagger, { openapi: { openapi: '3.1.0', components }, transform });
}

/** `prefix`: the path before all paths of the document. */
export function readOpenApi(app: App, prefix: string): object {
  // HEAD needs no description besides that of GET.
  const paths = Object.entries(app.swagger().paths ?? {}).map(([path, { head: _, ...others }]) => [
    path,
    others,
  ]);
  return {
    openapi: '3.1.0',
    info: {
      title: 'Verbatim',
      version: app.api.port.version,
      description:
        'A Byzantine fault-tolerant ordering service: submit transactions, read certified blocks.',
    },
    ...(prefix && { servers: [{ url: prefix }] }),
    paths: Object.fromEntries(paths),
    components: { schemas, securitySchemes },
  };
}

/** Adds what the hooks do for a route: the role, and the name and the height of the channel. */
const transform: SwaggerTransform = ({ schema, url, route: { config = {} } }) => {
  const { role = 'reader', isOfChannel } = config;
  // The empty requirement stands for orderers without access control, and for signed envelopes.
  const security = role === 'none' ? [] : [{ token: [role] }, { certificate: [role] }, {}];
  if (!isOfChannel) return { url, schema: { ...schema, security } };
  const height = { 'Verbatim-Height': responseHeaders['Verbatim-Height'] };
  const responses = Object.entries(schema.response as Record<string, Schema>).map(
    ([status, response]) => [
      status,
      status === 'default'
        ? response
        : { ...response, headers: { ...height, ...(response['headers'] as object) } },
    ],
  );
  const inChannel = url.includes(':channel') && {
    operationId: `${schema.operationId}InChannel`,
    params: named({
      ...channelParams.properties,
      ...(schema.params as { properties?: object } | undefined)?.properties,
    }),
  };
  return {
    url,
    schema: { ...schema, security, response: Object.fromEntries(responses), ...inChannel },
  };
};
