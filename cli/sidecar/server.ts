/**
 * Builds the sidecar. It is the server of an orderer without a ledger: paths, schemas, limits and the checks of tokens and
 * web sites are the same. Each route gets a handler that answers from the verifying client. A route without one is refused,
 * so a route that is added to the orderers is never passed on unverified.
 */
import { BlockList } from 'node:net';
import type {} from '@fastify/swagger';
import type { FastifyInstance, FastifyRequest, RouteOptions } from 'fastify';
import { AccessControl } from '../../api/access/access-control.ts';
import { ClientList, hashToken } from '../../api/access/client-list.ts';
import { isProblem, problem } from '../../api/http/errors.ts';
import { authorise } from '../../api/rest/request-checks.ts';
import { healthResponse } from '../../api/rest/routes/health.ts';
import { buildServer } from '../../api/rest/server.ts';
import { messageOf } from '../../base/attempt.ts';
import { gauge } from '../../base/metrics/metric.ts';
import { version } from '../../base/version.ts';
import type { Reader } from '../../client/ask/reader.ts';
import { type Client, readerOf } from '../../client/client.ts';
import { readLatestHeader } from '../../client/read/chain-ends.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import {
  MetricRegistry,
  metricsContentType,
} from '../../orderer/host/operations/metric-registry.ts';
import type { WriterSigner } from '../client/envelopes.ts';
import { type Handler, problemOf } from './handler.ts';
import * as readHandlers from './reads.ts';
import { sidecarSchemaOf } from './schemas.ts';
import { streamHandlers } from './streams.ts';
import { submitTransactions } from './submit.ts';

export type SidecarOptions = {
  /** It must have `trust`. */
  readonly client: Client;
  readonly channel: string;
  readonly sign: WriterSigner;
  /** Without one, every program that reaches the port may use it. */
  readonly token?: string | undefined;
  readonly hosts?: readonly string[];
};

/** These routes say nothing about the chain. */
const keptOperations = ['getLiveness', 'getProblemType', 'getOpenApi', 'getReference', 'getAsset'];
/** Half of the limit of an orderer, because the envelopes are longer than their data. */
const bodyBytesMax = 16 << 20;
const readinessTimeoutMs = 5_000;

export function buildSidecar({
  client,
  channel,
  sign,
  token,
  hosts = [],
}: SidecarOptions): FastifyInstance {
  const reader = readerOf(client);
  const handlers: Record<string, Handler<never>> = {
    submitTransactions,
    ...readHandlers,
    ...streamHandlers,
    getReadiness: readinessHandler(reader),
  };
  const replaceHandler = (route: RouteOptions): void => {
    const { operationId = '' } = route.schema!;
    if (keptOperations.includes(operationId)) return;
    const handle = handlers[operationId];
    route.schema = { ...sidecarSchemaOf(route.schema!), hide: handle === undefined };
    route.handler = async (request: FastifyRequest) => {
      if (handle === undefined)
        return problem('unverifiable', `No block proves the answer of ${route.url}.`);
      if ((request.location.name ?? channel) !== channel)
        return problem('no-such-channel', `This sidecar serves only the channel ${channel}.`);
      const closed = new AbortController();
      request.response.once('close', () => closed.abort());
      const context = { client, reader, sign, signal: closed.signal };
      return handle(request as never, context).catch((error) =>
        closed.signal.aborted ? undefined : problemOf(error),
      );
    };
  };
  const port = {
    version,
    defaultChannel: channel,
    channel: () => undefined,
    channels: () => [],
    checks: () => [],
  };
  const app = buildServer(port, {
    crypto: nodeCrypto,
    logger: { error: (fields, message) => console.error(JSON.stringify({ message, ...fields })) },
    limits: { bodyBytesMax },
    browsers: { hosts },
    access: accessFor(token),
    replaceHandler,
  });
  addMetrics(app, reader);
  return app;
}

function accessFor(token: string | undefined): AccessControl {
  if (token === undefined) return new AccessControl();
  const entry = { roles: ['writer'], tokenSha256: hashToken(token) } as const;
  const rule = {
    kind: 'clients',
    clients: new ClientList(new Map([['application', entry]])),
  } as const;
  const policy = { rule, requestsPerSecond: 0, trustedProxies: new BlockList() };
  return new AccessControl(() => policy);
}

/** It is ready if enough orderers confirm the newest block now. Probes need no token, so those that overlap share one check. */
function readinessHandler(reader: Reader): Handler {
  const check = () =>
    readLatestHeader(reader, {
      retryMs: () => 0,
      signal: AbortSignal.timeout(readinessTimeoutMs),
    }).then(
      ({ number }) => ({ status: 'pass', observed: `block ${number} is the newest` }) as const,
      (error) => ({ status: 'fail', observed: messageOf(error) }) as const,
    );
  let checking: ReturnType<typeof check> | undefined;
  return async ({ client }) => {
    checking ??= check().finally(() => (checking = undefined));
    return healthResponse({ orderers: await checking }, client.roles.has('reader'));
  };
}

function addMetrics(app: FastifyInstance, reader: Reader): void {
  const metrics = new MetricRegistry();
  const labels = ['operation', 'status'];
  const requests = metrics.histogram(
    'verbatim_sidecar_request_duration_seconds',
    'Time from a request to the end of its response.',
    labels,
  );
  metrics.add(() => [
    gauge(
      'verbatim_sidecar_height',
      'The most blocks that it has verified.',
      reader.trustedChain.seenHeight,
    ),
    gauge('verbatim_sidecar_streams', 'Open streams.', app.api.streams.size),
  ]);
  app.addHook('onRequest', async ({ routeOptions }, { raw }) => {
    const [operation = 'other', startMs] = [routeOptions.schema?.operationId, performance.now()];
    raw.once('close', () =>
      requests.with(operation, `${raw.statusCode}`).observe((performance.now() - startMs) / 1000),
    );
  });
  app.get('/metrics', { schema: { hide: true } }, async ({ raw }, reply) => {
    const client = authorise(app.api.access, 'reader', undefined, raw, {});
    if (isProblem(client)) throw client;
    return reply.type(metricsContentType).send(await metrics.text());
  });
}
