/**
 * Executes simulation cases in worker processes, several in parallel. If a worker exits or exceeds
 * the time limit, its case has failed, and a new process replaces it.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import { testNodeOptions } from '../support/node-options.ts';
import type { Slice, SliceResult } from './enumeration/slice.ts';
import type { SimulationCase } from './regression-case.ts';
import type { RunResult } from './simulate.ts';
import type { Task, WorkerResult } from './worker.ts';

/** Time limit of one run. Generous, because a loaded machine is slow. */
const runSecondsMax = 300;

export class WorkerPool {
  readonly #secondsMax: number;
  readonly #waitingForWorker: (() => void)[] = [];
  readonly #idle: (ChildProcess | undefined)[];
  readonly #processes = new Set<ChildProcess>();
  /** Memory that runs leave behind in the workers. */
  readonly memoryTrend = new MemoryTrend();
  /** Of all runs that have ended with a result. */
  cpuSeconds = 0;

  constructor(jobs: number, secondsMax = runSecondsMax) {
    this.#secondsMax = secondsMax;
    this.#idle = Array.from({ length: jobs }, () => undefined);
  }

  run(simulationCase: SimulationCase): Promise<RunResult> {
    return this.#execute(simulationCase, (failure) => failedResult(simulationCase, failure));
  }

  /** Returns the reason if the worker ends without a result. */
  enumerate(slice: Slice): Promise<SliceResult | string> {
    return this.#execute<SliceResult | string>(slice, (failure) => failure);
  }

  async #execute<Result>(task: Task, onLost: (failure: string) => Result): Promise<Result> {
    while (this.#idle.length === 0)
      await new Promise<void>((resolve) => this.#waitingForWorker.push(resolve));
    const worker = this.#idle.pop() ?? this.#startWorker();
    const result = await this.#runOn(worker, task, onLost);
    this.#idle.push(this.#processes.has(worker) ? worker : undefined);
    this.#waitingForWorker.shift()?.();
    return result;
  }

  #startWorker(): ChildProcess {
    const worker = fork(join(import.meta.dirname, 'worker.js'), {
      serialization: 'advanced',
      execArgv: [...testNodeOptions, '--expose-gc'],
    });
    this.#processes.add(worker);
    return worker.once('exit', () => this.#processes.delete(worker));
  }

  #runOn<Result>(
    worker: ChildProcess,
    task: Task,
    onLost: (failure: string) => Result,
  ): Promise<Result> {
    // Count timer steps instead of reading the clock, so that a batch can be suspended and resumed.
    let seconds = 0;
    const timer = setInterval(() => {
      if (++seconds >= this.#secondsMax) worker.kill('SIGKILL');
    }, 1000);
    return new Promise((resolve) => {
      const onExit = (code: number | null, signal: string | null): void => {
        clearInterval(timer);
        const isTimedOut = seconds >= this.#secondsMax;
        const failure = isTimedOut
          ? `timeout after ${this.#secondsMax} seconds`
          : `worker exited with ${signal ?? `status ${code}`}`;
        resolve(onLost(failure));
      };
      worker.once('exit', onExit);
      worker.once('message', ({ result, retainedBytes, cpuSeconds }: WorkerResult) => {
        this.cpuSeconds += cpuSeconds;
        if (retainedBytes !== undefined) this.memoryTrend.add(retainedBytes);
        clearInterval(timer);
        worker.off('exit', onExit);
        resolve(result as Result);
      });
      worker.send(task);
    });
  }

  /** Kills all workers. */
  close(): void {
    for (const worker of this.#processes) worker.kill('SIGKILL');
  }
}

const samplesPerWindow = 5;

/**
 * Detects leaks. The memory after single runs varies, so the minimum of each five measurements is
 * compared.
 */
class MemoryTrend {
  #window: number[] = [];
  #firstMinimum = 0;
  #lastMinimum = 0;

  add(bytes: number): void {
    this.#window.push(bytes);
    if (this.#window.length < samplesPerWindow) return;
    this.#lastMinimum = Math.min(...this.#window);
    this.#firstMinimum ||= this.#lastMinimum;
    this.#window = [];
  }

  get isStable(): boolean {
    return this.#lastMinimum <= 2 * this.#firstMinimum;
  }

  /** Empty until there are enough measurements. */
  toString(): string {
    if (this.#firstMinimum === 0) return '';
    const [first, last] = [this.#firstMinimum, this.#lastMinimum].map((bytes) =>
      Math.round(bytes / 2 ** 20),
    );
    return `; workers use ${last} MiB (${first} MiB at first)`;
  }
}

/** The result of a run whose worker ended without one. */
function failedResult({ seed }: SimulationCase, failure: string): RunResult {
  return {
    seed,
    failures: [failure],
    traceHash: 'unknown',
    enabledEvents: [],
    eventCounts: new Map(),
    blocks: 0,
    envelopes: 0,
    recoveryMs: 0,
  };
}
