/** Checks that `deploy/README.md` matches the code. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { AccessControl } from '../../api/access/access-control.ts';
import { exitCodes } from '../../cli/terminal/failure.ts';
import {
  collectMetrics,
  type MetricsSources,
} from '../../orderer/api-adapter/prometheus-metrics.ts';
import { accessMetrics } from '../../orderer/host/api-servers.ts';
import { Metrics } from '../../orderer/observability/metrics.ts';
import { root } from '../support/sources.ts';

const manual = readFileSync(join(root, 'deploy/README.md'), 'utf8');

/** As much of an orderer as its metrics read. */
const sources = {
  epochs: {
    self: 0,
    channel: {
      config: { consenters: [{ id: 1 }, { id: 2 }] },
      replica: { view: 0, requestedView: 0, accepted: 0, decided: 0, recovering: false, peers: [] },
      pool: { envelopes: 0, bytes: 0 },
      isCatchingUp: false,
      heightAt: () => 0,
    },
    transport: { counters: () => ({}), isConnected: () => true },
  },
  store: { height: 0 },
  metrics: new Metrics(),
  checks: [],
  journal: { waitMs: 0, statistics: () => ({ syncMicros: 0 }) },
  evidence: { list: [] },
} as unknown as MetricsSources;

t.test('deploy/README.md: the table of metrics has every metric of an orderer', async (t) => {
  const documented = [...manual.matchAll(/^\| `verbatim_(\w+)` \| \S/gm)].map(([, name]) => name);
  t.strictSame(
    documented,
    [...collectMetrics(sources), ...accessMetrics(new AccessControl(), undefined)].map(
      ({ name }) => name,
    ),
  );
});

t.test('deploy/README.md: the table of exit codes matches the code', async (t) => {
  const documented = [...manual.matchAll(/^\| (\d+) \| /gm)].map(([, code]) => Number(code));
  t.strictSame(documented, [0, ...Object.values(exitCodes), 130]);
});
