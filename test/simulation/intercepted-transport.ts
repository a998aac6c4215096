/**
 * The transport that a simulated orderer uses. It reports everything that the orderer sends to an
 * observer. If the orderer is Byzantine, its interceptor changes, adds or drops messages here.
 */
import type {
  PayloadGate,
  PeerId,
  PeerInfo,
  Receiver,
  Recipient,
  Transport,
} from '../../orderer/transport/transport.ts';
import { ringBytes, rings } from '../../rdma-binding/interface.ts';
import type { Interceptor, WireMessage } from './byzantine/interceptor.ts';
import type { SimulatedTransport } from './simulated-transport.ts';

/** Receives everything that the orderer sends, before an interceptor changes it. */
export interface TransportObserver {
  onProposal(to: PeerId, bytes: Uint8Array): void;
  onRegister(to: PeerId, bytes: Uint8Array): void;
  onFrame(to: PeerId, kind: number, bytes: Uint8Array): void;
  onPayload(bytes: Uint8Array): void;
  /** What a Byzantine orderer sends after its interceptor. */
  onIntercepted(message: WireMessage): void;
  onBan(peer: PeerId, reason: string): void;
  /** The interceptor changed, added or dropped a message. */
  onByzantineAction(): void;
}

export class InterceptedTransport implements Transport {
  readonly name = 'simulation';
  readonly #transport: SimulatedTransport;
  readonly #observer: TransportObserver;
  readonly #interceptor: Interceptor | undefined;
  /** Lets an injected bug wrap the channel's receiver. */
  readonly #wrapReceiver: (receiver: Receiver) => Receiver;
  #receiver: Receiver | undefined;
  #isClosed = false;

  constructor(
    transport: SimulatedTransport,
    observer: TransportObserver,
    interceptor: Interceptor | undefined,
    wrapReceiver: (receiver: Receiver) => Receiver,
  ) {
    this.#transport = transport;
    this.#observer = observer;
    this.#interceptor = interceptor;
    this.#wrapReceiver = wrapReceiver;
  }

