/** The table of all routes. `server.ts` registers them, and `openapi.ts` documents them. */
import { jsonType } from '../http/media-types.ts';
import { createOpenApi, openApiSchema } from './openapi.ts';
import { httpResponse, methodsOf, noCache, pathsOf, type Route } from './route.ts';
import { installationRoute, restartRoute } from './routes/administration.ts';
import { blockRangeRoute, blockRoute, headerRoute } from './routes/blocks.ts';
import { chainRoute, clusterRoute, statisticsRoute } from './routes/chain.ts';
import { evidenceRoute } from './routes/evidence.ts';
import { guideRoutes } from './routes/guide.ts';
import { livenessRoute, readinessRoute } from './routes/health.ts';
import { createReferenceRoute } from './routes/pages.ts';
import { storedBlocksRoute, storedStreamRoute } from './routes/stored-blocks.ts';
import { blockStreamRoute, headerStreamRoute, transactionStreamRoute } from './routes/stream.ts';
import { submitRoute } from './routes/submit.ts';
import { blockTransactionsRoute, transactionListRoute } from './routes/transaction-lists.ts';
import { receiptRoute, transactionRoute } from './routes/transactions.ts';

const apiRoutes: readonly Route[] = [
  submitRoute,
  transactionListRoute,
  transactionStreamRoute,
  transactionRoute,
  receiptRoute,
  blockRangeRoute,
  storedBlocksRoute,
  storedStreamRoute,
  blockStreamRoute,
  blockRoute,
  headerRoute,
  blockTransactionsRoute,
  headerStreamRoute,
  chainRoute,
  clusterRoute,
  statisticsRoute,
  evidenceRoute,
  installationRoute,
  restartRoute,
  livenessRoute,
  readinessRoute,
  ...guideRoutes,
  createReferenceRoute((version) => createOpenApi(routes, version, '')),
];

export const routes: readonly Route[] = [
  ...apiRoutes,
  {
    scope: 'orderer',
    method: 'GET',
    path: '/openapi.json',
    operationId: 'getOpenApi',
    summary: 'OpenAPI 3.1 document of this interface',
    produces: { [jsonType]: openApiSchema },
    handler: ({ port, prefix }) =>
      httpResponse(jsonType, JSON.stringify(createOpenApi(routes, port.version, prefix)), noCache),
  },
];

const patterns = routes.flatMap((route) =>
  pathsOf(route).map((path) => ({
    pattern: new RegExp(`^${path.replaceAll('.', '\\.').replaceAll(/\{\w+\}/g, '[^/]+')}$`),
    methods: methodsOf(route),
  })),
);

/** The methods that a path supports; empty if the path does not exist. */
export function allowedMethods(path: string): readonly string[] {
  const methods = patterns
    .filter(({ pattern }) => pattern.test(path))
    .flatMap(({ methods }) => methods);
  return methods.length === 0 ? [] : [...new Set(methods), 'OPTIONS'];
}
