/** Channels in memory: the interfaces of `fabric/channels/channel.ts` without consensus and disk. */
import { ParticipationError, type Port } from '../../../api/port.ts';
import { toHex } from '../../../base/text.ts';
import type {
  Channel,
  ConsenterStatus,
  OnOrderResult,
  OrderResult,
  Registrar,
} from '../../../fabric/channels/channel.ts';
import {
  type Block,
  encodeBlock,
  hashData,
  headerHash,
  parseBlock,
} from '../../../ledger/block.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { computeEnvelopeId, parseEnvelope, parseHeaders } from '../../../ledger/envelope.ts';
import type { FabricConfig } from '../../../ledger/fabric/config.ts';
import { empty } from '../../../ledger/protobuf.ts';
import type { ChannelHealth } from '../../../orderer/host/channels/channel-health.ts';

const { sha256 } = nodeCrypto;
const emptyMetadata = Array.from({ length: 5 }, () => empty);

export type MemoryChannelOptions = {
  readonly config: FabricConfig;
  /** Default: a block 0 with one envelope that is no config. */
  readonly firstBlock?: Uint8Array;
  readonly relation?: Channel['relation'];
  readonly status?: Channel['status'];
  /** False: envelopes stay pending until `cut` is called. Default: each turn ends with a block. */
  readonly cutsAutomatically?: boolean;
};

export class MemoryChannel implements Channel {
  config: FabricConfig;
  lastUpdate: Uint8Array | undefined;
  readonly counters = [];
  /** Use `MemoryRegistrar.change` to change them while a server runs. */
  relation: Channel['relation'];
  status: Channel['status'];
  consenters: ConsenterStatus = {
    self: 1,
    leader: 1,
    leaderChanges: 1,
    hasLostLeader: false,
    isEvicted: false,
    active: [true, true, true, true],
  };
  health: ChannelHealth = { checks: [], standstillMs: 0 };
  /** True while the other orderers do not answer. */
  isCutOff = false;
  readonly confirmedHeight = async () => (this.isCutOff ? undefined : this.height);
  readonly submitted = { transactions: 0, configs: 0, failures: 0 };
  /** If set, `order` returns it. */
  nextResult: OrderResult | undefined;
  /** Number of calls of `blocks`. */
  reads = 0;
  readonly #cutsAutomatically: boolean;
  readonly #listeners = new Set<(height: number) => void>();
  readonly #blocks: Uint8Array[] = [];
  readonly #envelopeIds = new Map<string, 'pending' | 'ordered'>();
  #lastHash: Uint8Array = empty;
  #pending: Uint8Array[] = [];

  constructor(options: MemoryChannelOptions) {
    const { config, relation = 'consenter', status = 'active', cutsAutomatically = true } = options;
    this.config = config;
    this.relation = relation;
    this.status = status;
    this.#cutsAutomatically = cutsAutomatically;
    if (options.firstBlock === undefined) this.append(Uint8Array.of(0x0a, 1, 1, 0x12, 1, 1));
    else {
      const block = parseBlock(options.firstBlock);
      if (block === undefined) throw new Error('the first block is malformed');
      this.#store(block, options.firstBlock);
    }
  }

  get name(): string {
    return this.config.channel;
  }

  get height(): number {
    return this.#blocks.length;
  }

  get listenerCount(): number {
    return this.#listeners.size;
  }

