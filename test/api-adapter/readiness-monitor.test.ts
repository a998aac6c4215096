import t from 'tap';
import { faultModelOf } from '../../ledger/fault-model.ts';
import { ReadinessMonitor } from '../../orderer/api-adapter/readiness-monitor.ts';
import type { ConsensusStatus } from '../../orderer/consensus/status.ts';

/** Replica 0 of four, or of three in `hybrid`; `others`: what the other ones report as certified. */
function replica(certified: number, ...others: (number | undefined)[]): ConsensusStatus {
  const peers = [undefined, ...others].map((sequence) => ({
    connected: sequence !== undefined,
    status: sequence === undefined ? undefined : { certified: sequence },
  }));
  const faultModel = faultModelOf(peers.length === 3 ? 'hybrid' : 'byzantine', peers.length);
  return { certified, peers, self: 0, provenSequence: 0, faultModel } as unknown as ConsensusStatus;
}

t.test('readiness: an orderer that the others leave behind has a lag', async (t) => {
  const monitor = new ReadinessMonitor();
  let others = 10;
  for (let second = 0; second < 20; second++, others += 5) {
    monitor.observe(replica(others - 5, others, others, others));
    t.equal(monitor.lagOf(replica(others - 5, others, others, others)), 0, 'it keeps up');
  }
  const stuck = others - 5;
  for (let second = 0; second < 7; second++, others += 5)
    monitor.observe(replica(stuck, others, others, undefined));
  t.equal(monitor.lagOf(replica(stuck, others, others, undefined)), others - stuck);
  monitor.observe(replica(others, others, others, undefined));
  t.equal(monitor.lagOf(replica(others, others, others, undefined)), 0, 'it has caught up');
});

t.test('readiness: one orderer that reports too much has no effect', async (t) => {
  const monitor = new ReadinessMonitor();
  for (let second = 0; second < 9; second++) monitor.observe(replica(10, 1000, 10, 10));
  t.equal(monitor.lagOf(replica(10, 1000, 10, 10)), 0);
});

t.test('readiness: in hybrid, a faulty orderer does not hide the lag', async (t) => {
  const lagOf = (consensus: ConsensusStatus): number => {
    const monitor = new ReadinessMonitor();
    for (let second = 0; second < 9; second++) monitor.observe(consensus);
    return monitor.lagOf(consensus);
  };
  t.equal(lagOf(replica(10, 30, undefined)), 20, 'it is down');
  t.equal(lagOf({ ...replica(10, 70, 0), provenSequence: 64 }), 54, 'it reports too little');
  t.equal(lagOf(replica(10, 10, 1000)), 0, 'nor can it invent one');
});

t.test('readiness: the log has each new cause of a wait, and how long it has lasted', async (t) => {
  const monitor = new ReadinessMonitor();
  const logged: unknown[] = [];
  const wait = (seconds: number, ...names: string[]): void => {
    const checks = names.map((name) => ({ name, pass: false, observed: 'no' }));
    for (let second = 0; second < seconds; second++)
      monitor.countSecond(monitor.withDurations(checks), (entry) =>
        logged.push(entry['why'] ?? entry.message),
      );
  };
  wait(5, 'quorum');
  wait(39, 'lag');
  wait(5);
  wait(2, 'lag');
  wait(30, 'consenter');
  t.strictSame(logged, [
    'quorum: no',
    'lag: no',
    'lag: no (for 10 s so far)',
    'lag: no (for 20 s so far)',
    'ready',
    'consenter: no',
  ]);
});
