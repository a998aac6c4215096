/** A channel that runs in a thread of its own (`channel-thread.ts`), as the main thread sees it. */
import { Worker } from 'node:worker_threads';
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import type { FabricConfig } from '../../ledger/fabric/config.ts';
import { fabricConfigOfBlock, lastUpdateOfBlock } from '../../ledger/fabric/config.ts';
import { HealthWatch } from '../../orderer/host/channels/channel-health.ts';
import type { Log } from '../../orderer/observability/log.ts';
import type { DurationName } from '../../orderer/observability/metrics.ts';
import type { SharedPorts } from '../../orderer/transport/shared-port.ts';
import type { Channel, OrderResult } from './channel.ts';
import { ClusterLog } from './cluster-log.ts';
import { ClusterWatch } from './cluster-watch.ts';
import { isListed } from './own-credentials.ts';
import { PendingOrders } from './pending-orders.ts';
import type { RestartAnswer, RestartStep } from './restart-steps.ts';
import type {
  ChannelEvent,
  Command,
  Credentials,
  RestOptions,
  ThreadSetup,
} from './thread-messages.ts';

export type ThreadChannelOptions = {
  readonly name: string;
  readonly setup: Omit<ThreadSetup, 'sharedPorts'>;
  readonly ports: SharedPorts;
  /** The config with which this orderer joined, until the thread has read its ledger. */
  readonly config: FabricConfig;
  /** Envelopes are refused when none could be ordered for this long. */
  readonly standstillMs: number;
  readonly log: Log;
  /** The log of another component. */
  readonly logs: (component: string) => Log;
  /** Relation, status, config or `hasLostLeader` have changed. */
  readonly onChange: () => void;
  /** Blocks are on disk, after as many seconds since their certificate. */
  readonly onStored: (seconds: readonly number[]) => void;
  readonly onDurations: (name: DurationName, seconds: readonly number[]) => void;
};

/** Pauses before a channel that failed is opened again, ms. */
const restartPauses = { first: 1_000, longest: 60_000 };

