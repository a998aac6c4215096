/** Liveness and readiness routes, in the style of Kubernetes. */

import { jsonType } from '../../http/media-types.ts';
import type { CheckJson, HealthJson } from '../../json-types.ts';
import { httpResponse, noStore, type OrdererRoute } from '../route.ts';
import { schemaRef } from '../schemas.ts';

export const livenessRoute: OrdererRoute = {
  scope: 'orderer',
  method: 'GET',
  path: '/livez',
  operationId: 'getLiveness',
  summary: 'Liveness: responds while the process works. Restart the orderer only if this fails',
  produces: { [jsonType]: schemaRef('Health') },
  handler: () => healthResponse({}),
};

export const readinessRoute: OrdererRoute = {
  scope: 'orderer',
  method: 'GET',
  path: '/readyz',
  operationId: 'getReadiness',
  summary: 'Readiness: 200 or 503, with the value and the limit of every check',
  produces: { [jsonType]: schemaRef('Health') },
  statusDescriptions: { 503: 'Not ready' },
  handler({ port, client }) {
    const checks = port
      .checks()
      .map(({ name, pass, ...rest }): [string, CheckJson] => [
        name,
        { status: pass ? 'pass' : 'fail', ...rest },
      ]);
    return healthResponse(Object.fromEntries(checks), client.roles.has('reader'));
  },
};

/** The checks name other orderers and their faults, so only readers see them. */
function healthResponse(
  checks: HealthJson['checks'],
  showsChecks = true,
): ReturnType<OrdererRoute['handler']> {
  const passes = Object.values(checks).every(({ status }) => status === 'pass');
  const body: HealthJson = { status: passes ? 'pass' : 'fail', checks: showsChecks ? checks : {} };
  const headers = passes ? noStore : { ...noStore, 'retry-after': '1' };
  return httpResponse(jsonType, JSON.stringify(body), headers, passes ? 200 : 503);
}
