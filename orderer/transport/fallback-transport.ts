/**
 * Combines a preferred transport (RDMA) with a fallback (TCP). A peer that the preferred transport
 * has not reached for a while is connected by the fallback until the preferred one works again. So
 * an orderer with a broken NIC or cable becomes slower, but still votes.
 */
import type { PayloadGate, PeerId, PeerInfo, Receiver, Recipient, Transport } from './transport.ts';

/**
 * A faulty NIC may connect again and again, and fail soon each time. After two connections shorter
 * than this, the next one is used only once it has lasted for this long.
 */
const stableAfterMs = 10_000;
/** Interval of attempts to start the preferred transport: its NIC may appear later. */
const restartDelayMs = 5_000;

/** True if the fallback should connect to this peer now. */
type ShouldConnect = (peer: PeerId) => boolean;

/** Connections of the preferred transport to one peer. */
type ConnectionHistory = {
  connectedAt: number;
  unusableSince: number;
  /** Consecutive connections that lasted for less than `stableAfterMs`. */
  shortConnections: number;
};

export class FallbackTransport implements Transport {
  readonly #preferred: Transport;
  readonly #fallback: Transport;
  readonly #onFailure: (error: Error) => void;
  readonly #histories = new Map<PeerId, ConnectionHistory>();
  /** The peers that either transport has ever reached, and those that the fallback reaches. */
  readonly #knownPeers = new Set<PeerId>();
  readonly #fallbackPeers = new Set<PeerId>();
  readonly #startedAt = performance.now();
  #restartTimer: NodeJS.Timeout | undefined;
  #isClosed = false;

