/**
 * A channel of the host as Fabric's services see it in the main thread: with its config, its leader and
 * Fabric's log lines. It follows the events of `channel-kind.ts`.
 */
import { strict as assert } from 'node:assert';
import { ChannelStoppedError } from '../../api/port.ts';
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import { encodeList } from '../../ledger/envelope.ts';
import {
  countersOfBlock,
  type FabricConfig,
  fabricConfigOfBlock,
  lastUpdateOfBlock,
} from '../../ledger/fabric/config.ts';
import {
  HostedChannel,
  type HostedChannelOptions,
} from '../../orderer/host/channels/hosted-channel.ts';
import type { Log } from '../../orderer/observability/log.ts';
import type { Token } from '../hsm/token.ts';
import type { Channel, OnOrderResult, OrderResult } from './channel.ts';
import type { FabricCalls, FabricEvent } from './channel-kind.ts';
import { ClusterLog } from './cluster-log.ts';
import { ClusterWatch } from './cluster-watch.ts';
import { type Credentials, isListed, isNamed } from './own-credentials.ts';
import { PendingOrders } from './pending-orders.ts';
import { SpareCopies } from './spare-copies.ts';

/** The options that all channels of an orderer have in common. */
export type CommonOptions = {
  /** A channel refuses envelopes when it could order none for this long. Default: never. */
  readonly standstillMs?: number;
  /** The HSM that has the key of the identity, if there is one. */
  readonly token?: Token | undefined;
  readonly log: Log;
  /** The logs of Fabric's components. Default: `log`. */
  readonly logs?: (component: string) => Log;
};

type FabricChannelOptions = CommonOptions &
  Pick<HostedChannelOptions<FabricEvent, FabricCalls>, 'name' | 'run'> & {
    /** The config with which this orderer joined; undefined if its file is damaged. */
    readonly config: FabricConfig | undefined;
    readonly credentials: readonly Credentials[];
    /** Relation, status, config or `hasLostLeader` have changed. */
    readonly onChange: () => void;
  };

