/** Tests the operations server: `GET /metrics`. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import t from 'tap';
import type { Metric } from '../../api/port.ts';
import {
  createOperationsServer,
  formatMetrics,
} from '../../orderer/host/operations/operations-server.ts';

const metrics: Metric[] = [
  { name: 'height', help: 'Certified blocks.', kind: 'gauge', values: [{ value: 7 }] },
  {
    name: 'odd_total',
    help: 'Labels that need escaping.',
    kind: 'counter',
    values: [{ labels: { peer: 2, why: 'a "b" \\ c\nd' }, value: 0.5 }],
  },
  { name: 'none_total', help: 'No values.', kind: 'counter', values: [] },
];

t.test('metrics: the format of Prometheus, with escaped labels', async (t) => {
  t.equal(
    formatMetrics(metrics),
    String.raw`# HELP verbatim_height Certified blocks.
# TYPE verbatim_height gauge
verbatim_height 7
# HELP verbatim_odd_total Labels that need escaping.
# TYPE verbatim_odd_total counter
verbatim_odd_total{peer="2",why="a \"b\" \\ c\nd"} 0.5
# HELP verbatim_none_total No values.
# TYPE verbatim_none_total counter
`,
  );
});

t.test('operations server: serves only GET /metrics', async (t) => {
  const server = createOperationsServer({ metrics: () => metrics }).listen(0, '127.0.0.1');
  t.teardown(() => server.close());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const response = await fetch(`${url}/metrics`);
  t.match(response.headers.get('content-type'), /^text\/plain; version=0\.0\.4/);
  t.equal(await response.text(), formatMetrics(metrics));
  t.equal((await fetch(`${url}/metrics?x=1`)).status, 200);
  const head = await fetch(`${url}/metrics`, { method: 'HEAD' });
  t.same([head.status, await head.text()], [200, '']);
  const foreign = await fetch(`${url}/metrics`, { headers: { origin: 'http://evil.example' } });
  t.equal(foreign.status, 403);
  t.match(await foreign.text(), /api\.hosts/);
  t.equal((await fetch(url)).status, 404);
  t.equal((await fetch(`${url}/metrics`, { method: 'POST', body: 'x' })).status, 404);
});
