/** Starts and controls the load processes of a bench. */
import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import { Failure } from '../../cli/terminal/failure.ts';
import type { LoadPlan } from '../load-plans.ts';
import type { CertifiedLists } from '../rest/envelope-generator.ts';
import { Histogram } from './histogram.ts';
import type { LoadCommand, LoadResults } from './load-generator.ts';

/** `LoadResults` of all processes together. */
export type CombinedResults = Record<'transactions' | 'rejected', number> &
  Record<'latencies' | 'lastAttempts', Histogram>;

export class LoadProcesses {
  readonly #children: readonly ChildProcess[];

  private constructor(children: readonly ChildProcess[]) {
    this.#children = children;
  }

  /** Starts a process for each plan. Resolves when all have signed their envelopes. */
  static async open(plans: readonly LoadPlan[]): Promise<LoadProcesses> {
    const program = join(import.meta.dirname, 'load-generator.js');
    const children = plans.map((plan) =>
      fork(program, [JSON.stringify(plan)], { serialization: 'advanced' }),
    );
    // Ignore errors of `send`: the process has exited then, which `nextMessage` reports.
    for (const child of children) child.on('error', () => {});
    await Promise.all(children.map(nextMessage));
    return new LoadProcesses(children);
  }

  get pids(): number[] {
    return this.#children.map(({ pid }) => pid ?? 0);
  }

  start(): void {
    for (const child of this.#children) child.send('start' satisfies LoadCommand);
  }

  /** Results since the last call. */
  async takeResults(): Promise<CombinedResults> {
    const [latencies, lastAttempts] = [new Histogram(), new Histogram()];
    let [transactions, rejected] = [0, 0];
    for (const results of await this.#request<LoadResults>('take')) {
      transactions += results.transactions;
      rejected += results.rejected;
      latencies.add(new Histogram(results.latencies));
      lastAttempts.add(new Histogram(results.lastAttempts));
    }
    return { transactions, rejected, latencies, lastAttempts };
  }

  /** Stops the load, and returns the lists that orderers certified. */
  async stop(): Promise<CertifiedLists[]> {
    const stopped = await this.#request<CertifiedLists | 'stopped'>('stop');
    for (const child of this.#children) child.disconnect();
    return stopped.filter((lists) => lists !== 'stopped');
  }

  #request<T>(command: LoadCommand): Promise<T[]> {
    return Promise.all(
      this.#children.map((child) => {
        const response = nextMessage<T>(child);
        child.send(command);
        return response;
      }),
    );
  }
}

function nextMessage<T>(child: ChildProcess): Promise<T> {
  return new Promise((resolve, reject) => {
    const onExit = (): void =>
      reject(new Failure('failed', 'A load process exited, so there is no report.'));
    if (child.exitCode !== null) onExit();
    child.once('exit', onExit);
    child.once('message', (response) => {
      child.off('exit', onExit);
      resolve(response as T);
    });
  });
}