export class FabricChannel implements Channel {
  readonly name: string;
  readonly hosted: HostedChannel<FabricEvent, FabricCalls>;
  readonly consenters: ClusterWatch;
  lastUpdate: Uint8Array | undefined;
  counters: Channel['counters'] = [];
  relation: Channel['relation'];
  height = 0;
  #config: FabricConfig | undefined;
  #newestCredentials: Credentials;
  readonly #options: FabricChannelOptions;
  readonly #clusterLog: ClusterLog;
  readonly #listeners = new Set<(height: number) => void>();
  readonly #orders = new PendingOrders(async (...list) => this.calls.order(...list));
  /** A list is answered as a whole, so spare copies get separate lists and delay no other result. */
  readonly #spareOrders = new PendingOrders(async (...list) => this.calls.orderSpare(...list));
  readonly #spareCopies = new SpareCopies({
    order: (envelope, onResult) => this.#orders.add(envelope, onResult),
    orderSpare: (envelope, onResult) => this.#spareOrders.add(envelope, onResult),
    probe: async (envelope) => this.calls.probe(encodeList([envelope])),
    nowMs: () => performance.now(),
  });
  readonly #counts = { transactions: 0, configs: 0 };

  constructor(options: FabricChannelOptions) {
    const { name, log, logs = () => log, run, config, credentials, onChange } = options;
    this.name = name;
    this.#config = config;
    this.#newestCredentials = credentials.at(-1)!;
    this.#options = options;
    this.#clusterLog = new ClusterLog(this, logs);
    this.consenters = new ClusterWatch(this.#clusterLog, onChange);
    this.relation = config && !isListed(config, credentials) ? 'follower' : 'consenter';
    this.hosted = new HostedChannel({
      name,
      log,
      run,
      onEvent: (event) => this.#onEvent(event),
      onStatus: (status) => {
        if (status === 'failed' || status === 'inactive') this.consenters.stop();
        onChange();
      },
    });
  }

  /** False until a damaged channel has been opened. Fabric's services cannot use it before. */
  get hasConfig(): boolean {
    return this.#config !== undefined;
  }

  get config(): FabricConfig {
    assert(this.#config !== undefined, 'the services get only channels with a config');
    return this.#config;
  }

  get lacksListedKey(): boolean {
    // Before it is active, its config may be one that a later one has replaced.
    const isFollowing = this.relation === 'follower' && this.status === 'active';
    return isFollowing && isNamed(this.config, this.#newestCredentials);
  }

  get status(): Channel['status'] {
    return this.hosted.status;
  }

  get health(): Channel['health'] {
    return this.hosted.health;
  }

  get submitted(): Channel['submitted'] {
    return { ...this.#counts, failures: this.#orders.failures + this.#spareOrders.failures };
  }

  get calls(): FabricCalls {
    const { running } = this.hosted;
    if (running === undefined)
      throw new ChannelStoppedError(`channel ${this.name} is ${this.status}`);
    return running.calls;
  }

  metrics(): ReturnType<HostedChannel['metrics']> {
    return this.hosted.metrics();
  }

  order(envelope: Uint8Array, isConfig = false): Promise<OrderResult> {
    this.#counts[isConfig ? 'configs' : 'transactions']++;
    return new Promise((resolve) => this.#order(envelope, undefined, resolve));
  }

  orderForClient(
    envelope: Uint8Array,
    connection: object | undefined,
    onResult: OnOrderResult,
  ): void {
    this.#counts.transactions++;
    this.#order(envelope, connection, onResult);
  }

  #order(envelope: Uint8Array, connection: object | undefined, onResult: OnOrderResult): void {
    const obstacle = this.#findObstacle();
    if (obstacle !== undefined) onResult(this.#orders.refuse(obstacle));
    else if (connection === undefined) this.#orders.add(envelope, onResult);
    else this.#spareCopies.order(envelope, connection, onResult);
  }

  /** Why the channel takes no envelope now; undefined if it does. */
  #findObstacle(): string | undefined {
    if (this.status !== 'active') return `channel ${this.name} is not running`;
    if (this.#options.token?.problem !== undefined)
      return 'the HSM of this orderer cannot sign: use another orderer';
    if (this.hosted.health.blockedMs < (this.#options.standstillMs ?? Infinity)) return undefined;
    return `channel ${this.name} cannot order: /readyz at the operations port names the cause`;
  }

  async blocks(from: number, countMax: number, bytesMax: number): Promise<readonly Uint8Array[]> {
    try {
      return await this.calls.blocksForPeers(from, countMax, bytesMax);
    } catch (error) {
      const [level, why] = ['error', (error as Error).message] as const;
      if (!(error instanceof ChannelStoppedError))
        this.#options.log({ level, message: 'blocks not read', channel: this.name, why });
      return [];
    }
  }

  async confirmedHeight(): Promise<number | undefined> {
    // A channel that has stopped cannot rule out newer blocks.
    return this.hosted.running?.calls.confirmedHeight().catch(() => undefined);
  }

  onHeight(listener: (height: number) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** The channel signs with renewed credentials as soon as its config lists them. */
  async onRenewedCredentials(credentials: Credentials): Promise<void> {
    this.#newestCredentials = credentials;
    this.hosted.refresh();
    // The config was changed before the files: only a new start takes part with the new key.
    if (this.relation === 'follower' && isListed(this.config, [credentials]))
      await this.hosted.restart();
  }

  /** Ignores the configs before the one with which this orderer joined. */
  #setConfig(block: Uint8Array, isConsenter: boolean): void {
    const config = fabricConfigOfBlock(fastestCrypto, block);
    if (config.sequence < (this.#config?.sequence ?? 0)) return;
    this.#config = config;
    this.lastUpdate = lastUpdateOfBlock(block);
    this.counters = countersOfBlock(config, block);
    this.relation = isConsenter ? 'consenter' : 'follower';
    this.#options.onChange();
  }

  #onEvent(event: FabricEvent): void {
    switch (event.kind) {
      case 'height':
        if (event.height === this.height) break;
        if (this.consenters.leader !== 0) this.#clusterLog.onBlock(event.height - 1);
        this.height = event.height;
        for (const listener of [...this.#listeners]) listener(event.height);
        break;
      case 'config':
        this.#setConfig(event.block, event.self > 0);
        this.consenters.onConfig(event.ids, event.self);
        break;
      case 'cluster-report':
        this.consenters.onClusterReport(event.report);
        break;
      default:
        event satisfies never;
    }
  }
}
