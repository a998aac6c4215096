/**
 * Starts, watches and stops the orderers of a network on this machine, with their counters. What differs
 * between REST orderers and those for Fabric is in the `SupervisedNetwork` that each of them provides.
 */
import { existsSync } from 'node:fs';
import { Failure, throwFailures } from '../../base/failure.ts';
import { findPortConflict } from '../machine/addresses.ts';
import {
  exitReasonIn,
  type LaunchedProgram,
  launchFailure,
  launchProgram,
  logFileIn,
  pidFileIn,
  stopTimeoutMs,
} from '../machine/launch.ts';
import { faultModelIn, idsUpTo, type NetworkBase, orderersMax } from '../machine/network-file.ts';
import { findLedgerProcess } from '../machine/orderer-folder.ts';
import { findRunningPid, signalProcess, stopProcess, withLock } from '../machine/processes.ts';
import { pauseAfterPoll } from '../terminal/progress.ts';
import {
  describeStoppedCounter,
  launchCounter,
  type SupervisedCounters,
  stopCounter,
} from './counters.ts';
import {
  describeState,
  findLoadingTask,
  type Goal,
  type OrdererState,
  readyTimeoutMs,
  StartProgress,
  watchState,
} from './orderer-state.ts';

/** Orderers on other machines, with `hosts`, are watched and not launched. */
export type SupervisedNetwork = Omit<NetworkBase, 'channel'> & {
  /** The command that replaces an orderer, for messages. */
  readonly replaceCommand: string;
  /** The command that restarts the ordering, for messages. */
  readonly restartCommand: string;
  /** True if a stopped network can be started with another `VERBATIM_BASE_PORT`. */
  readonly hasMovablePorts: boolean;
  /** If defined, a quorum of ready orderers is enough after this time. */
  readonly allReadyTimeoutMs?: number;
  readonly counters: SupervisedCounters;
  /** Has the pid file and the log. */
  folder(id: number): string;
  ports(basePort: number, id: number): readonly number[];
  /** The JavaScript file with its arguments. `environment`: the one that the caller asks for. */
  program(
    id: number,
    environment: NodeJS.ProcessEnv,
  ): Pick<LaunchedProgram, 'args' | 'environment'>;
  /** A reason not to launch this orderer, other than a missing folder or a port in use. */
  findLaunchFailure?(id: number): Promise<Failure | undefined>;
  /** The state of an orderer that may be running. */
  fetchState(id: number): Promise<OrdererState>;
  /** Joins the channels of the network at an orderer that is `not joined`. */
  join(id: number): Promise<void>;
};

export type LaunchOptions = Partial<
  Pick<LaunchedProgram, 'detached' | 'environment' | 'executable' | 'moreNodeOptions'>
> & {
  /** Replaces the JavaScript file of an orderer, for tests and benchmarks. */
  readonly program?: string;
};

type StartResult = {
  /** Orderers that did not run before. */
  readonly started: readonly number[];
  /** The same for counters. */
  readonly startedCounters: readonly number[];
  /** Why others did not start, by id. */
  readonly failures: ReadonlyMap<number, Failure>;
};

export class Supervisor {
  readonly network: SupervisedNetwork;

  constructor(network: SupervisedNetwork) {
    this.network = network;
  }

  folder = (id: number): string => this.network.folder(id);
  logFile = (id: number): string => logFileIn(this.folder(id));
  pid = (id: number): number | undefined => findRunningPid(pidFileIn(this.folder(id)));
  isRunning = (id: number): boolean => this.pid(id) !== undefined;

  /** True if those of `ids` that have not failed are a quorum in a network of that size. */
  hasQuorum = (ids: readonly number[], failures: StartResult['failures']): boolean =>
    ids.length - failures.size >= faultModelIn(this.network, ids.length).quorum;

  /** True also if another program runs the orderer. */
  isInUse = (id: number): boolean =>
    this.isRunning(id) || findLedgerProcess(this.folder(id)) !== undefined;

  /** The process of an orderer that another program has started, such as a service. */
  findOtherProcess(id: number): number | undefined {
    return this.isRunning(id) ? undefined : findLedgerProcess(this.folder(id));
  }

  /** Why an orderer exited, as `exitReasonIn` says, or that its folder is missing. */
  exitReason(id: number): string {
    return this.findMissingFolder(id)?.message ?? exitReasonIn(this.folder(id));
  }

