/**
 * A process that generates load. Closed loop: a fixed number of requests is in flight, and the next
 * one is sent when one is confirmed. Open loop: requests are sent at fixed times. `load-processes.ts`
 * starts and controls it.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { openSetRequests } from '../coordination/set-requests.ts';
import type { LoadPlan } from '../load-plans.ts';
import { type LoadRequests, openPuts, openSubmissions } from '../load-requests.ts';
import type { CertifiedLists } from '../rest/envelope-generator.ts';
import { Histogram } from './histogram.ts';

export type LoadCommand = 'start' | 'take' | 'stop';

/** Results since the last command `take`. */
export type LoadResults = {
  readonly transactions: number;
  /** Rejected transactions, counted once per attempt. */
  readonly rejected: number;
  /** From the time at which a request was due until it was confirmed. */
  readonly latencies: Float64Array;
  /** From the last attempt to send a request until it was confirmed. */
  readonly lastAttempts: Float64Array;
};

/** Time that requests in flight have to be confirmed when the load stops. */
const drainTimeoutMs = 10_000;

function openRequests(plan: LoadPlan): LoadRequests {
  switch (plan.service) {
    case 'verbatim':
      return openSubmissions(plan);
    case 'etcd':
      return openPuts(plan);
    case 'zookeeper':
      return openSetRequests(plan);
    default:
      return plan satisfies never;
  }
}

class LoadGenerator {
  readonly #plan: LoadPlan;
  readonly #requests: LoadRequests;
  readonly #confirmedNumbers: number[] = [];
  #latencies = new Histogram();
  #lastAttempts = new Histogram();
  #confirmedRequests = 0;
  #rejected = 0;
  #nextDueMs = 0;
  #loops: readonly Promise<void>[] = [];
  #isStopping = false;

  constructor(plan: LoadPlan) {
    this.#plan = plan;
    this.#requests = openRequests(plan);
  }

  start(): void {
    this.#nextDueMs = performance.now() + this.#plan.startDelayMs;
    this.#loops = Array.from({ length: this.#plan.connections }, () => this.#sendRequests());
  }

  takeResults(): LoadResults {
    const results = {
      transactions: this.#confirmedRequests * this.#plan.perRequest,
      rejected: this.#rejected * this.#plan.perRequest,
      latencies: this.#latencies.counts,
      lastAttempts: this.#lastAttempts.counts,
    };
    this.#latencies = new Histogram();
    this.#lastAttempts = new Histogram();
    this.#confirmedRequests = 0;
    this.#rejected = 0;
    return results;
  }

  async stop(): Promise<CertifiedLists | 'stopped'> {
    this.#isStopping = true;
    await Promise.race([Promise.all(this.#loops), sleep(drainTimeoutMs)]);
    this.#requests.stop();
    return this.#requests.certifiedLists?.(this.#confirmedNumbers) ?? 'stopped';
  }

  async #sendRequests(): Promise<void> {
    const request = this.#requests.create();
    while (!this.#isStopping) {
      const dueMs = await this.#waitUntilDue();
      const firstNumber = this.#requests.renew(request);
      const attempts = await this.#requests.sendUntilConfirmed(request);
      if (attempts === undefined) return;
      this.#rejected += attempts.rejected;
      // Measure from the due time: waiting for a free connection is part of the client's latency.
      const now = performance.now();
      this.#latencies.record(now - dueMs);
      this.#lastAttempts.record(now - attempts.lastSentMs);
      this.#confirmedNumbers.push(firstNumber);
      this.#confirmedRequests++;
    }
  }

  /** Waits until the next request is due, and returns its due time. */
  async #waitUntilDue(): Promise<number> {
    const { intervalMs } = this.#plan;
    if (intervalMs === 0) return performance.now();
    const dueMs = this.#nextDueMs;
    this.#nextDueMs += intervalMs;
    const waitMs = dueMs - performance.now();
    if (waitMs > 0) await sleep(waitMs);
    return dueMs;
  }
}

process.once('disconnect', () => process.exit());
process.once('uncaughtException', ({ message }) => {
  console.error(`\nThe load generator failed: ${message}`);
  process.exit(1);
});
const generator = new LoadGenerator(JSON.parse(process.argv[2] ?? '') as LoadPlan);
const sendToParent = (
  message: LoadResults | CertifiedLists | 'stopped' | 'ready',
): boolean | undefined => process.send?.(message);
process.on('message', async (command: LoadCommand) => {
  if (command === 'start') generator.start();
  else if (command === 'take') sendToParent(generator.takeResults());
  else sendToParent(await generator.stop());
});
sendToParent('ready');
