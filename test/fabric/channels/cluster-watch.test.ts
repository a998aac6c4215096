/** The state of the consenters, and the lines that Fabric's scripts wait for. */
import { mock } from 'node:test';
import t, { type Test } from 'tap';
import { ClusterLog } from '../../../fabric/channels/cluster-log.ts';
import { ClusterWatch } from '../../../fabric/channels/cluster-watch.ts';
import type { LogEntry } from '../../../orderer/observability/log.ts';
import { memoryConfig } from '../../support/fabric/organisation.ts';

function createWatch(t: Test, type: string, isDebug = false) {
  mock.timers.enable({ apis: ['setTimeout', 'setInterval', 'Date'] });
  t.teardown(() => mock.timers.reset());
  const lines: string[] = [];
  const write = ({ level, message }: LogEntry): void => {
    if (isDebug || level !== 'debug') lines.push(message);
  };
  const log = Object.assign(write, { debug: isDebug ? () => {} : undefined });
  const consensus = { type, state: 'normal', metadata: new Uint8Array(0) } as const;
  const channel = { name: 'mychannel', height: 5, config: memoryConfig([], { consensus }) };
  const clusterLog = new ClusterLog(channel, () => log);
  const changes = { count: 0 };
  const watch = new ClusterWatch(clusterLog, () => changes.count++, Date.now);
  return { watch, clusterLog, changes, take: () => lines.splice(0) };
}

const all = [true, true, true];

t.test('cluster watch: a Raft leader without a quorum steps down after 5 s', async (t) => {
  const { watch, changes, take } = createWatch(t, 'etcdraft');
  watch.onConfig([2, 3, 4], 2);
  watch.onClusterReport({ view: 0, primaryOfView: 0, primary: 0, connected: all });
  t.strictSame(take(), [
    'Raft leader changed: 0 -> 2',
    'Start accepting requests as Raft leader at block [4]',
    'Store ActiveNodes [2 3 4]',
  ]);
  watch.onClusterReport({
    view: 0,
    primaryOfView: 0,
    primary: undefined,
    connected: [true, false, false],
  });
  mock.timers.tick(4_999);
  t.match(watch, { leader: 0, hasLostLeader: false });
  mock.timers.tick(1);
  t.match([watch.hasLostLeader, changes.count], [true, 1]);
  t.strictSame(take(), [
    'Raft leader changed: 2 -> 0',
    '2 stepped down to follower since quorum is not active',
    'No leader is present, cluster size is 3',
  ]);
  watch.onClusterReport({ view: 1, primaryOfView: 1, primary: 1, connected: all });
  t.match([watch.leader, watch.hasLostLeader, changes.count], [3, false, 2]);
});

t.test('cluster watch: consenters stay active while a new config connects them', async (t) => {
  const { watch } = createWatch(t, 'etcdraft');
  watch.onConfig([1, 2, 3], 1);
  watch.onClusterReport({ view: 0, primaryOfView: 0, primary: 0, connected: all });
  watch.onConfig([1, 2, 3, 4], 1);
  watch.onClusterReport({
    view: 0,
    primaryOfView: 0,
    primary: undefined,
    connected: [true, true, false, false],
  });
  t.strictSame(watch.active, [true, true, true, false]);
  mock.timers.tick(2_000);
  t.strictSame(watch.active, [true, true, false, false]);
});

t.test('cluster watch: a new config alone is no change of the leader', async (t) => {
  const { watch, take } = createWatch(t, 'etcdraft');
  const changes = () => take().filter((line) => line.startsWith('Raft leader changed'));
  const connecting = {
    view: 0,
    primaryOfView: 0,
    primary: undefined,
    connected: [false, true, false],
  };
  for (let configs = 0; configs < 2; configs++) {
    watch.onConfig([1, 2, 3], 2);
    watch.onClusterReport(connecting);
    watch.onClusterReport({ view: 0, primaryOfView: 0, primary: 0, connected: all });
    mock.timers.tick(10_000);
  }
  t.strictSame(changes(), ['Raft leader changed: 0 -> 1']);
  watch.onConfig([1, 2, 3], 2);
  watch.onClusterReport(connecting);
  mock.timers.tick(5_000);
  t.strictSame(changes(), ['Raft leader changed: 1 -> 0'], 'the others do not return');
});

t.test('cluster watch: a removed consenter has no leader, and misses none', async (t) => {
  const { watch, take } = createWatch(t, 'etcdraft', true);
  watch.onConfig([1, 2, 3], 3);
  watch.onClusterReport({ view: 0, primaryOfView: 0, primary: 0, connected: all });
  take();
  watch.onConfig([1, 2], 0);
  watch.onClusterReport({
    view: 0,
    primaryOfView: 0,
    primary: undefined,
    connected: [false, false],
  });
  mock.timers.tick(10_000);
  t.match(watch, { self: 0, leader: 0, hasLostLeader: false });
  t.strictSame(take(), [
    'Raft leader changed: 1 -> 0',
    'Raft node stopped',
    'Created and started a follower.Chain for channel mychannel',
  ]);
});

t.test(
  'cluster watch: a BFT channel logs views, and at debug level peers and blocks',
  async (t) => {
    const { watch, clusterLog, take } = createWatch(t, 'BFT', true);
    watch.onConfig([1, 2, 3, 4], 2);
    watch.onClusterReport({
      view: 0,
      primaryOfView: 0,
      primary: undefined,
      connected: [false, true, true, true],
    });
    watch.onClusterReport({
      view: 1,
      primaryOfView: 1,
      primary: 1,
      connected: [false, true, true, true],
    });
    mock.timers.tick(1_000);
    clusterLog.onBlock(5);
    t.strictSame(take(), [
      'Changing to follower role, current view: 0, current leader: 1',
      'Starting view with number 0, sequence 5, and decisions 0',
      'Leader changed: 0 -> 2',
      'ViewChanged, the new view is 1',
      'Changing to leader role, current view: 1, current leader: 2',
      'Starting view with number 1, sequence 5, and decisions 0',
      'Message from 3',
      'Message from 4',
      'Deciding on seq 5',
    ]);
  },
);
