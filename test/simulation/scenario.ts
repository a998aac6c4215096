/**
 * A simulated cluster in which only those events occur that a test triggers: fast links and disks,
 * correct clocks, no random faults. The invariant checker is active, and a violation makes the next
 * call throw.
 */

import { setImmediate } from 'node:timers/promises';
import type { Channel } from '../../orderer/channel/channel.ts';
import type { SharedState } from '../../orderer/consensus/shared/state.ts';
import type { ConsensusStatus } from '../../orderer/consensus/status.ts';
import { SimulatedClients } from './clients.ts';
import type { ProfileOverrides } from './run-profile.ts';
import { recover, recoverWithoutClients, type SimulationOptions } from './simulate.ts';
import { SimulatedCluster } from './simulated-cluster.ts';
import type { SimulatedOrderer } from './simulated-orderer.ts';

/** Virtual time in which an awaited condition must become true. */
const timeoutMs = 60_000;

function calmProfile(n: number): ProfileOverrides {
  return {
    n,
    mode: 'sync',
    writers: 'anyone',
    byzantine: new Map(),
    incidents: [],
    travelMs: 1,
    syncMs: 1,
    ledgerMs: 5,
    readMs: 1,
    checkMs: 1,
    ringLoss: 0,
    clocks: Array.from({ length: n }, () => 0),
    poolBytesMax: 2 ** 20,
    settings: {
      window: 16,
      checkpointInterval: 8,
      depth: 8,
      batchEnvelopesMax: 10,
      referencesMax: 64,
      blockEnvelopesMax: 100,
      uncertifiedBytesMax: 2 ** 20,
      duplicateWindow: 10_000,
      verify: 'weak-quorum',
      fastPath: true,
      strictBlocks: true,
      hardened: true,
    },
  };
}

export class Scenario {
  readonly cluster: SimulatedCluster;
  readonly clients: SimulatedClients;

  private constructor({ profile = {}, ...options }: SimulationOptions) {
    const { settings, ...profileDefaults } = calmProfile(profile.n ?? 4);
    const overrides = {
      ...profileDefaults,
      ...profile,
      settings: { ...settings, ...profile.settings },
    };
    this.cluster = new SimulatedCluster(1n, { ...options, profile: overrides });
    this.clients = new SimulatedClients(this.cluster);
  }

  /** Resolves when all orderers run, are connected, and may vote. */
  static async start(options: SimulationOptions = {}): Promise<Scenario> {
    const scenario = new Scenario(options);
    for (const orderer of scenario.orderers) orderer.start();
    // Starting takes turns of the real event loop; virtual time must not run ahead of them.
    const isUp = ({ channel }: SimulatedOrderer): boolean =>
      channel !== undefined &&
      (channel.protocolState as SharedState).ticks > 1 &&
      !channel.consensus.isAwaitingPeerHistory;
    while (!scenario.orderers.every(isUp)) {
      await setImmediate();
      await scenario.advance(1);
    }
    return scenario;
  }

  /** Starts an orderer that is down, and resolves when its channel runs. */
  async startAndWait(id: number): Promise<void> {
    const orderer = this.orderers[id] as SimulatedOrderer;
    orderer.start();
    while (((orderer.channel?.protocolState as SharedState | undefined)?.ticks ?? 0) === 0) {
      await setImmediate();
      await this.advance(1);
    }
  }

  get orderers(): readonly SimulatedOrderer[] {
    return this.cluster.orderers;
  }

  /** Virtual time, ms. */
  get now(): number {
    return this.cluster.eventQueue.now;
  }

  /** Number of certified blocks, block 0 included. */
  get height(): number {
    return this.cluster.checker.height;
  }

  /** The channel of a running orderer. Throws if the orderer is down. */
  channelOf(id: number): Channel {
    const { channel } = this.orderers[id] as SimulatedOrderer;
    if (channel === undefined) throw new Error(`orderer ${id} is down`);
    return channel;
  }

  replicaOf(id: number): ConsensusStatus {
    return this.channelOf(id).consensus;
  }

  /** Number of blocks that an orderer delivers, block 0 included. */
  heightOf(id: number): number {
    return this.channelOf(id).deliver.height;
  }

  /** The highest view of any correct orderer. */
  get view(): number {
    const correct = this.orderers.filter(({ isCorrect }) => isCorrect);
    return Math.max(...correct.map(({ channel }) => channel?.consensus.view ?? 0));
  }

  /** Submits this many envelopes to one orderer. */
  submit(ordererId: number, count = 1, dataBytes?: number): void {
    void this.clients.submit(this.orderers[ordererId] as SimulatedOrderer, count, dataBytes);
  }

  /** Submits the same envelope to several orderers. */
  submitToAll(...ordererIds: readonly number[]): void {
    void this.clients.submitToAll(
      ordererIds.map((ordererId) => this.orderers[ordererId] as SimulatedOrderer),
    );
  }

  /** Advances virtual time. */
  async advance(ms: number): Promise<void> {
    await this.cluster.run(ms);
    this.#throwOnFailure();
  }

  /** Advances virtual time until the condition is true, which is checked every `stepMs`. */
  async waitUntil(condition: string, isDone: () => boolean, stepMs?: number): Promise<void> {
    const hasHappened = await this.cluster.run(timeoutMs, isDone, stepMs);
    this.#throwOnFailure();
    if (!hasHappened) throw new Error(`timeout while waiting: ${condition}`);
  }

  /**
   * Waits until all envelopes are certified that orderers accepted and did not lose in a restart.
   */
  async waitUntilCertified(): Promise<void> {
    await this.waitUntil(
      'all accepted envelopes are certified',
      () => this.clients.uncertifiedEnvelopes === 0,
    );
  }

  /** Ends all faults except Byzantine behaviour, and fails if the cluster does not recover. */
  async recover(): Promise<void> {
    await recover(this.cluster, this.clients);
    this.#throwOnFailure();
  }

  /** The same without new envelopes: each block that was signed or reported must reach all ledgers. */
  async recoverWithoutClients(): Promise<void> {
    await recoverWithoutClients(this.cluster, this.clients);
    this.#throwOnFailure();
  }

  #throwOnFailure(): void {
    if (this.cluster.failures.length > 0) throw new Error(this.cluster.failures.join('\n'));
  }
}