  async state(id: number, isRunning = this.isInUse(id)): Promise<OrdererState> {
    if (isRunning || this.network.hosts !== undefined) return this.network.fetchState(id);
    return { state: 'stopped', why: this.exitReason(id) };
  }

  /** Launches those that are not running. Returns their ids, and throws if one was not launched. */
  async launch(
    ids = this.network.orderers,
    options: LaunchOptions = {},
  ): Promise<readonly number[]> {
    const { started, failures } = await this.#launch(ids, options);
    throwFailures(failures.values());
    return started;
  }

  /** Launches orderers, and waits until they are ready. One that fails does not stop the others. */
  async start(
    ids = this.network.orderers,
    options: LaunchOptions & Goal = {},
  ): Promise<StartResult> {
    const { started, startedCounters, failures } = await this.#launch(ids, options);
    const reached = await this.#watch(ids, failures, options);
    return { started: started.filter((id) => reached.has(id)), startedCounters, failures };
  }

  /** Launches orderers, and waits until they respond and have opened their channels. Throws if one does not. */
  async startListening(ids: readonly number[]): Promise<void> {
    const isReached = ({ state, isOpening }: OrdererState) =>
      state !== 'stopped' && state !== 'unreachable' && !isOpening;
    throwFailures((await this.start(ids, { name: 'listening', isReached })).failures.values());
  }

  /** `timeoutMs`: maximum time without a new block at an orderer that is not ready. */
  async waitUntilReady(ids = this.network.orderers, timeoutMs?: number): Promise<void> {
    const failures = new Map<number, Failure>();
    await this.#watch(ids, failures, timeoutMs === undefined ? {} : { timeoutMs });
    throwFailures(failures.values());
  }

  /**
   * Returns the ids of those that had to be killed. By default it also stops orderers that are not
   * members yet, or no longer.
   */
  async stop(ids: readonly number[] = idsUpTo(orderersMax)): Promise<number[]> {
    // After SIGTERM, an orderer would keep serving for `drainSeconds`.
    const stop = (id: number) => stopProcess(pidFileIn(this.folder(id)), stopTimeoutMs, 'SIGINT');
    const wereKilled = await Promise.all(ids.map(stop));
    await Promise.all(ids.map((id) => stopCounter(this.network.counters.folder(id))));
    return ids.filter((_, index) => wereKilled[index]);
  }

  /** Returns false if the orderer is not running. */
  signal(id: number, signal: NodeJS.Signals): boolean {
    return signalProcess(pidFileIn(this.folder(id)), signal);
  }