export class ThreadChannel implements Channel {
  readonly name: string;
  config: FabricConfig;
  lastUpdate: Uint8Array | undefined;
  relation: Channel['relation'];
  status: Channel['status'] = 'inactive';
  height = 0;
  readonly consenters: ClusterWatch;
  readonly health = new HealthWatch();
  readonly #options: ThreadChannelOptions;
  readonly #credentials: Credentials[];
  readonly #clusterLog: ClusterLog;
  readonly #listeners = new Set<(height: number) => void>();
  #worker: Worker | undefined;
  #nextId = 0;
  readonly #orders = new PendingOrders((id, list) =>
    this.#send({ kind: 'order', id, list }, [list.buffer]),
  );
  readonly #reading = new Map<number, (blocks: readonly Uint8Array[]) => void>();
  readonly #restarting = new Map<number, (answer: RestartAnswer) => void>();
  /** The socket of the REST interface, from the first call of `openRest` until the thread ends. */
  #rest: Promise<string | undefined> | undefined;
  #onRest: ((socket: string | undefined) => void) | undefined;
  #restartPauseMs = restartPauses.first;
  #restartTimer: NodeJS.Timeout | undefined;
  #closed: Promise<void> | undefined;
  #onClosed: (() => void) | undefined;
  #onRestart: ((opened: Promise<void>) => void) | undefined;

  constructor(options: ThreadChannelOptions) {
    this.name = options.name;
    this.config = options.config;
    this.#options = options;
    this.#clusterLog = new ClusterLog(this, options.logs);
    this.consenters = new ClusterWatch(this.#clusterLog, options.onChange);
    this.#credentials = [...options.setup.credentials];
    this.relation = isListed(this.config, this.#credentials) ? 'consenter' : 'follower';
  }

  /** Resolves when the channel is open or fetches earlier blocks, or has failed for the first time. */
  open(): Promise<void> {
    this.#closed = undefined;
    this.#onClosed = undefined;
    const { setup, ports, log } = this.#options;
    const sharedPorts = ports.connectChannel();
    const workerData: ThreadSetup = { ...setup, credentials: this.#credentials, sharedPorts };
    const worker = new Worker(new URL('./channel-thread.js', import.meta.url), {
      workerData,
      transferList: [sharedPorts],
    });
    this.#worker = worker;
    return new Promise((resolve) => {
      let failure = 'its thread has ended';
      worker.on('message', (event: ChannelEvent) => {
        if (event.kind === 'failed') failure = event.why;
        this.#onEvent(event);
        if (event.kind === 'open') this.#restartPauseMs = restartPauses.first;
        if (event.kind === 'open' || event.kind === 'onboarding') resolve();
      });
      worker.on('error', (error) => {
        failure = error.message;
      });
      worker.on('exit', () => {
        this.#worker = undefined;
        this.consenters.stop();
        this.#releaseAll();
        resolve();
        const onRestart = this.#onRestart;
        this.#onRestart = undefined;
        if (this.#closed !== undefined || onRestart !== undefined) {
          this.health.onStop();
          this.#setStatus('inactive');
          this.#onClosed?.();
          onRestart?.(this.#closed ?? this.open());
          return;
        }
        log({ level: 'error', message: 'channel failed', channel: this.name, why: failure });
        this.health.onFailure(failure);
        this.#setStatus('failed');
        this.#restartTimer = setTimeout(() => void this.open(), this.#restartPauseMs);
        this.#restartPauseMs = Math.min(2 * this.#restartPauseMs, restartPauses.longest);
      });
    });
  }

  /** Ends the thread. Everything certified is on disk then. */
  close(): Promise<void> {
    clearTimeout(this.#restartTimer);
    this.#closed ??= new Promise((resolve) => {
      this.#onClosed = resolve;
      if (this.#worker === undefined) resolve();
      else this.#send({ kind: 'close' });
    });
    return this.#closed;
  }

  get submitted(): Channel['submitted'] {
    return this.#orders.counts;
  }

  order(envelope: Uint8Array, isConfig = false): Promise<OrderResult> {
    const orders = this.#orders;
    if (isConfig) orders.counts.configs++;
    else orders.counts.transactions++;
    if (this.#worker === undefined || this.status !== 'active')
      return orders.refuse(`channel ${this.name} is not running`);
    if (this.health.blockedMs < this.#options.standstillMs) return orders.add(envelope);
    return orders.refuse(
      `channel ${this.name} cannot order: /readyz at the operations port names the cause`,
    );
  }

  blocks(from: number, countMax: number, bytesMax: number): Promise<readonly Uint8Array[]> {
    if (this.#worker === undefined) return Promise.resolve([]);
    const id = this.#nextId++;
    this.#send({ kind: 'read', id, from, countMax, bytesMax });
    return new Promise((resolve) => this.#reading.set(id, resolve));
  }

  restart(step: RestartStep): Promise<RestartAnswer> {
    if (this.#worker === undefined || this.status !== 'active')
      return Promise.resolve({ kind: 'refused', why: `channel ${this.name} is ${this.status}` });
    const id = this.#nextId++;
    this.#send({ kind: 'restart', id, step });
    return new Promise((resolve) => this.#restarting.set(id, resolve));
  }

  onHeight(listener: (height: number) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * The Unix socket of the channel's REST interface, which the first call opens. Undefined while the
   * channel does not run.
   */
  openRest(options: RestOptions): Promise<string | undefined> {
    const isReady = this.height > 0 && this.status !== 'onboarding';
    if (this.#worker === undefined || !isReady) return Promise.resolve(undefined);
    this.#rest ??= new Promise((resolve) => {
      this.#onRest = resolve;
      this.#send({ kind: 'rest', options });
    });
    return this.#rest;
  }

  /** The channel signs with renewed credentials as soon as its config lists them. */
  async addCredentials(credentials: Credentials): Promise<void> {
    this.#credentials.push(credentials);
    this.#send({ kind: 'credentials', credentials });
    // The config was changed before the files: only a new start takes part with the new key.
    if (this.relation === 'consenter' || !isListed(this.config, [credentials])) return;
    if (this.#worker === undefined || this.#closed !== undefined) return;
    await new Promise<void>((resolve) => {
      this.#onRestart = resolve;
      this.#send({ kind: 'close' });
    });
  }

  #send(command: Command, transfer: ArrayBuffer[] = []): void {
    this.#worker?.postMessage(command, transfer);
  }

  #setStatus(status: Channel['status']): void {
    if (this.status === status) return;
    this.status = status;
    this.#options.onChange();
  }

  /** Ignores the configs before the one with which this orderer joined. */
  #setConfig(block: Uint8Array, isConsenter: boolean): void {
    const config = fabricConfigOfBlock(fastestCrypto, block);
    if (config.sequence < this.config.sequence) return;
    this.config = config;
    this.lastUpdate = lastUpdateOfBlock(block);
    this.relation = isConsenter ? 'consenter' : 'follower';
    this.#options.onChange();
  }

  #onEvent(event: ChannelEvent): void {
    switch (event.kind) {
      case 'height':
        if (event.height === this.height) break;
        if (this.consenters.leader !== 0) this.#clusterLog.onBlock(event.height - 1);
        if (event.height > this.height) this.health.onBlock();
        this.height = event.height;
        for (const listener of [...this.#listeners]) listener(event.height);
        break;
      case 'stored':
        this.#options.onStored(event.seconds);
        break;
      case 'durations':
        this.#options.onDurations(event.name, event.seconds);
        break;
      case 'config':
        this.#setConfig(event.block, event.self > 0);
        this.consenters.onConfig(event.ids, event.self);
        break;
      case 'cluster-report':
        this.consenters.onClusterReport(event.report);
        break;
      case 'checks':
        this.health.onChecks(event.checks, event.isRebuilding);
        break;
      case 'onboarding':
        this.health.onOnboarding();
        this.#setStatus('onboarding');
        break;
      case 'open':
        this.#setStatus('active');
        break;
      case 'ordered':
        this.#orders.onResults(event.id, event.results);
        break;
      case 'blocks':
        this.#reading.get(event.id)?.(event.blocks);
        this.#reading.delete(event.id);
        break;
      case 'rest':
        this.#onRest?.(event.socket);
        break;
      case 'restart':
        this.#restarting.get(event.id)?.(event.answer);
        this.#restarting.delete(event.id);
        break;
      case 'log':
        this.#options.log({ ...event.entry, channel: this.name });
        break;
      case 'failed':
      case 'closed':
        break; // The thread ends.
      default:
        event satisfies never;
    }
  }

  /** The thread has ended: nothing that waits for it gets a result. */
  #releaseAll(): void {
    const why = `channel ${this.name} has stopped: the transaction may or may not be ordered`;
    this.#orders.failAll(why);
    for (const resolve of this.#reading.values()) resolve([]);
    this.#reading.clear();
    for (const resolve of this.#restarting.values())
      resolve({ kind: 'refused', why: `channel ${this.name} has stopped` });
    this.#restarting.clear();
    this.#onRest?.(undefined);
    this.#rest = undefined;
  }
}
