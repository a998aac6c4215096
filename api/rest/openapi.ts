/** Lets `@fastify/swagger` make the OpenAPI 3.1 document from the schemas of the routes. */

import type { SwaggerTransform } from '@fastify/swagger';
import { fastify, type RouteOptions } from 'fastify';
import type { Schema } from '../formats/json-schema.ts';
import type { App } from './context.ts';
import { channelParams, named, responseHeaders } from './route-schemas.ts';
import { schemas } from './schemas.ts';
import { schemaController } from './validation.ts';

/** What the document says about the server as a whole. */
type ServerKind = {
  readonly title: string;
  readonly description: string;
  readonly securitySchemes: Readonly<Record<string, object>>;
  /** True if the routes of a channel name its height. */
  readonly hasHeight: boolean;
};

const bearer = { type: 'http', scheme: 'bearer' };

const orderer: ServerKind = {
  title: 'Verbatim',
  description:
    'A Byzantine fault-tolerant ordering service: submit transactions, read certified blocks. `/v1/cluster` names the fault model of a channel: `byzantine`, `hybrid` or `crash`.',
  securitySchemes: {
    token: {
      ...bearer,
      description: 'A token from `verbatim network clients add`, where `api.access` is `clients`',
    },
    certificate: {
      type: 'mutualTLS',
      description: 'A client certificate with a common name that `clients.json` lists',
    },
  },
  hasHeight: true,
};

const sidecar: ServerKind = {
  title: 'Verbatim sidecar',
  description:
    'Signs and submits the data of one application to one channel, and answers with what it has verified.',
  securitySchemes: { token: { ...bearer, description: 'The content of its `--token-file`' } },
  hasHeight: false,
};

/** Call before the routes are registered. */
export function addOpenApi(app: App): void {
  const kind = app.api.replaceHandler === undefined ? orderer : sidecar;
  const { title, description, securitySchemes } = kind;
  const routes: RouteOptions[] = [];
  let paths: Promise<object | undefined> | undefined;
  app.addHook('onRoute', (route) => void routes.push(route as RouteOptions));
  app.decorate('readOpenApi', async (prefix: string) => {
    paths ??= describePaths(routes, kind);
    return {
      openapi: '3.1.0',
      info: { title, version: app.api.port.version, description },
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
async function describePaths(
  routes: readonly RouteOptions[],
  kind: ServerKind,
): Promise<object | undefined> {
  const { fastifySwagger } = await import('@fastify/swagger');
  const app = fastify({ schemaController });
  const components = { securitySchemes: kind.securitySchemes } as never;
  const transform: SwaggerTransform = (route) => describeRoute(route, kind);
  await app.register(fastifySwagger, { openapi: { openapi: '3.1.0', components }, transform });
  for (const { method, url, schema = {}, config = {}, handler } of routes) {
    // HEAD needs no description besides that of GET.
    app.route({ method: Array.isArray(method) ? 'GET' : method, url, schema, config, handler });
  }
  await app.ready();
  return app.swagger().paths;
}

/** Adds what the hooks do for a route: the role, and the name and the height of the channel. */
function describeRoute(
  { schema, url, route: { config = {} } }: Parameters<SwaggerTransform>[0],
  { securitySchemes, hasHeight }: ServerKind,
): ReturnType<SwaggerTransform> {
  const { role = 'reader', isOfChannel } = config;
  // The empty requirement stands for orderers without access control, and for signed envelopes.
  const schemes = Object.keys(securitySchemes).map((name) => ({ [name]: [role] }));
  const security = role === 'none' ? [] : [...schemes, {}];
  if (!isOfChannel) return { url, schema: { ...schema, security } };
  const height = hasHeight && { 'Verbatim-Height': responseHeaders['Verbatim-Height'] };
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
}
