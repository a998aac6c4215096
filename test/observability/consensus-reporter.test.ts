import t from 'tap';
import type { ConsensusStatus, PeerStatus } from '../../orderer/consensus/status.ts';
import {
  type ClusterReport,
  ConsensusReporter,
} from '../../orderer/observability/consensus-reporter.ts';
import type { LogEntry } from '../../orderer/observability/log.ts';
import { Metrics } from '../../orderer/observability/metrics.ts';

const normal = {
  view: 0,
  requestedView: 0,
  suspectedView: -1,
  suspicionCause: undefined,
  isAwaitingPeerHistory: false,
  peers: Array(4).fill({ connected: true }),
  isPrimarySlow: false,
  isQuorumConnected: true,
};

function createReports() {
  const lines: LogEntry[] = [];
  const metrics = new Metrics();
  const consenters = [1, 2, 3, 4].map((id) => ({ id }));
  const log = (line: LogEntry): number => lines.push(line);
  const clusters: ClusterReport[] = [];
  const onClusterReport = (cluster: ClusterReport): number => clusters.push(cluster);
  const status = { ...normal, primary: 0, primaryOf: (view: number) => view % 4 };
  const dependencies = { log, metrics, onClusterReport };
  const reports = new ConsensusReporter(
    consenters,
    status as unknown as ConsensusStatus,
    dependencies,
  );
  const report = (next: Partial<ConsensusStatus> & { view: number }): void => {
    Object.assign(status, next, { primary: status.primaryOf(next.view) });
    // Connections and counters are compared only in a tick.
    reports.reportChanges();
  };
  return { lines, metrics, clusters, reports, report };
}

t.test('reporter: a view change logs three lines with consenter ids', async (t) => {
  const { lines, report } = createReports();
  const suspected = { ...normal, suspectedView: 0, suspicionCause: 'disconnected' } as const;
  const left = { ...suspected, requestedView: 1 };
  const entered = { ...left, view: 1 };
  for (const views of [normal, suspected, suspected, left, left, entered, entered]) report(views);
  t.strictSame(lines, [
    { level: 'warn', message: 'view suspected', view: 0, primary: 1, why: 'disconnected' },
    { level: 'warn', message: 'view left', view: 0, primary: 1 },
    { level: 'info', message: 'view entered', view: 1, primary: 2 },
  ]);
});

t.test('reporter: a view that other replicas began is logged as entered', async (t) => {
  const { lines, report } = createReports();
  report({ ...normal, view: 6, requestedView: 6 });
  t.strictSame(lines, [{ level: 'info', message: 'view entered', view: 6, primary: 3 }]);
});

t.test('reporter: the primary is known in a view that a quorum takes part in', async (t) => {
  const { clusters, report } = createReports();
  const primaries = () => clusters.splice(0).map(({ view, primary }) => [view, primary]);
  const alone = { ...normal, isQuorumConnected: false };
  const starting = { ...normal, isAwaitingPeerHistory: true };
  for (const state of [alone, starting]) report(state);
  t.strictSame(primaries(), [[0, undefined]]);
  const left = { ...normal, requestedView: 1 };
  const entered = { ...left, view: 1 };
  for (const state of [normal, normal, left, entered, { ...entered, isQuorumConnected: false }])
    report(state);
  t.strictSame(primaries(), [
    [0, 0],
    [0, undefined],
    [1, 1],
    [1, undefined],
  ]);
  report(entered);
  for (const connected of [
    [true, true, true, false],
    [true, false, true, true],
  ])
    report({ ...entered, peers: connected.map((connected) => ({ connected, status: undefined })) });
  t.strictSame(clusters.slice(1), [
    { view: 1, primaryOfView: 1, primary: 1, connected: [true, true, true, false] },
    { view: 1, primaryOfView: 1, primary: undefined, connected: [true, false, true, true] },
  ]);
});

t.test(
  'reporter: names the replicas that cannot use their counters, once for each change',
  async (t) => {
    const { clusters, report } = createReports();
    const peers = [false, false, true, false].map((lacksCounter) => ({
      connected: true,
      status: { lacksCounter } as PeerStatus,
    }));
    const withPeer = { ...normal, self: 0, peers };
    for (const state of [normal, withPeer, withPeer, { ...withPeer, lacksCounter: true }])
      report(state);
    t.strictSame(
      clusters.map(({ withoutCounter }) => withoutCounter),
      [undefined, [2], [0, 2]],
    );
  },
);

t.test('reporter: a slow primary is logged once per view, and counted', async (t) => {
  const { lines, metrics, report } = createReports();
  const slow = { ...normal, isPrimarySlow: true };
  for (const views of [slow, normal, slow]) report(views);
  t.strictSame(lines, [{ level: 'warn', message: 'primary is slow', view: 0, primary: 1 }]);
  t.equal(metrics.get('slowPrimaries'), 1);
});

t.test('reporter: faults appear by consenter id, in the log and in counters', async (t) => {
  const { lines, metrics, reports } = createReports();
  for (let i = 0; i < 5; i++)
    reports.reportSuspicion({ code: 'equivocation', replica: 0, view: 4 });
  t.equal(metrics.get('suspicions.equivocation.1'), 5);
  const line = { level: 'warn', message: 'suspicion', what: 'equivocation', orderer: 1, view: 4 };
  t.strictSame(lines, Array(3).fill(line), 'the first, the second and the fourth');
});
