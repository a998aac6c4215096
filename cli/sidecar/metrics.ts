/** The route `/metrics` of the sidecar. */

import type { ServerResponse } from 'node:http';
import type {} from '@fastify/swagger';
import type { FastifyInstance } from 'fastify';
import { isProblem } from '../../api/http/errors.ts';
import { authorise } from '../../api/rest/request-checks.ts';
import { gauge } from '../../base/metrics/metric.ts';
import {
  MetricRegistry,
  metricsContentType,
} from '../../orderer/host/operations/metric-registry.ts';
import type { Budget } from './budget.ts';
import type { OutageLog } from './outage-log.ts';

type Sources = {
  readonly budget: Budget;
  readonly outages: OutageLog;
  readonly getHeight: () => number;
};

export type OnClosed = (operation: string, response: ServerResponse, ms: number) => void;

/** The status that nginx logs for a request whose client has left before the answer. */
const leftStatus = '499';

/** Returns the function that counts a request whose response has closed. */
export function addMetrics(
  app: FastifyInstance,
  { budget, outages, getHeight }: Sources,
): OnClosed {
  const metrics = new MetricRegistry();
  const durations = metrics.histogram(
    'verbatim_sidecar_request_duration_seconds',
    'Time from a request to the end of its response. The status is 499 if the client left first.',
    ['operation', 'status'],
  );
  metrics.add(() => [
    gauge('verbatim_sidecar_height', 'The most blocks that it has verified.', getHeight()),
    gauge('verbatim_sidecar_streams', 'Open streams.', app.api.streams.size),
    gauge('verbatim_sidecar_outage', '1 during an outage, else 0.', Number(outages.isOutage)),
    gauge('verbatim_sidecar_held_bytes', 'What counts against the budget.', budget.bytes),
    gauge('verbatim_sidecar_budget_bytes', 'The budget.', budget.bytesMax),
  ]);
  app.get('/metrics', { schema: { hide: true } }, async ({ raw }, reply) => {
    const client = authorise(app.api.access, 'reader', undefined, raw, {});
    if (isProblem(client)) throw client;
    return reply.type(metricsContentType).send(await metrics.text());
  });
  return (operation, { headersSent, statusCode }, ms) =>
    durations.with(operation, headersSent ? `${statusCode}` : leftStatus).observe(ms / 1000);
}