  async order(envelopeView: Uint8Array): Promise<OrderResult> {
    if (this.nextResult !== undefined) return this.nextResult;
    const envelope = Uint8Array.from(envelopeView);
    const parsed = parseEnvelope(envelope);
    const headers = parsed && parseHeaders(parsed.payload);
    if (parsed === undefined || headers === undefined)
      return { kind: 'invalid', why: 'the envelope is not canonical' };
    const id = toHex(computeEnvelopeId(sha256, envelope));
    const known = this.#envelopeIds.get(id);
    if (known !== undefined) return { kind: known };
    const signed = {
      data: parsed.payload,
      identity: headers.creator,
      signature: parsed.signature,
    };
    if (this.config.evaluate('/Channel/Writers', [signed]) !== undefined)
      return { kind: 'unauthorised' };
    this.#envelopeIds.set(id, 'pending');
    this.#pending.push(envelope);
    if (this.#cutsAutomatically && this.#pending.length === 1) setImmediate(() => this.cut());
    return { kind: 'accepted' };
  }

  orderForClient(envelope: Uint8Array, _connection: unknown, onResult: OnOrderResult): void {
    void this.order(envelope).then(onResult);
  }

  /** Appends a block with the pending envelopes. */
  cut(): void {
    const envelopes = this.#pending;
    this.#pending = [];
    for (const envelope of envelopes)
      this.#envelopeIds.set(toHex(computeEnvelopeId(sha256, envelope)), 'ordered');
    if (envelopes.length > 0) this.append(...envelopes);
  }

  /** Appends a block with these envelopes. */
  append(...data: readonly Uint8Array[]): void {
    const dataHash = hashData(sha256, data);
    const header = { number: this.height, previousHash: this.#lastHash, dataHash };
    const block = { header, data, metadata: emptyMetadata };
    this.#store(block, encodeBlock(block));
  }

  async blocks(from: number, countMax: number, bytesMax: number): Promise<readonly Uint8Array[]> {
    this.reads++;
    const found: Uint8Array[] = [];
    let bytes = 0;
    for (const block of this.#blocks.slice(from, from + countMax)) {
      found.push(block);
      bytes += block.length;
      if (bytes >= bytesMax) break;
    }
    return found;
  }

  get calls(): never {
    throw new Error('a channel in memory loses no votes');
  }

  async metrics() {
    return [];
  }

  onHeight(listener: (height: number) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #store({ header }: Block, bytes: Uint8Array): void {
    this.#lastHash = headerHash(sha256, header);
    this.#blocks.push(bytes);
    for (const listener of [...this.#listeners]) listener(this.height);
  }
}

/** `readConfig` reads the config of a block that is joined, such as `fabricConfigOfBlock`. */
export class MemoryRegistrar implements Registrar {
  readonly #channels = new Map<string, MemoryChannel>();
  readonly #listeners = new Set<() => void>();
  readonly #readConfig: ((configBlock: Uint8Array) => FabricConfig) | undefined;

  constructor(
    channels: readonly MemoryChannel[] = [],
    readConfig?: (configBlock: Uint8Array) => FabricConfig,
  ) {
    for (const channel of channels) this.#channels.set(channel.name, channel);
    this.#readConfig = readConfig;
  }

  /** No channel runs for the REST interface. */
  readonly port: Port = {
    version: '',
    defaultChannel: undefined,
    channel: () => undefined,
    channels: () =>
      this.channels.map(({ name, status, height }) => ({ name, status, height, checks: [] })),
    checks: () => [],
  };

  get joined() {
    return this.channels;
  }

  get channels(): readonly MemoryChannel[] {
    return [...this.#channels.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  find(name: string): MemoryChannel | undefined {
    return this.#channels.get(name);
  }

  /** A config block with a number above 0 makes a follower that copies the blocks before it. */
  async join(configBlock: Uint8Array): Promise<MemoryChannel> {
    const config = this.#readConfig?.(configBlock);
    const number = parseBlock(configBlock)?.header.number;
    if (config === undefined || number === undefined)
      throw new ParticipationError('invalid', 'the config block is malformed');
    if (this.#channels.has(config.channel))
      throw new ParticipationError('exists', 'channel already exists');
    const channel = new MemoryChannel(
      number === 0
        ? { config, firstBlock: configBlock }
        : { config, relation: 'follower', status: 'onboarding' },
    );
    this.#channels.set(channel.name, channel);
    this.#notify();
    return channel;
  }

  async remove(name: string): Promise<void> {
    if (!this.#channels.delete(name))
      throw new ParticipationError('missing', 'channel does not exist');
    this.#notify();
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Changes a channel and calls the listeners. */
  change(name: string, changes: Partial<Pick<Channel, 'config' | 'relation' | 'status'>>): void {
    const channel = this.#channels.get(name);
    if (channel !== undefined) Object.assign(channel, changes);
    this.#notify();
  }

  #notify(): void {
    for (const listener of [...this.#listeners]) listener();
  }
}