  /**
   * `onFailure` is called once, if the preferred transport cannot be started at first.
   * `failoverDelayMs`: time in which the preferred transport may connect before the fallback is used.
   */
  constructor(
    preferred: Transport,
    createFallback: (shouldConnect: ShouldConnect) => Transport,
    onFailure: (error: Error) => void,
    failoverDelayMs = 3_000,
  ) {
    this.#preferred = preferred;
    this.#onFailure = onFailure;
    this.#fallback = createFallback(
      (peer) =>
        !this.#isReliable(peer) &&
        performance.now() - this.#historyOf(peer).unusableSince >= failoverDelayMs,
    );
  }

  #historyOf(peer: PeerId): ConnectionHistory {
    const history = this.#histories.get(peer) ?? {
      connectedAt: 0,
      unusableSince: this.#startedAt,
      shortConnections: 0,
    };
    this.#histories.set(peer, history);
    return history;
  }

  /** True if the preferred transport is connected to this peer, and its connections last. */
  #isReliable(peer: PeerId): boolean {
    const { connectedAt, shortConnections } = this.#historyOf(peer);
    const isStable = shortConnections < 2 || performance.now() - connectedAt >= stableAfterMs;
    return this.#preferred.isConnected(peer) && isStable;
  }

  #onPreferredChange(peer: PeerId, isUp: boolean): void {
    const history = this.#historyOf(peer);
    const now = performance.now();
    if (isUp) {
      history.connectedAt = now;
      return;
    }
    history.shortConnections =
      now - history.connectedAt < stableAfterMs ? history.shortConnections + 1 : 0;
    if (history.shortConnections < 2) history.unusableSince = now;
  }

  get name(): string {
    return this.#preferred.name;
  }

  get payloadGate(): PayloadGate | undefined {
    return this.#fallbackPeers.size === 0 ? undefined : this.#fallback.payloadGate;
  }

  async start(receiver: Receiver): Promise<void> {
    const createReceiver = (onConnection: Receiver['onConnection']): Receiver => ({
      onConnection,
      onPayload: receiver.onPayload.bind(receiver),
      onProposal: receiver.onProposal.bind(receiver),
      onRegister: receiver.onRegister.bind(receiver),
      onFrame: receiver.onFrame.bind(receiver),
      turn: receiver.turn.bind(receiver),
    });
    const preferredReceiver = createReceiver((peer, isUp) => {
      this.#knownPeers.add(peer);
      this.#onPreferredChange(peer, isUp);
      if (isUp || !this.#fallback.isConnected(peer)) receiver.onConnection(peer, isUp);
    });
    const fallbackReceiver = createReceiver((peer, isUp) => {
      this.#knownPeers.add(peer);
      if (isUp) this.#fallbackPeers.add(peer);
      else this.#fallbackPeers.delete(peer);
      if (isUp || !this.#preferred.isConnected(peer)) receiver.onConnection(peer, isUp);
    });
    await this.#preferred.start(preferredReceiver).catch((error) => {
      this.#onFailure(error);
      this.#scheduleStart(preferredReceiver);
    });
    if (!this.#isClosed) await this.#fallback.start(fallbackReceiver);
  }

  #scheduleStart(receiver: Receiver): void {
    if (this.#isClosed) return;
    this.#restartTimer = setTimeout(() => {
      this.#preferred.start(receiver).catch(() => this.#scheduleStart(receiver));
    }, restartDelayMs);
  }

  isConnected(peer: PeerId): boolean {
    return this.#preferred.isConnected(peer) || this.#fallback.isConnected(peer);
  }

  peerInfo(peer: PeerId): PeerInfo {
    const transport = this.#transportFor(peer);
    const info = transport.peerInfo(peer);
    // The fallback should reach every peer, so its problem is the one to mend.
    const problem = info.problem && (this.#fallback.peerInfo(peer).problem ?? info.problem);
    return { provider: transport.name, ...info, problem };
  }

  #transportFor(peer: PeerId): Transport {
    return this.#fallback.isConnected(peer) && !this.#isReliable(peer)
      ? this.#fallback
      : this.#preferred;
  }

  /** A peer that is connected by both transports receives the record twice, which is harmless. */
  broadcastPayload(parts: readonly Uint8Array[], split: number, hash2?: Uint8Array): void {
    this.#preferred.broadcastPayload(parts, split, hash2);
    this.#fallback.broadcastPayload(parts, split, hash2);
  }

  sendProposal(to: Recipient, bytes: Uint8Array): boolean {
    if (this.#fallbackPeers.size === 0) return this.#preferred.sendProposal(to, bytes);
    return this.#sendToEach(to, (peer) => this.#transportFor(peer).sendProposal(peer, bytes));
  }

  /** Each transport keeps the value, and writes it again when it reconnects. */
  writeRegister(to: Recipient, register: number, bytes: Uint8Array): void {
    this.#preferred.writeRegister(to, register, bytes);
    this.#fallback.writeRegister(to, register, bytes);
  }

  send(to: Recipient, kind: number, bytes: Uint8Array): boolean {
    if (this.#fallbackPeers.size === 0) return this.#preferred.send(to, kind, bytes);
    return this.#sendToEach(to, (peer) => this.#transportFor(peer).send(peer, kind, bytes));
  }

  isCongested(peer: PeerId): boolean {
    return this.#transportFor(peer).isCongested?.(peer) === true;
  }

  isSendingLargeFrame(peer: PeerId): boolean {
    return this.#transportFor(peer).isSendingLargeFrame?.(peer) === true;
  }

  #sendToEach(to: Recipient, send: (peer: PeerId) => boolean): boolean {
    return to === 'all' ? [...this.#knownPeers].map(send).includes(true) : send(to);
  }

  flush(): void {
    this.#preferred.flush();
    this.#fallback.flush();
  }

  ban(peer: PeerId, reason: string): void {
    this.#preferred.ban(peer, reason);
    this.#fallback.ban(peer, reason);
  }

  counters(): Readonly<Record<string, number>> {
    const sum = { ...this.#preferred.counters() };
    for (const [name, count] of Object.entries(this.#fallback.counters()))
      sum[name] = (sum[name] ?? 0) + count;
    return sum;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    clearTimeout(this.#restartTimer);
    await Promise.all([this.#preferred.close(), this.#fallback.close()]);
  }
}
