/** Tests the operations server: its table of routes, and `GET /metrics`. */
import t from 'tap';
import { gauge } from '../../base/metrics/metric.ts';
import { MetricRegistry } from '../../orderer/host/operations/metric-registry.ts';
import {
  createOperationsServer,
  metricsRoute,
} from '../../orderer/host/operations/operations-server.ts';
import type { LogEntry } from '../../orderer/observability/log.ts';
import { listen } from '../support/http-client.ts';

t.test('operations server: serves the routes of its table, and no others', async (t) => {
  const metrics = new MetricRegistry();
  metrics.add(() => [gauge('verbatim_height', 'Certified blocks.', 7)]);
  const logged: LogEntry[] = [];
  const server = createOperationsServer({
    routes: {
      'GET /metrics': metricsRoute(metrics),
      '/broken': { serve: () => Promise.reject(new Error('defect')) },
    },
    notFoundText: 'Not found.',
    browsers: {},
    log: (entry) => logged.push(entry),
  });
  const url = `http://127.0.0.1:${await listen(t, server)}`;
  const response = await fetch(`${url}/metrics`);
  t.match(response.headers.get('content-type'), /^text\/plain; version=0\.0\.4/);
  t.match(await response.text(), /^verbatim_height 7$/m);
  t.equal((await fetch(`${url}/metrics?x=1`)).status, 200);
  const head = await fetch(`${url}/metrics`, { method: 'HEAD' });
  t.same([head.status, await head.text()], [200, '']);
  const foreign = await fetch(`${url}/metrics`, { headers: { origin: 'http://evil.example' } });
  t.equal(foreign.status, 403);
  t.match(await foreign.text(), /api\.hosts/);
  t.equal((await fetch(url)).status, 404);
  t.equal((await fetch(`${url}/metrics`, { method: 'POST', body: 'x' })).status, 404);
  t.equal((await fetch(`${url}/broken`, { method: 'PUT' })).status, 500);
  t.match(logged, [{ level: 'error', reason: /defect/ }]);
});
