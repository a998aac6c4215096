/**
 * `verbatim bench --compare`, `--compare-etcd` and `--compare-zookeeper`: measures services in turns
 * under the same load, because the speed of a machine changes from minute to minute.
 */
import { Failure } from '../cli/terminal/failure.ts';
import { printJson, printTable } from '../cli/terminal/output.ts';
import { type ComparisonReport, comparisonRows, type ServiceReport } from './comparison-report.ts';
import type { LoadOptions } from './conditions.ts';
import { setDataBytesMax } from './coordination/set-requests.ts';
import { findZooKeeper } from './coordination/zookeeper.ts';
import { formatHeading } from './describe.ts';
import { putBytesMax } from './etcd/puts.ts';
import { findEtcd } from './etcd/servers.ts';
import { clearProgress, showProgress } from './harness/progress.ts';
import { measureRounds, mediansOf } from './harness/rounds.ts';
import { findBuild } from './rest/other-build.ts';
import type { RunTiming } from './runs.ts';
import {
  etcdService,
  type MeasuredService,
  type NetworkConditions,
  ordererService,
  zooKeeperService,
} from './services.ts';

export type ComparisonOptions = {
  /** The folder of another build. */
  readonly compare?: string;
  /** The executable `etcd`. */
  readonly compareEtcd?: string;
  /** The script `zkServer.sh`. */
  readonly compareZookeeper?: string;
  readonly rounds?: number;
  readonly json?: true;
};

export async function benchComparison(
  conditions: NetworkConditions,
  load: LoadOptions,
  timing: RunTiming,
  { compare, compareEtcd, compareZookeeper, rounds = 3, json }: ComparisonOptions,
): Promise<void> {
  const builds = [undefined, ...(compare === undefined ? [] : [findBuild(compare)])];
  const services = builds.map((build) => ordererService(build, conditions, load, timing));
  if (compareEtcd !== undefined) {
    if (load.envelopeBytes > putBytesMax)
      throw new Failure('usage', `With --compare-etcd, --size is at most ${putBytesMax}.`);
    services.push(etcdService(await findEtcd(compareEtcd), load, timing));
  }
  if (compareZookeeper !== undefined) {
    const option = '--compare-zookeeper';
    if (load.envelopeBytes > setDataBytesMax)
      throw new Failure('usage', `With ${option}, --size is at most ${setDataBytesMax}.`);
    services.push(zooKeeperService(await findZooKeeper(option, compareZookeeper), load, timing));
  }
  const results = await measureInTurns(services, rounds).finally(clearProgress);
  const { seconds } = timing;
  const report: ComparisonReport = {
    mode: 'comparison',
    ...conditions,
    ...load,
    seconds,
    rounds,
    results,
  };
  if (json) return printJson(report);
  console.log(formatHeading(report));
  printTable(comparisonRows(report));
}

/** Returns the medians of each service. */
async function measureInTurns(
  services: readonly MeasuredService[],
  rounds: number,
): Promise<ServiceReport[]> {
  const reports = await measureRounds(services, rounds, (service, round) => {
    showProgress(`Round ${round} of ${rounds}: starting ${service.name} …`);
    return service.measure();
  });
  return reports.map(({ service, measured }) => ({
    service: service.name,
    ...mediansOf(measured),
    rounds: measured,
  }));
}
