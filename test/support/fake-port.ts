/**
 * A fake orderer for tests of the API, with a small chain in memory. It validates envelopes like a
 * channel, and its blocks are linked and signed by a quorum. A block is made after each submission,
 * or by hand: `decide` assigns the positions, `seal` certifies the block.
 */

import { randomBytes } from 'node:crypto';
import type { ClusterJson, RejectionCode, TransactionStage } from '../../api/formats/json-types.ts';
import type {
  Administration,
  ChainStatus,
  ChannelPort,
  ChannelSummary,
  Check,
  ItemResult,
  LedgerReads,
  ListResult,
  Port,
  Sample,
  SignedForClient,
  SubmitOptions,
  TransactionStatus,
} from '../../api/port.ts';
import { toHex } from '../../base/text.ts';
import { lastConfigOf } from '../../client/light/configs.ts';
import { headerHash, parseBlock } from '../../ledger/block.ts';
import { type Claim, createClaim } from '../../ledger/claim.ts';
import { channelConfig } from '../../ledger/config/config.ts';
import { makeGenesis } from '../../ledger/config/genesis.ts';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import {
  computeEnvelopeId,
  encodeEnvelope,
  encodePayload,
  type Headers,
  headerTypes,
  parseEnvelope,
  parseHeaders,
  parseSerializedIdentity,
  serializedIdentity,
  splitList,
  validateEnvelope,
} from '../../ledger/envelope.ts';
import { type ValidationCode, validationCodes } from '../../ledger/envelope-rule.ts';
import { byzantineFaultModel } from '../../ledger/fault-model.ts';
import type { BlockReadResult } from '../../ledger/store-interface.ts';
import type { Place } from '../../ledger/types.ts';
import type { Evidence } from '../../ledger/verify/evidence.ts';
import { certifiedBlock } from './certified-block.ts';
import { scannedRecords } from './scanned-records.ts';

const channel = 'main';
const n = 4;
const startMs = Date.UTC(2026, 0, 5, 10);

/** A client with a key. */
export class Writer {
  readonly signer: Signer;
  readonly creator: Uint8Array;

  constructor(signer = generateSigner('ed25519').signer, msp = 'Clients') {
    this.signer = signer;
    this.creator = serializedIdentity(msp, signer.publicKeyPem);
  }

  /** A valid envelope. `changes` can make it invalid. */
  envelope(data: string | Uint8Array, changes: Partial<Headers> = {}): Uint8Array {
    const payload = encodePayload({
      type: headerTypes.message,
      channel,
      timestampMs: startMs,
      creator: this.creator,
      nonce: randomBytes(24),
      data: typeof data === 'string' ? Buffer.from(data) : data,
      ...changes,
    });
    return encodeEnvelope(payload, this.signer.sign(payload));
  }
}

export const transactionIdOf = (envelope: Uint8Array): string =>
  toHex(computeEnvelopeId(nodeCrypto.sha256, envelope));

export type FakeOptions = {
  /** Allowed writers; by default anyone with a valid signature. */
  readonly writers?: readonly Uint8Array[];
  readonly sealing?: 'at once' | 'by hand';
  readonly signsForClients?: boolean;
  /** False as under `writers=anyone` in a real channel. */
  readonly verifiesSignatures?: boolean;
  readonly envelopeBytesMax?: number;
  readonly waitersMax?: number;
  /** The setting of block 0. The test supplies the `transparencyLog`. Data is then signed by a consenter, as clients require for a key. */
  readonly proofs?: boolean;
};

const statusRanks: Record<TransactionStage, number> = { admitted: 0, decided: 1, certified: 2 };
const rejectionCodes: Record<Exclude<ValidationCode, 0>, RejectionCode> = {
  [validationCodes.badEnvelope]: 'bad-envelope',
  [validationCodes.badPayload]: 'bad-envelope',
  [validationCodes.wrongChannel]: 'no-such-channel',
  [validationCodes.tooLarge]: 'too-large',
  [validationCodes.wrongType]: 'wrong-type',
  [validationCodes.notAWriter]: 'not-a-writer',
};

