/**
 * A Byzantine orderer among three correct ones. The test controls its key and its connections, and
 * sends any messages by it. The others must make progress without it.
 */
import { allocateColumns } from '../../ledger/bulk/bulk.ts';
import { referenceBulk } from '../../ledger/bulk/reference.ts';
import { encodeList } from '../../ledger/envelope.ts';
import type { CodecContext } from '../../orderer/consensus/interface.ts';
import { toHex } from '../../orderer/encoding/bytes.ts';
import { frameKinds } from '../../orderer/encoding/frame-kinds.ts';
import { codecContext } from '../../orderer/epoch/epoch.ts';
import type { Batch, BatchHeader } from '../../orderer/payload/batch.ts';
import type { PeerId, Receiver, Transport } from '../../orderer/transport/transport.ts';
import { encodeRegister, type Register, registerIndex } from './pbft.ts';
import { sealBatch } from './seal-batch.ts';
import { TestCluster, type TestOrderer } from './test-cluster.ts';
import { until } from './until.ts';

type ReportedSuspicion = {
  /** The orderer that logged the suspicion. */
  readonly self: PeerId;
  readonly what: string;
  readonly replica?: PeerId;
};

/** A message on one of the transport's lanes. */
export type LaneMessage =
  | { readonly lane: 'payload'; readonly bytes: Uint8Array; readonly split: number }
  | { readonly lane: 'proposal'; readonly bytes: Uint8Array }
  | { readonly lane: 'register'; readonly index: number; readonly bytes: Uint8Array }
  | { readonly lane: 'frame'; readonly kind: number; readonly bytes: Uint8Array };

type Options = ConstructorParameters<typeof TestCluster>[1];

const certified = { wait: 'certified', timeoutMs: 60_000 } as const;

export class ByzantinePeer {
  readonly self: PeerId;
  readonly cluster: TestCluster;
  /** The last message that it received, by lane and kind. */
  readonly lastReceived = new Map<string, LaneMessage>();
  #transport: Transport;
  /** Suspicions that the other orderers logged. */
  readonly suspicions: ReportedSuspicion[] = [];
  /** Batches that it serves on request, by digest. */
  readonly #servedBatches = new Map<string, Uint8Array>();

  private constructor(self: PeerId, options: Options) {
    this.self = self;
    const log = (entry: { message?: string }): void => {
      if (entry.message !== 'suspicion') return;
      const { self, what, orderer } = entry as unknown as ReportedSuspicion & { orderer?: number };
      const suspect = orderer === undefined ? {} : { replica: orderer - 1 };
      this.suspicions.push({ self, what, ...suspect });
    };
    this.cluster = new TestCluster(4, { ...options, log });
    this.#transport = this.cluster.network.transport(self);
  }

  /** Starts three orderers and connects to them. */
  static async join(
    t: { teardown(callback: () => unknown): void },
    self: PeerId,
    options: Options = {},
  ): Promise<ByzantinePeer> {
    const peer = new ByzantinePeer(self, options);
    t.teardown(() => peer.cluster.close());
    for (const other of peer.peers) await peer.cluster.start(other);
    await peer.#transport.start(peer.#receiver());
    return peer;
  }

  /** Reconnects as after a crash: bans are lifted, and its registers at the others are empty. */
  async reconnect(): Promise<void> {
    this.#transport = this.cluster.network.transport(this.self);
    await this.#transport.start(this.#receiver());
    this.cluster.heal(this.self);
  }

