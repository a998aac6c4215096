/** Liveness and readiness routes, in the style of Kubernetes. */

import type { CheckJson, HealthJson } from '../../formats/json-types.ts';
import { type HttpResponse, jsonResponse, noStore } from '../../http/responses.ts';
import { checkJoined } from '../channel-urls.ts';
import type { App } from '../context.ts';
import { contentOf, responses, returns } from '../route-schemas.ts';

export async function healthRoutes(app: App): Promise<void> {
  app.get('/livez', {
    schema: {
      operationId: 'getLiveness',
      summary: 'Liveness: responds while the process works. Restart it only if this fails',
      response: returns('Health'),
    },
    config: { role: 'none' },
    handler: () => healthResponse({}),
  });

  app.get('/readyz', {
    schema: {
      operationId: 'getReadiness',
      summary: 'Readiness: 200 or 503, with the value and the limit of every check',
      response: responses(contentOf('Health'), { statuses: { 200: 'Success', 503: 'Not ready' } }),
    },
    config: { role: 'none' },
    handler({ client, location }) {
      const { port } = app.api;
      const unknown = checkJoined(port, location.name, client);
      if (unknown !== undefined) return unknown;
      const checks = port
        .checks(location.name)
        .map(({ name, pass, ...rest }): [string, CheckJson] => [
          name,
          { status: pass ? 'pass' : 'fail', ...rest },
        ]);
      return healthResponse(Object.fromEntries(checks), client.roles.has('reader'));
    },
  });
}

/** The checks name other orderers and their faults, so only readers see them. */
export function healthResponse(checks: HealthJson['checks'], showsChecks = true): HttpResponse {
  const passes = Object.values(checks).every(({ status }) => status === 'pass');
  const body: HealthJson = { status: passes ? 'pass' : 'fail', checks: showsChecks ? checks : {} };
  const headers = passes ? noStore : { ...noStore, 'retry-after': '1' };
  return jsonResponse(body, headers, passes ? 200 : 503);
}