const refuseLogRead = async () => ({ refusal: 'not-logged', why: 'There is no log.' }) as const;

export class FakeChannel implements ChannelPort {
  readonly channel = channel;
  /** `abort` stops the channel. */
  readonly stopping = new AbortController();
  readonly stopped: AbortSignal = this.stopping.signal;
  readonly administration: Administration = {
    installation: async (challenge) => ({
      id: 1,
      folder: '/var/lib/verbatim/orderer1',
      access: 'clients',
      addresses: { 1: '10.0.0.1:7001' },
      fallback: {},
      keys: [{ publicKey: 'key', proof: Buffer.from(challenge, 'hex').toString('base64') }],
      keyErrors: [],
      restartChallenge: '00',
    }),
    restart: async (block) => (block.length > 1 ? undefined : 'it is not a block'),
    admitsNewcomer: async () => false,
    takeRestartStep: async () => undefined,
    reportVotedBlocks: async () => ({ blocks: [] }),
    checkVotedBlocks: async (blocks) => ({ accepted: blocks.length, signatures: [] }),
  };
  readonly envelopeBytesMax: number;
  isPoolFull = false;
  isCatchingUp = false;
  /** False while blocks that were certified may be missing. */
  hasNewestBlocks = true;
  readonly watchNewestBlocks = () => () => this.hasNewestBlocks;
  /** While set, every envelope is rejected with this code. */
  rejectWith: RejectionCode | undefined;
  /** Results to return instead of blocks, such as damage. */
  readonly ledger: LedgerReads = this;
  findUnsearchableBlock: ChannelPort['findUnsearchableBlock'] = async () => undefined;
  summaryPiece: ChannelPort['summaryPiece'] = async () => new Uint8Array(0);
  transparencyLog: ChannelPort['transparencyLog'] = {
    readCheckpoint: refuseLogRead,
    proveEntry: refuseLogRead,
    proveEntries: refuseLogRead,
    readTile: refuseLogRead,
  };
  readonly blockOverrides = new Map<number, BlockReadResult>();
  /** Replaces members of the cluster status. */
  clusterOverrides: Partial<ClusterJson> = {};
  /** Number of submissions that are waiting now. */
  waitingSubmissions = 0;
  /** Number of calls of `block`. */
  blockReads = 0;
  /** Number of envelopes signed for clients. Each has a later time. */
  signedCount = 0;
  readonly heightCallbacks = new Set<(height: number) => void>();
  oldest = 0;
  /** What `statistics` returns. */
  samples: Sample[] = [];
  readonly #options: FakeOptions;
  /** The keys of the consenters. */
  readonly signers = Array.from({ length: n }, () => generateSigner('ed25519').signer);
  /** It grows with the chain. */
  readonly storedBlocks: Uint8Array[] = [];
  readonly #ordererWriter = new Writer();
  /** It signs data for clients. */
  readonly #clientsWriter: Writer;
  readonly #blocks: { readonly bytes: Uint8Array; readonly hash: string }[] = [];
  readonly #envelopes = new Map<string, Uint8Array>();
  readonly #places = new Map<string, Place>();
  readonly #waiters = new Set<() => void>();
  #pending: string[] = [];