  get isDisconnected(): boolean {
    return this.peers.some((peer) => !this.#transport.isConnected(peer));
  }

  get context(): CodecContext {
    const { channel } = this.others[0]!;
    return codecContext(channel.epoch, referenceBulk);
  }

  get peers(): PeerId[] {
    return [...this.cluster.orderers.keys()].filter((peer) => peer !== this.self);
  }

  get others(): TestOrderer[] {
    return this.cluster.orderers.filter((orderer) => orderer !== undefined);
  }

  /** True if each of the others certifies a new envelope. All three are needed for a quorum. */
  async canOthersCertify(): Promise<boolean> {
    const lists = this.others.map(({ channel }) =>
      channel.admission.submit(this.cluster.list('hello'), certified),
    );
    const answers = await Promise.all(lists);
    return answers.every((answer) => answer?.isComplete === true && answer.admittedCount === 1);
  }

  /** Like `canOthersCertify`, and waits until the others are idle. */
  async canOthersCertifyAndSettle(): Promise<boolean> {
    const areCertified = await this.canOthersCertify();
    await until(() => this.others.every(({ channel }) => !channel.isBusy));
    return areCertified;
  }

  /** Seals a batch. Its origin is this peer, unless `head` has another one. */
  batch(head: Partial<BatchHeader>, ...envelopes: readonly Uint8Array[]): Batch {
    const rows = allocateColumns(envelopes.length);
    const rule = { channel: 'main', envelopeBytesMax: 2 ** 24, writers: 'anyone' } as const;
    referenceBulk.scanner(rule).scanList(encodeList(envelopes), rows);
    return sealBatch(
      referenceBulk,
      this.others[0]!.channel.epoch.id,
      { origin: this.self, incarnation: 1, number: 1, configSequence: 0, ...head },
      {
        count: envelopes.length,
        envelopes: Buffer.concat(envelopes),
        lengths: Uint32Array.from(envelopes, ({ length }) => length),
        envelopeIds: rows.envelopeId,
      },
      (bytes) => new Uint8Array(bytes),
      (name) => this.cluster.signers[this.self]!.sign(name),
    );
  }

  push({ bytes, split }: Batch): void {
    this.send({ lane: 'payload', bytes, split });
  }

  /** Attests a batch, and serves it on request. */
  attest({ reference, bytes }: Batch): void {
    this.#servedBatches.set(reference.digest, bytes);
    const { origin, incarnation, number, digest } = reference;
    this.vote({ kind: 'attest', origin, incarnation, number, digest });
  }

  vote(register: Register): void {
    this.writeRegister(registerIndex(this.cluster.window, register), encodeRegister(register));
  }

  writeRegister(index: number, bytes: Uint8Array): void {
    this.send({ lane: 'register', index, bytes });
  }

  sendProposal(bytes: Uint8Array): void {
    this.send({ lane: 'proposal', bytes });
  }

  sendFrame(kind: number, bytes: Uint8Array): void {
    this.send({ lane: 'frame', kind, bytes });
  }

  /** Sends a message to all others. */
  send(message: LaneMessage): void {
    const transport = this.#transport;
    if (message.lane === 'payload') transport.broadcastPayload([message.bytes], message.split);
    for (const peer of this.peers) {
      if (message.lane === 'proposal') transport.sendProposal(peer, message.bytes);
      if (message.lane === 'register') transport.writeRegister(peer, message.index, message.bytes);
      if (message.lane === 'frame') transport.send(peer, message.kind, message.bytes);
    }
    transport.flush();
  }

  #receiver(): Receiver {
    const record = (message: LaneMessage, kind: number): void => {
      this.lastReceived.set(`${message.lane} ${kind}`, {
        ...message,
        bytes: Uint8Array.from(message.bytes),
      });
    };
    return {
      onConnection: () => {},
      onPayload: (peer, { bytes, split }) => record({ lane: 'payload', bytes, split }, peer),
      onProposal: (peer, bytes) => record({ lane: 'proposal', bytes }, peer),
      onRegister: (_peer, index, bytes) =>
        record({ lane: 'register', index, bytes }, bytes[2] as number),
      onFrame: (peer, kind, bytes) => {
        record({ lane: 'frame', kind, bytes }, kind);
        const servedBatch =
          kind === frameKinds.payloadRequest ? this.#servedBatches.get(toHex(bytes)) : undefined;
        if (servedBatch === undefined) return;
        this.#transport.send(peer, frameKinds.payloadResponse, servedBatch);
        this.#transport.flush();
      },
      turn: () => this.#transport.flush(),
    };
  }
}