  start(receiver: Receiver): Promise<void> {
    const wrapped = this.#wrapReceiver(receiver);
    this.#receiver = wrapped;
    return this.#transport.start(
      this.#interceptor === undefined
        ? wrapped
        : this.#interceptReceiver(wrapped, this.#interceptor),
    );
  }

  /** Drops the messages that the interceptor withholds from its own channel. */
  #interceptReceiver(receiver: Receiver, interceptor: Interceptor): Receiver {
    const checkDelivery = (from: PeerId, message: WireMessage): boolean => {
      const isDelivered = interceptor.shouldDeliver(from, message);
      if (!isDelivered) this.#observer.onByzantineAction();
      return isDelivered;
    };
    return {
      onConnection: (peer, up) => receiver.onConnection(peer, up),
      turn: () => receiver.turn(),
      onPayload(peer, record) {
        if (checkDelivery(peer, { lane: 'payload', ...record })) receiver.onPayload(peer, record);
      },
      onProposal(peer, bytes) {
        if (checkDelivery(peer, { lane: 'proposal', bytes })) receiver.onProposal(peer, bytes);
      },
      onRegister(peer, register, bytes) {
        if (checkDelivery(peer, { lane: 'register', register, bytes }))
          receiver.onRegister(peer, register, bytes);
      },
      onFrame(peer, kind, bytes) {
        if (checkDelivery(peer, { lane: 'frame', kind, bytes }))
          receiver.onFrame(peer, kind, bytes);
      },
    };
  }

  isConnected(peer: PeerId): boolean {
    return !this.#isClosed && this.#transport.isConnected(peer);
  }

  get payloadGate(): PayloadGate | undefined {
    return this.#transport.payloadGate;
  }

  isSendingLargeFrame(peer: PeerId): boolean {
    return this.#transport.countUnsentBytes(peer, 'frame') > 0;
  }

  /** Frames beyond the size of the control ring wait in a queue. */
  isCongested(peer: PeerId): boolean {
    return this.#transport.countUnsentBytes(peer, 'frame') > ringBytes[rings.control];
  }

  peerInfo(): PeerInfo {
    return this.#transport.peerInfo();
  }

  broadcastPayload(parts: readonly Uint8Array[], split: number): void {
    if (this.#isClosed) return;
    const bytes = new Uint8Array(Buffer.concat(parts));
    this.#observer.onPayload(bytes);
    if (this.#interceptor === undefined) this.#transport.broadcastPayload(parts, split);
    else
      for (const peer of this.#transport.peers)
        this.#interceptAndSend(peer, { lane: 'payload', bytes, split });
  }

  sendProposal(to: Recipient, bytes: Uint8Array): boolean {
    return this.#sendToEach(to, (peer) => {
      this.#observer.onProposal(peer, bytes);
      return this.#interceptAndSend(peer, { lane: 'proposal', bytes });
    });
  }

  writeRegister(to: Recipient, register: number, bytes: Uint8Array): void {
    this.#sendToEach(to, (peer) => {
      this.#observer.onRegister(peer, bytes);
      return this.#interceptAndSend(peer, { lane: 'register', register, bytes });
    });
  }

  send(to: Recipient, kind: number, bytes: Uint8Array): boolean {
    return this.#sendToEach(to, (peer) => {
      this.#observer.onFrame(peer, kind, bytes);
      return this.#interceptAndSend(peer, { lane: 'frame', kind, bytes });
    });
  }

  /** The observer, the interceptor and the simulated transport see one message for each peer. */
  #sendToEach(to: Recipient, send: (peer: PeerId) => boolean): boolean {
    const peers = to === 'all' ? this.#transport.peers : [to];
    return peers.map((peer) => !this.#isClosed && send(peer)).includes(true);
  }

  /** Sends the message, or what the interceptor sends instead. */
  #interceptAndSend(peer: PeerId, message: WireMessage): boolean {
    const messages = this.#interceptor?.transformSent(peer, message) ?? [message];
    if (messages.length !== 1 || messages[0] !== message) this.#observer.onByzantineAction();
    return messages.map((sent) => this.#forward(peer, sent)).every(Boolean);
  }

  /** Sends a message of the interceptor that its channel did not send. */
  inject(peer: PeerId, message: WireMessage): void {
    if (this.#isClosed) return;
    this.#observer.onByzantineAction();
    this.#forward(peer, message);
    this.#transport.flush();
  }

  /** Gives the own channel a message of the interceptor, as if this peer had just sent it. */
  receive(peer: PeerId, message: WireMessage): void {
    const receiver = this.#receiver;
    if (this.#isClosed || receiver === undefined) return;
    const bytes = Uint8Array.from(message.bytes);
    if (message.lane === 'payload')
      receiver.onPayload(peer, this.#transport.createPayloadRecord(bytes, message.split));
    else if (message.lane === 'proposal') receiver.onProposal(peer, bytes);
    else if (message.lane === 'register') receiver.onRegister(peer, message.register, bytes);
    else receiver.onFrame(peer, message.kind, bytes);
    receiver.turn();
  }

  #forward(peer: PeerId, message: WireMessage): boolean {
    const { bytes } = message;
    if (this.#interceptor !== undefined) this.#observer.onIntercepted(message);
    switch (message.lane) {
      case 'payload':
        this.#transport.push(peer, bytes, message.split);
        return true;
      case 'proposal':
        return this.#transport.sendProposal(peer, bytes);
      case 'register':
        this.#transport.writeRegister(peer, message.register, bytes);
        return true;
      case 'frame':
        return this.#transport.send(peer, message.kind, bytes);
    }
  }

  /** Reads writes of peers whose wake-up was lost. */
  poll(): void {
    if (!this.#isClosed) this.#transport.pollAll();
  }

  flush(): void {
    if (!this.#isClosed) this.#transport.flush();
  }

  ban(peer: PeerId, reason: string): void {
    if (this.#isClosed) return;
    this.#observer.onBan(peer, reason);
    this.#transport.ban(peer);
  }

  counters(): Readonly<Record<string, number>> {
    return this.#transport.counters();
  }

  /** The process has ended. Later calls do nothing. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#transport.close();
  }
}
