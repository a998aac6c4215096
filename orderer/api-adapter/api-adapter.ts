/** Implements the API's view of a channel (`api/port.ts`), in the thread of the channel. */

import type { ClusterJson, ScrubStepJson } from '../../api/formats/json-types.ts';
import type {
  Administration,
  CancelSignal,
  ChainStatus,
  ChannelPort,
  LedgerReads,
  ListResult,
  Sample,
  SignedForClient,
  SubmitOptions,
  TransactionStatus,
  Unreadable,
} from '../../api/port.ts';
import { oncePerObject } from '../../base/per-object.ts';
import { pollUntil } from '../../base/waits.ts';
import { type BlockRecord, readSignedValue } from '../../ledger/block-record.ts';
import { type Claim, createClaim } from '../../ledger/claim.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { publicKeyId } from '../../ledger/public-key.ts';
import type { Evidence } from '../../ledger/verify/evidence.ts';
import type { LogReads } from '../../proofs/log-reads.ts';
import type { SubmissionResult } from '../admission/submission-result.ts';
import type { Channel } from '../channel/channel.ts';
import { parseDigest, toHex } from '../encoding/bytes.ts';
import { isInFile, withSignatures } from '../signing/orderer-signer.ts';
import { submitChecked } from './client-check.ts';
import { findOrdered, findSigned, type SigningConsenter, signAs } from './client-signer.ts';
import { clusterStatus } from './cluster-status.ts';
import type { ApiDependencies } from './dependencies.ts';
import { confirmRejections } from './final-rejections.ts';
import { createRejectionDescriber } from './rejection-details.ts';

/** What the API reads without waiting, as plain data for another thread. */
export type ChannelState = Pick<ChannelPort, 'isCatchingUp' | 'isPoolFull' | 'envelopeBytesMax'> & {
  readonly chain: ChainStatus;
  readonly certifiedHeight: number;
  readonly heldBackHeight: number | undefined;
  /** Each change of the rule for writers, with the first block that is made under it. */
  readonly writers: readonly { readonly from: number; readonly writers: 'listed' | 'anyone' }[];
  /** Undefined if this orderer is not a consenter. */
  readonly signsAs: SigningConsenter | undefined;
  readonly isAdministered: boolean;
  readonly ordererKeys: readonly string[];
};

/** An orderer that has appended a config block begins its epoch within this time. */
const handoverWaitMs = 1_500;

/** The `publicKeyId` of each orderer. The same config gives the same array. */
export const ordererKeysOf = oncePerObject(({ consenters }: ChannelConfig) =>
  consenters.flatMap(({ identity }) => publicKeyId(identity) ?? []),
);

export class ChannelApi implements ChannelPort {
  /** Is called at the end of each turn of the channel. Set by the mirror, if the channel has one. */
  onChange: (() => void) | undefined;
  readonly #dependencies: ApiDependencies;
  readonly channel: string;
  readonly stopped: CancelSignal;
  readonly ledger: LedgerReads;
  readonly transparencyLog: LogReads;
  readonly administration: Administration | undefined;

  constructor(dependencies: ApiDependencies) {
    this.#dependencies = dependencies;
    this.stopped = dependencies.stopped;
    this.ledger = dependencies.store;
    this.transparencyLog = dependencies.epochs.transparencyLog;
    this.administration = dependencies.administration;
    this.channel = dependencies.epochs.channel.config.channel;
  }