  constructor(options: FakeOptions) {
    this.#options = options;
    this.#clientsWriter = options.proofs
      ? new Writer(this.signers[0], 'Orderers')
      : this.#ordererWriter;
    this.envelopeBytesMax = options.envelopeBytesMax ?? 1 << 20;
    const consenters = this.signers.map(({ publicKeyPem }, index) => ({
      id: index + 1,
      host: '127.0.0.1',
      // `fetch` refuses these ports, so a command that asks the members opens no connection.
      port: [1, 7, 9, 11][index]!,
      mspId: 'Orderers',
      identity: publicKeyPem,
    }));
    const genesis = makeGenesis({
      channel,
      consenters,
      writers: options.writers ?? 'anyone',
      ...(options.proofs && { settings: { proofs: true } }),
      administrators: [this.#ordererWriter.creator],
      timestampMs: startMs,
      nonce: randomBytes(24),
    });
    this.#append(genesis);
  }

  get height(): number {
    return this.#blocks.length;
  }

  async submit(list: Uint8Array, options: SubmitOptions): Promise<ListResult | undefined> {
    const items = splitList(list)?.map((envelope) =>
      this.#admit(new Uint8Array(envelope), options.isTrial),
    );
    if (items === undefined) return undefined;
    if (this.#options.sealing !== 'by hand') setImmediate(() => this.seal());
    const taken = items.filter((item) => item.kind === 'admitted');
    const isReached = (): boolean =>
      taken.every(({ id }) => statusRanks[this.#status(id).status] >= statusRanks[options.wait]);
    if (!isReached()) {
      if (this.waitingSubmissions >= (this.#options.waitersMax ?? 100)) {
        return listResult(
          items.map(() => rejected('too-many-waiters')),
          true,
        );
      }
      await this.#wait(isReached, options);
    }
    const now = items.map((item) =>
      item.kind === 'admitted' ? { ...item, ...this.#status(item.id) } : item,
    );
    return listResult(now, isReached());
  }

  #admit(envelope: Uint8Array, isTrial = false): ItemResult {
    const id = transactionIdOf(envelope);
    if (this.rejectWith !== undefined) return rejected(this.rejectWith, id);
    const rule = {
      channel,
      envelopeBytesMax: this.envelopeBytesMax,
      writers: this.#options.writers ?? ('anyone' as const),
    };
    const fault = validateEnvelope(envelope, rule);
    if (fault !== validationCodes.valid) return rejected(rejectionCodes[fault], id);
    if (this.#options.verifiesSignatures !== false && !isSigned(envelope))
      return rejected('bad-signature', id);
    const known = this.#envelopes.get(id);
    if (known !== undefined && !Buffer.from(known).equals(envelope)) {
      return { ...rejected('identity-conflict', id), place: this.#places.get(id) };
    }
    if (known === undefined && !isTrial) {
      this.#envelopes.set(id, envelope);
      this.#pending.push(id);
    }
    return { kind: 'admitted', id, duplicate: known !== undefined, ...this.#status(id) };
  }

  #status(id: string): TransactionStatus {
    const place = this.#places.get(id);
    if (place === undefined) return { status: 'admitted', place };
    return { status: place.block < this.height ? 'certified' : 'decided', place };
  }

  #wait(isReached: () => boolean, { timeoutMs, signal }: SubmitOptions): Promise<void> {
    this.waitingSubmissions++;
    return new Promise((resolve) => {
      const settle = (): void => {
        if (!this.#waiters.delete(checkReached)) return;
        clearTimeout(timer);
        this.waitingSubmissions--;
        resolve();
      };
      const checkReached = (): void => {
        if (isReached()) settle();
      };
      const timer = setTimeout(settle, timeoutMs);
      this.#waiters.add(checkReached);
      signal?.addEventListener('abort', settle, { once: true });
    });
  }

  /** Assigns positions in the next block to all pending envelopes. */
  decide(): void {
    for (const [index, id] of this.#pending.entries()) {
      this.#places.set(id, { block: this.height, index });
    }
    for (const checkReached of this.#waiters) checkReached();
  }

  /** Makes a certified block of all pending envelopes, if there are any. */
  seal(): void {
    if (this.#pending.length === 0) return;
    this.decide();
    const data = this.#pending.map((id) => this.#envelopes.get(id) as Uint8Array);
    this.#pending = [];
    const signers = this.signers.map((signer, index) => ({ id: index + 1, signer }));
    const agreed = { sequence: 2 * this.height, timeMs: startMs + 1000 * this.height };
    const { bytes } = this.#blocks.at(-1)!;
    this.#append(
      certifiedBlock(bytes, data, signers.slice(0, byzantineFaultModel(n).quorum), agreed),
    );
  }

  #append(bytes: Uint8Array): void {
    const header = parseBlock(bytes)?.header;
    if (header === undefined) throw new Error('the fake chain made a block that cannot be parsed');
    this.storedBlocks.push(bytes);
    this.#blocks.push({ bytes, hash: toHex(headerHash(nodeCrypto.sha256, header)) });
    for (const callback of this.heightCallbacks) callback(this.height);
    for (const checkReached of this.#waiters) checkReached();
  }

  /** Makes a block of these envelopes. */
  extend(...envelopes: readonly Uint8Array[]): void {
    for (const envelope of envelopes) this.#admit(envelope);
    this.seal();
  }

  signForClient(data: Uint8Array, nonce?: Uint8Array): Uint8Array | undefined {
    if (this.#options.signsForClients === false) return undefined;
    const timestampMs = startMs + this.signedCount++;
    return this.#clientsWriter.envelope(data, { timestampMs, ...(nonce && { nonce }) });
  }

  async findSignedForClient(nonce: Uint8Array): Promise<SignedForClient | undefined> {
    const id = toHex(nodeCrypto.sha256(nonce, this.#clientsWriter.creator));
    const [envelope, place] = [this.#envelopes.get(id), this.#places.get(id)];
    if (place !== undefined) return { kind: 'ordered', id, place };
    return envelope && { kind: 'pending', id, envelope };
  }

  async transaction(id: string): Promise<TransactionStatus | undefined> {
    return this.#envelopes.has(id) ? this.#status(id) : undefined;
  }

  async block(number: number): Promise<BlockReadResult> {
    this.blockReads++;
    const block = this.#blocks[number];
    return (
      this.blockOverrides.get(number) ??
      (block ? { kind: 'block', bytes: block.bytes } : { kind: 'missing' })
    );
  }

  async blocks(from: number, countMax: number, bytes: number): Promise<Uint8Array[]> {
    const blocks: Uint8Array[] = [];
    for (let length = 0; blocks.length < countMax && length < bytes;) {
      const block = await this.block(from + blocks.length);
      if (!('bytes' in block)) break;
      blocks.push(block.bytes);
      length += block.bytes.length;
    }
    return blocks;
  }

  ordererKeys: readonly string[] = [];

  writersAt(): 'listed' | 'anyone' {
    return this.#options.writers === undefined ? 'anyone' : 'listed';
  }

  readonly #scanned = scannedRecords(
    () => this.#blocks.map(({ bytes }) => bytes),
    () => this.oldest,
  );
  records = this.#scanned.records;
  findBlockByTime = this.#scanned.findBlockByTime;
  findBlocksByCreator = this.#scanned.findBlocksByCreator;

  async record(number: number): ReturnType<ChannelPort['record']> {
    const override = this.blockOverrides.get(number);
    return override === undefined || 'bytes' in override ? this.#scanned.record(number) : override;
  }

  async numberOf(hash: string): Promise<number | undefined> {
    const number = this.#blocks.findIndex((block) => block.hash === hash);
    return number < 0 ? undefined : number;
  }

  onHeight(callback: (height: number) => void): () => void {
    this.heightCallbacks.add(callback);
    return () => void this.heightCallbacks.delete(callback);
  }

  chain(): ChainStatus {
    const hashes = this.#blocks.map(({ hash }) => hash);
    const time = this.height === 1 ? 0 : startMs + 1000 * (this.height - 1);
    return {
      channel,
      height: this.height,
      tip: hashes.at(-1) ?? '',
      genesis: hashes[0] ?? '',
      lastConfigBlock: 0,
      oldest: this.oldest,
      time,
    };
  }

  /** Signs the claims. A test that serves other blocks sets it. */
  consenter: { readonly id: number; readonly signer: Signer } | undefined = {
    id: 1,
    signer: this.signers[0]!,
  };

  async claim(nonce: string, consenter = this.consenter): Promise<Claim> {
    const { height, oldest } = this;
    const [newest] = await this.blocks(height - 1, 1, 1);
    const tip = headerHash(nodeCrypto.sha256, parseBlock(newest!)!.header);
    const configs = (await this.configBlocks(-1)).map((bytes) => channelConfig(nodeCrypto, bytes));
    return createClaim(nodeCrypto, nonce, { height, tip, oldest, configs, address: '' }, consenter);
  }

  async configBlocks(after: number): Promise<Uint8Array[]> {
    const blocks: Uint8Array[] = [];
    for (let number = after + 1; number < this.height; number++) {
      const found = await this.block(number);
      if ('bytes' in found && lastConfigOf(found.bytes) === number) blocks.push(found.bytes);
    }
    return blocks;
  }

  async scrub(step: number) {
    return { damage: [], blocks: 0, next: step + 1, end: 1 };
  }

  async evidence(): Promise<readonly Evidence[]> {
    return [];
  }

  async statistics(): Promise<readonly Sample[]> {
    return this.samples;
  }

  async cluster(): Promise<ClusterJson> {
    const members = this.signers.map(({ publicKeyPem: publicKey }, index) => ({
      id: index + 1,
      mspId: 'Orderers',
      endpoint: '',
      publicKey,
      connected: true,
      version: '0.0.0-test',
      protocol: 1,
      height: String(this.height),
      lag: '0',
      view: '0',
      role: index === 0 ? ('primary' as const) : ('backup' as const),
      provider: 'shm',
      suspicions: [],
      isSuspected: false,
      notReady: [],
    }));
    const [self, view, primary, role] = [1, '0', 1, 'primary' as const];
    const agreement = { n, f: 1, quorum: byzantineFaultModel(n).quorum, view, primary, role };
    const settings = { provider: 'shm', durability: 'sync' } as const;
    return {
      self,
      ...agreement,
      transactionsPerSecond: 0.5,
      ...settings,
      members,
      ...this.clusterOverrides,
    };
  }
}

export class FakePort implements Port {
  version = '0.0.0-test';
  readonly defaultChannel = channel;
  readonly main: FakeChannel;
  failingChecks: Check[] = [];

  constructor(options: FakeOptions = {}) {
    this.main = new FakeChannel(options);
  }

  channel(name: string): FakeChannel | undefined {
    return name === channel ? this.main : undefined;
  }

  channels(): readonly ChannelSummary[] {
    return [{ name: channel, status: 'active', height: this.main.height, checks: this.checks() }];
  }

  checks(): readonly Check[] {
    return [{ name: 'quorum', pass: true, observed: '4', limit: '3' }, ...this.failingChecks];
  }
}

function isSigned(envelope: Uint8Array): boolean {
  const parsed = parseEnvelope(envelope);
  const creator = parsed && parseHeaders(parsed.payload)?.creator;
  const identity = creator && parseSerializedIdentity(creator);
  const key = identity && nodeCrypto.publicKey(identity.idBytes);
  return parsed !== undefined && key?.verify(parsed.payload, parsed.signature) === true;
}

function rejected(code: RejectionCode, id?: string): Extract<ItemResult, { kind: 'rejected' }> {
  return { kind: 'rejected', id, code, detail: `Rejected by the fake orderer: ${code}.` };
}

function listResult(items: readonly ItemResult[], isComplete: boolean): ListResult {
  const admittedCount = items.filter(({ kind }) => kind === 'admitted').length;
  return {
    count: items.length,
    admittedCount,
    rejectedCount: items.length - admittedCount,
    isComplete,
    item: (index) => items[index] as ItemResult,
  };
}
