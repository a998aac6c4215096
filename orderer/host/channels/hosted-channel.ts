/**
 * A channel that this orderer has joined, as the main thread sees it. It is opened again after a
 * failure, as a supervisor would start a process again: the new run finds out what is on the disk.
 */

import type { ChannelStatus, ChannelSummary } from '../../../api/port.ts';
import type { Log } from '../../observability/log.ts';
import { describeError } from '../../observability/log-output.ts';
import { HealthWatch } from './channel-health.ts';
import { addChannel, removeChannel } from './channel-memory.ts';
import type { ChannelRun, RunEvent, RunningChannel } from './channel-run.ts';
import type { ThreadCalls } from './thread-calls.ts';

export type HostedChannelOptions<Event, Calls> = {
  readonly name: string;
  readonly log: Log;
  /** Begins a run, in this thread or another one. */
  readonly run: (onEvent: (event: RunEvent<Event, RunningChannel<Calls>>) => void) => ChannelRun;
  /** Receives the events of the kind of the channel. */
  readonly onEvent?: (event: Event) => void;
  /** Called about once a second while the opening takes long, and makes progress. */
  readonly onOpening?: () => void;
  readonly onStatus?: (status: ChannelStatus) => void;
  /** Returns true if it has dealt with the failure: the channel is then not opened again. */
  readonly onFailure?: (error: Error) => boolean;
};

/** The pause before a failed channel is opened again doubles, until a run lasts for the longest. */
const pauseMs = { first: 1_000, longest: 60_000 };

export class HostedChannel<Event = never, Calls extends ThreadCalls = Record<never, never>> {
  readonly name: string;
  readonly health = new HealthWatch();
  status: ChannelStatus = 'inactive';
  /** Undefined unless the status is `active`. */
  running: RunningChannel<Calls> | undefined;
  readonly #options: HostedChannelOptions<Event, Calls>;
  /** `ended` resolves when the run has released the folder. */
  #run: (ChannelRun & { readonly ended: Promise<void> }) | undefined;
  #lastHeight = 0;
  #pauseMs = pauseMs.first;
  #reopenTimer: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(options: HostedChannelOptions<Event, Calls>) {
    this.name = options.name;
    this.#options = options;
  }

  get height(): number {
    return this.running?.port.height ?? this.#lastHeight;
  }

  get summary(): ChannelSummary {
    const { name, status, height } = this;
    return { name, status, height, checks: this.running?.checks?.() ?? this.health.checks };
  }

  /** Empty while the channel does not run. */
  async metrics(): ReturnType<RunningChannel<Calls>['metrics']> {
    return (await this.running?.metrics()) ?? [];
  }

  /** Resolves when the channel is open or copies earlier blocks, or has failed. */
  open(): Promise<void> {
    this.#isClosed = false;
    addChannel(this);
    return new Promise((resolve) => {
      const startMs = performance.now();
      let onEnded: () => void;
      let shouldReopen = false;
      const run = this.#options.run((event) => {
        if (event.kind === 'failed') shouldReopen ||= this.#onFailure(event.error);
        else this.#onEvent(event);
        if (!['checks', 'own', 'opening', 'memory'].includes(event.kind)) resolve();
        if (event.kind !== 'closed') return;
        onEnded();
        if (shouldReopen && !this.#isClosed) this.#reopenLater(performance.now() - startMs);
      });
      this.#run = { ...run, ended: new Promise((resolve) => (onEnded = resolve)) };
    });
  }

  /** Everything certified is on disk when it resolves. */
  async close(): Promise<void> {
    this.#isClosed = true;
    clearTimeout(this.#reopenTimer);
    this.#run?.close();
    await this.#run?.ended;
    if (this.#isClosed) removeChannel(this);
  }

  /** Closes a channel that runs, and opens it again at once. */
  async restart(): Promise<void> {
    const run = this.#run;
    if (run === undefined || this.status === 'failed') return;
    run.close();
    await run.ended;
    const isReopening = this.#run !== undefined || (this.status as ChannelStatus) === 'failed';
    if (!this.#isClosed && !isReopening) await this.open();
  }

  /** Passes on a changed setup now. */
  refresh(): void {
    this.#run?.refresh?.();
  }

  #onEvent(event: Exclude<RunEvent<Event, RunningChannel<Calls>>, { kind: 'failed' }>): void {
    switch (event.kind) {
      case 'own':
        this.#options.onEvent?.(event.event);
        break;
      case 'checks':
        if (this.height > this.#lastHeight) this.health.onBlock();
        this.#lastHeight = this.height;
        this.health.onChecks(event.checks);
        break;
      case 'onboarding':
        this.health.onOnboarding();
        this.#setStatus('onboarding');
        break;
      case 'opening':
        this.health.onOpening(event.check);
        this.#options.onOpening?.();
        break;
      case 'damaged':
        void this.restart();
        break;
      case 'memory':
        addChannel(this, event.shareBytesMin);
        break;
      case 'open':
        this.#setStatus('active', event.channel);
        break;
      case 'closed':
        this.#run = undefined;
        if (this.status === 'failed') break;
        this.health.onStop();
        this.#setStatus('inactive');
        break;
      default:
        event satisfies never;
    }
  }

  /** Returns true if the channel is to be opened again. */
  #onFailure(error: Error): boolean {
    const isHandled = this.#options.onFailure?.(error) === true;
    const why = describeError(error);
    if (!isHandled)
      this.#options.log({ level: 'error', message: 'channel failed', channel: this.name, why });
    this.health.onFailure(why);
    this.#setStatus('failed');
    return !isHandled;
  }

  #reopenLater(runMs: number): void {
    if (runMs >= pauseMs.longest) this.#pauseMs = pauseMs.first;
    this.#reopenTimer = setTimeout(() => void this.open(), this.#pauseMs);
    this.#pauseMs = Math.min(2 * this.#pauseMs, pauseMs.longest);
  }

  #setStatus(status: ChannelStatus, running?: RunningChannel<Calls>): void {
    this.#lastHeight = this.height;
    this.running = running;
    if (this.status === status) return;
    this.status = status;
    this.#options.onStatus?.(status);
  }
}