  #launch(ids: readonly number[], options: LaunchOptions) {
    const { network } = this;
    return withLock(`launch ${network.home}`, async () => {
      const failures = new Map<number, Failure>();
      const stopped = ids.filter((id) => !this.isRunning(id));
      let hasPortConflict = false;
      for (const id of stopped) {
        let failure = await network.findLaunchFailure?.(id);
        if (network.hosts === undefined) failure ??= this.findMissingFolder(id);
        if (network.hosts === undefined && failure === undefined) {
          failure = await findPortConflict(network, id, network.hasMovablePorts);
          hasPortConflict ||= failure !== undefined;
        }
        if (failure !== undefined) failures.set(id, failure);
      }
      const [started, startedCounters]: [number[], number[]] = [[], []];
      // Other ports can be chosen only while no orderer is running.
      const needsOtherPorts = hasPortConflict && !this.hasQuorum(ids, failures);
      if (network.hosts !== undefined || needsOtherPorts)
        return { started, startedCounters, failures };
      for (const id of ids.filter((id) => !failures.has(id))) {
        try {
          if (launchCounter(network.counters.folder(id), id, options.detached ?? true))
            startedCounters.push(id);
        } catch (error) {
          failures.set(id, error as Failure);
        }
      }
      for (const id of stopped.filter((id) => !failures.has(id))) {
        const [folder, name] = [this.folder(id), `Orderer ${id}`];
        const { args, environment } = network.program(id, options.environment ?? process.env);
        const command = { args: args.with(0, options.program ?? args[0]!), environment };
        try {
          launchProgram({ detached: true, ...options, folder, name, ...command });
          started.push(id);
        } catch (error) {
          failures.set(id, launchFailure(folder, name, error));
        }
      }
      return { started, startedCounters, failures };
    });
  }

  findMissingFolder(id: number): Failure | undefined {
    if (existsSync(this.folder(id))) return undefined;
    return new Failure(
      'configuration',
      `The folder of orderer ${id} is missing. Restore it from a backup, or, while the others order, replace the orderer with \`${this.network.replaceCommand} ${id}\`.`,
    );
  }

  /** Returns the orderers that have reached the goal, and adds those that cannot to `failures`. */
  async #watch(
    ids: readonly number[],
    failures: Map<number, Failure>,
    goal: Goal,
  ): Promise<Set<number>> {
    const { restartCommand, allReadyTimeoutMs = Infinity } = this.network;
    const startMs = performance.now();
    const timeoutMs = readyTimeoutMs(this.network.orderers.length);
    const starts = new StartProgress();
    const watchers = new Map(ids.map((id) => [id, watchState(id, { timeoutMs, ...goal }, starts)]));
    const reached = new Set<number>();
    // The rate of polls is limited for all orderers together.
    for (; ; await pauseAfterPoll(startMs, Math.max(50, 10 * ids.length))) {
      const waiting = new Map<number, OrdererState>();
      const poll = async (id: number): Promise<void> => {
        const state = await this.#fetchAndJoin(id);
        if (watchers.get(id)!(state)) reached.add(id);
        else waiting.set(id, state);
      };
      const open = ids.filter((id) => !reached.has(id) && !failures.has(id));
      await Promise.all(open.map((id) => poll(id).catch((error) => failures.set(id, error))));
      // Without a quorum the others never become ready.
      if (waiting.size === 0 || !this.hasQuorum(ids, failures)) return reached;
      // Only a quorum of the others can begin the epoch in which a recovering orderer votes again.
      const recovering = [...waiting].filter(([, { state }]) => state === 'recovering');
      const { n, quorum } = faultModelIn(this.network);
      if (failures.size > 0 && n - failures.size - recovering.length < quorum) {
        for (const [id, state] of recovering)
          failures.set(id, new Failure('failed', describeState(id, state)));
        return reached;
      }
      // A restart needs all running orderers, so the wait goes on until each of them responds.
      const areListening = [...waiting.values()].every(({ state }) => state !== 'unreachable');
      const isForOrdering = goal.isReached === undefined;
      // Earlier versions do not report `needsRestart`. For the first channel, the count shows it, too.
      const needsRestart =
        n - recovering.length < quorum || [...waiting.values()].some((state) => state.needsRestart);
      if (needsRestart && areListening && isForOrdering) {
        const failure = standstillFailure(
          recovering.map(([id]) => id),
          restartCommand,
        );
        for (const id of waiting.keys()) failures.set(id, failure);
        return reached;
      }
      const isOrdering = reached.size >= quorum;
      if (isOrdering && areListening && performance.now() > startMs + allReadyTimeoutMs) {
        for (const [id, state] of waiting) console.error(describeState(id, state));
        return reached;
      }
    }
  }

  async #fetchAndJoin(id: number): Promise<OrdererState> {
    const state = await this.state(id, this.isRunning(id));
    if (state.state === 'not joined') await this.network.join(id);
    const { hosts, counters } = this.network;
    // An orderer on this machine listens soon after its launch.
    if (hosts === undefined) {
      const stopped =
        state.lacksCounter && describeStoppedCounter(counters.folder(id), id, counters.lostAdvice);
      const loading = state.state === 'unreachable' ? findLoadingTask(this.pid(id)) : [];
      const tasks = [...(state.tasks ?? []), ...loading];
      return { ...state, tasks, deadEnd: stopped || state.deadEnd };
    }
    if (state.state !== 'unreachable') return state;
    throw new Failure('unreachable', state.why);
  }
}

/** `recovering`: the orderers that are known to have lost votes in the first channel. */
function standstillFailure(recovering: readonly number[], restartCommand: string): Failure {
  const ids = recovering.toSorted((a, b) => a - b).join(', ');
  return new Failure(
    'failed',
    `A channel orders nothing, because too many orderers${ids && ` (${ids})`} may have lost votes: their folders were restored or moved, or their journals are lost. \`${restartCommand}\` continues after the newest block that is left. With --dry-run, it only shows what that gives up.`,
  );
}
