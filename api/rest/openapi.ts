/** Lets `@fastify/swagger` make the OpenAPI 3.1 document from the schemas of the routes. */

import type { SwaggerTransform } from '@fastify/swagger';
import { fastify, type RouteOptions } from 'fastify';
import type { Schema } from '../formats/json-schema.ts';
import type { App } from './context.ts';
import { channelParams, named, responseHeaders } from './route-schemas.ts';
import { schemas } from './schemas.ts';
import { schemaController } from './validation.ts';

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

/** Call before the routes are registered. */
export function addOpenApi(app: App): void {
  const routes: RouteOptions[] = [];
  let paths: Promise<object | undefined> | undefined;
  app.addHook('onRoute', (route) => void routes.push(route as RouteOptions));
  app.decorate('readOpenApi', async (prefix: string) => {
    paths ??= describePaths(routes);
    return {
      openapi: '3.1.0',
      info: {
        title: 'Verbatim',
        version: app.api.port.version,
        description:
          'A Byzantine fault-tolerant ordering service: submit transactions, read certified blocks. `/v1/cluster` names the fault model of a channel: `byzantine`, `hybrid` or `crash`.',
      },
      ...(prefix && { servers: [{ url: prefix }] }),
      paths: await paths,
      components: { schemas, securitySchemes },
    };
  });
}

/**
 * Loads the plugin, and registers it on an instance of its own, at the first use of the document. So the
 * start of an orderer does not wait for it.
 */
async function describePaths(routes: readonly RouteOptions[]): Promise<object | undefined> {
  const { fastifySwagger } = await import('@fastify/swagger');
  const app = fastify({ schemaController });
  const components = { securitySchemes } as never;
  await app.register(fastifySwagger, { openapi: { openapi: '3.1.0', components }, transform });
  for (const { method, url, schema = {}, config = {}, handler } of routes) {
    // HEAD needs no description besides that of GET.
    app.route({ method: Array.isArray(method) ? 'GET' : method, url, schema, config, handler });
  }
  await app.ready();
  return app.swagger().paths;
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
