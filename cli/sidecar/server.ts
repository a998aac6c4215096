/**
 * Builds the sidecar. It is the server of an orderer without a ledger: paths, schemas, limits and the checks of tokens and
 * web sites are the same. Each route gets a handler that answers from the verifying client. A route without one is refused,
 * so a route that is added to the orderers is never passed on unverified.
 */
import assert from 'node:assert';
import type {} from '@fastify/swagger';
import type { FastifyInstance, FastifyRequest, RouteOptions } from 'fastify';
import type { AccessControl } from '../../api/access/access-control.ts';
import { problem, schemaProblem } from '../../api/http/errors.ts';
import { healthResponse } from '../../api/rest/routes/health.ts';
import type { KeyQuery } from '../../api/rest/routes/transactions.ts';
import { buildServer } from '../../api/rest/server.ts';
import { version } from '../../base/version.ts';
import { type Client, readerOf } from '../../client/client.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import type { WriterSigner } from '../client/envelopes.ts';
import { Budget, defaultBudgetBytes } from './budget.ts';
import type { Handler } from './handler.ts';
import { Health } from './health.ts';
import { addMetrics } from './metrics.ts';
import { type Log, OutageLog } from './outage-log.ts';
import { checkReadiness } from './readiness.ts';
import * as readHandlers from './reads.ts';
import { Requests } from './requests.ts';
import { sidecarSchemaOf } from './schemas.ts';
import { Streams } from './streams.ts';
import { submitTransactions } from './submit.ts';

export type SidecarOptions = {
  /** The client must have `trust`. It is another one when the orderers have other addresses. */
  readonly getClient: () => Client;
  readonly channel: string;
  /** Undefined for a sidecar that only reads. */
  readonly sign: WriterSigner | undefined;
  readonly access: AccessControl;
  readonly log: Log;
  readonly hosts?: readonly string[];
  readonly budgetBytes?: number;
};

/** These routes say nothing about the chain. */
const keptOperations = ['getLiveness', 'getProblemType', 'getOpenApi', 'getReference', 'getAsset'];
/** Half of the limit of an orderer, because the envelopes are longer than their data. */
const bodyBytesMax = 16 << 20;

export function buildSidecar(options: SidecarOptions): FastifyInstance {
  const { getClient, channel, sign, access, log, hosts = [] } = options;
  const budget = new Budget(
    options.budgetBytes ?? defaultBudgetBytes,
    () => app.api.responseBuffers.bytes,
  );
  const outages = new OutageLog(log);
  const health = new Health((closed) => checkReadiness(getClient(), sign, closed), outages);
  const requests = new Requests(budget, outages);
  const streams = new Streams(getClient, budget, outages);
  const handlers: Record<string, Handler<never>> = {
    submitTransactions,
    ...readHandlers,
    ...streams.handlers,
    ...(sign === undefined && keylessHandlers),
  };

  function createHandler({ url, schema, config }: RouteOptions) {
    const { operationId = '' } = schema!;
    // A probe must get its answer, however busy the sidecar is.
    if (operationId === 'getReadiness')
      return async ({ client }: FastifyRequest) =>
        healthResponse((await health.check()).checks, client.roles.has('reader'));
    const handle = handlers[operationId];
    if (handle === undefined)
      return async () => problem('unverifiable', `No block proves the answer of ${url}.`);
    return (request: FastifyRequest) =>
      requests.serve(request, config?.isLarge === true, (signal) => {
        const client = getClient().withSignal(signal);
        const context = { client, reader: readerOf(client), sign: sign ?? noSigner, signal };
        return handle(request as never, context);
      });
  }

  const replaceHandler = (route: RouteOptions): void => {
    const { operationId = '' } = route.schema!;
    if (keptOperations.includes(operationId)) return;
    const handle = createHandler(route);
    const hide = operationId !== 'getReadiness' && !(operationId in handlers);
    route.schema = { ...sidecarSchemaOf(route.schema!), hide };
    route.handler = (request: FastifyRequest) =>
      (request.location.name ?? channel) === channel
        ? handle(request)
        : problem('no-such-channel', `This sidecar serves only the channel ${channel}.`);
  };
  const port = {
    version,
    defaultChannel: channel,
    channel: () => undefined,
    channels: () => [],
    checks: () => [],
  };
  const app: FastifyInstance = buildServer(port, {
    crypto: nodeCrypto,
    logger: { error: (fields, message) => log('error', message, fields) },
    limits: { bodyBytesMax, unreadResponseBytesMax: budget.unreadBytesMax },
    browsers: { hosts },
    access,
    replaceHandler,
    holdBody: (response, bytes) => requests.holdBody(response, bytes),
  });
  const getHeight = () => readerOf(getClient()).trustedChain.seenHeight;
  const onClosed = addMetrics(app, { budget, outages, getHeight });
  app.addHook('onRequest', ({ routeOptions }, { raw }, done) => {
    const [operation = 'other', startMs] = [routeOptions.schema?.operationId, performance.now()];
    raw.on('close', () => {
      onClosed(operation, raw, performance.now() - startMs);
      requests.onClose(raw);
    });
    done();
  });
  app.addHook('onListen', async () => void health.watch());
  app.addHook('preClose', async () => {
    health.close();
    streams.stop();
  });
  return app;
}

/** No handler that `keylessHandlers` lets run uses it. */
const noSigner: WriterSigner = Object.assign(() => assert.fail('the sidecar has no key'), {
  identity: { msp: '', pem: '' },
});

const findByNamedWriter: typeof readHandlers.findTransactionByKey = async (request, context) => {
  const { identity, client }: KeyQuery = request.query;
  return (identity ?? client) === undefined
    ? schemaProblem('identity', 'is required, because a sidecar with --read-only has no key')
    : readHandlers.findTransactionByKey(request, context);
};

const keylessHandlers: Record<string, Handler<never>> = {
  submitTransactions: async () =>
    problem('sidecar-refused', 'The sidecar was started with --read-only, and has no key.'),
  findTransactionByKey: findByNamedWriter,
};