  /** The channel in the running epoch. */
  get #activeChannel(): Channel {
    return this.#dependencies.epochs.channel;
  }

  get ordererKeys(): readonly string[] {
    return ordererKeysOf(this.#dependencies.epochs.configs.newest);
  }

  get envelopeBytesMax(): number {
    return this.#activeChannel.config.settings.envelopeBytesMax;
  }

  get height(): number {
    return this.#dependencies.store.height;
  }

  get certifiedHeight(): number {
    return this.#activeChannel.certifiedHeight;
  }

  get heldBackHeight(): number | undefined {
    return this.#activeChannel.heldBackHeight;
  }

  get isCatchingUp(): boolean {
    return this.#dependencies.epochs.isCatchingUp;
  }

  watchNewestBlocks(): () => boolean {
    return this.#dependencies.epochs.backlog.watch();
  }

  async findUnsearchableBlock(): Promise<number | undefined> {
    const { store, epochs } = this.#dependencies;
    const [block = epochs.configs.unreadableBlocks[0]] = store.unindexedBlocks();
    return block;
  }

  get #isPoolFull(): boolean {
    const { pool, admission } = this.#activeChannel;
    const { incoming, queue } = admission;
    return pool.isFull(queue.envelopes + incoming.envelopes, queue.bytes + incoming.bytes);
  }

  get isPoolFull(): boolean {
    const isFull = this.#isPoolFull;
    // The API reads this once for each request that it turns away.
    if (isFull) this.#dependencies.log.debug?.('request rejected', { reason: 'pool-full' });
    return isFull;
  }

  /** Returns `last` if that is still true. Otherwise `writers` and `signsAs` are reused if unchanged. */
  readState(last?: ChannelState): ChannelState {
    const { store, epochs } = this.#dependencies;
    const { config } = this.#activeChannel;
    const { isCatchingUp, envelopeBytesMax, certifiedHeight, heldBackHeight } = this;
    const isPoolFull = this.#isPoolFull;
    const isSameConfig = last?.chain.lastConfigBlock === config.block;
    const isSameChain =
      isSameConfig &&
      last.ordererKeys === this.ordererKeys &&
      last.chain.height === store.height &&
      last.chain.oldest === store.oldest &&
      last.certifiedHeight === certifiedHeight &&
      last.heldBackHeight === heldBackHeight;
    if (isSameChain && last.isCatchingUp === isCatchingUp && last.isPoolFull === isPoolFull)
      return last;
    const own = config.consenters[epochs.self];
    const signsAs = own && { id: own.id, mspId: own.mspId, identity: own.identity };
    const writers = writerChanges(epochs.configs.upTo(store.height));
    return {
      isCatchingUp,
      isPoolFull,
      envelopeBytesMax,
      chain: this.chain(),
      certifiedHeight,
      heldBackHeight,
      writers: writers.length === last?.writers.length ? last.writers : writers,
      signsAs: signsAs?.id === last?.signsAs?.id && isSameConfig ? last.signsAs : signsAs,
      ordererKeys: this.ordererKeys,
      isAdministered: this.administration !== undefined,
    };
  }

  submit(list: Uint8Array, options: SubmitOptions): Promise<ListResult | undefined> {
    const { clientRules, crypto } = this.#dependencies;
    return clientRules === undefined
      ? this.#submit(list, options)
      : submitChecked(list, clientRules, crypto.sha256, (passed) => this.#submit(passed, options));
  }

  #submit(list: Uint8Array, options: SubmitOptions): Promise<ListResult | undefined> {
    const { admission, config } = this.#activeChannel;
    const { store } = this.#dependencies;
    const isSearchable = store.height > config.block && store.unindexedBlocks().size === 0;
    return admission.queue.submit(list, options).then((response) => {
      if (response === undefined) return undefined;
      if (response.rejectedCount === 0) return this.#toListResult(list, response);
      const submission = { list, config, isSearchable };
      return confirmRejections(this, this.#dependencies, submission, response).then(() =>
        this.#toListResult(list, response),
      );
    });
  }

  /** Adds to each rejection a sentence that explains it. */
  #toListResult(list: Uint8Array, response: SubmissionResult): ListResult {
    let describe: ReturnType<typeof createRejectionDescriber> | undefined;
    return {
      count: response.count,
      admittedCount: response.admittedCount,
      rejectedCount: response.rejectedCount,
      isComplete: response.isComplete,
      item: (index) => {
        const item = response.item(index);
        if (item.kind === 'admitted') return item;
        const { sha256 } = this.#dependencies.crypto;
        describe ??= createRejectionDescriber(list, this.#activeChannel.config, sha256);
        return { ...item, ...describe(index, item) };
      },
    };
  }

  signForClient(data: Uint8Array, nonce?: Uint8Array): Uint8Array | undefined {
    const { signForClients, epochs } = this.#dependencies;
    const own = signForClients ? epochs.channel.config.consenters[epochs.self] : undefined;
    const { signer } = epochs.channel;
    return own && isInFile(signer) ? signAs(own, signer, this.channel, data, nonce) : undefined;
  }

  findSignedForClient(nonce: Uint8Array): Promise<SignedForClient | undefined> {
    return findSigned(this.#dependencies, nonce);
  }

  async transaction(id: string): Promise<TransactionStatus | undefined> {
    const envelopeId = parseDigest(id);
    if (envelopeId === undefined) return undefined;
    const place = await findOrdered(this.#dependencies, envelopeId);
    const { pool, certifiedHeight, admission } = this.#activeChannel;
    if (place === undefined)
      return pool.pendingEnvelopeIds.find(envelopeId) && { status: 'admitted', place };
    if (place.block < certifiedHeight) return { status: 'certified', place };
    // Before the start, this orderer may have answered that the block is certified.
    if (this.#dependencies.epochs.backlog.isStarting) return undefined;
    return admission.mayReportDecided
      ? { status: 'decided', place }
      : { status: 'admitted', place: undefined };
  }

  writersAt(number: number): 'listed' | 'anyone' {
    return this.#dependencies.epochs.configs.at(number).settings.writers;
  }

  async record(number: number): Promise<BlockRecord | Unreadable> {
    const { store } = this.#dependencies;
    const isAppended = number < store.height;
    const [record] = await store.records(number, 1);
    const isLost = isAppended && (number >= store.oldest || store.kept.has(number));
    return (
      record ?? (isLost ? { kind: 'damaged', why: 'no file has it intact' } : { kind: 'missing' })
    );
  }

  onHeight(callback: (height: number) => void): () => void {
    return this.#activeChannel.deliver.subscribe(callback);
  }

  chain() {
    const { store } = this.#dependencies;
    const channel = this.#activeChannel;
    return {
      channel: this.channel,
      height: store.height,
      tip: toHex(store.tip),
      genesis: toHex(channel.genesis),
      lastConfigBlock: channel.config.block,
      oldest: store.oldest,
      time: channel.state.timeMs,
    };
  }

  async summaryPiece(above: number, offset: number): Promise<Uint8Array> {
    return this.#dependencies.epochs.summaries.readPiece(above, offset);
  }

  async claim(nonce: string): Promise<Claim | undefined> {
    const { crypto, store, epochs, endpoints } = this.#dependencies;
    const { height, oldest } = store;
    const tip = Uint8Array.from(store.tip);
    const [record] = await store.records(height - 1, 1);
    const last = record === undefined ? 0 : readSignedValue(record.metadata).lastConfig;
    const hasConfig = (): boolean => epochs.configs.at(height).block >= last;
    if (!(await pollUntil(hasConfig, handoverWaitMs, this.stopped))) return undefined;
    const { config, signer } = this.#activeChannel;
    const own = config.consenters[epochs.self];
    const address = (own && endpoints()[own.id]) ?? '';
    const chain = { height, tip, oldest, configs: epochs.configs.upTo(height - 1), address };
    return withSignatures(
      (toSigner) =>
        createClaim(crypto, nonce, chain, own && { id: own.id, signer: toSigner(signer) }),
      'claim',
    );
  }

  async configBlocks(after: number, bytesMax: number): Promise<Uint8Array[]> {
    const { store, epochs } = this.#dependencies;
    const blocks: Uint8Array[] = [];
    let bytes = 0;
    for (const { block } of epochs.configs.upTo(store.height - 1)) {
      if (block <= after) continue;
      const found = await store.block(block);
      if (found.kind !== 'block') break;
      blocks.push(found.bytes);
      bytes += found.bytes.length;
      if (bytes >= bytesMax) break;
    }
    return blocks;
  }

  async evidence(): Promise<readonly Evidence[]> {
    return this.#dependencies.evidence.list;
  }

  scrub(step: number): Promise<ScrubStepJson> {
    return this.#dependencies.scrub(step);
  }

  async cluster(): Promise<ClusterJson> {
    return clusterStatus(this.#dependencies);
  }

  async statistics(): Promise<readonly Sample[]> {
    return this.#dependencies.metrics.statistics.samples;
  }
}

function writerChanges(configs: readonly ChannelConfig[]): ChannelState['writers'] {
  return configs
    .map(({ block, settings }) => ({
      from: block === 0 ? 0 : block + 1,
      writers: settings.writers,
    }))
    .filter(({ writers }, index, all) => writers !== all[index - 1]?.writers);
}
