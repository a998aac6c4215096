/** Implements the API's view of an orderer (`api/port.ts`) with the running channel. */
import type {
  Administration,
  BlockResult,
  ChannelPort,
  ClusterStatus,
  ListResult,
  Port,
  RecordResult,
  Sample,
  SignedForClient,
  SubmitOptions,
  TransactionStatus,
} from '../../api/port.ts';
import { headerHash, parseBlock } from '../../ledger/block.ts';
import { agreedTimeMs, type BlockRecord, type CreatorName } from '../../ledger/block-record.ts';
import type { Evidence } from '../../ledger/verify/evidence.ts';
import type { Channel } from '../channel/channel.ts';
import { parseDigest, toHex } from '../encoding/bytes.ts';
import { submitChecked } from './client-check.ts';
import { ClientSigner } from './client-signer.ts';
import { clusterStatus } from './cluster-status.ts';
import type { ApiDependencies } from './dependencies.ts';
import { collectMetrics } from './prometheus-metrics.ts';
import { readinessChecks } from './readiness-checks.ts';
import { createRejectionDescriber } from './rejection-details.ts';

export type { ApiDependencies };

class ChannelApi implements ChannelPort {
  readonly #dependencies: ApiDependencies;
  readonly #clientSigner: ClientSigner;
  readonly channel: string;
  readonly stopped = new AbortController().signal;
  readonly administration: Administration | undefined;

  constructor(dependencies: ApiDependencies) {
    this.#dependencies = dependencies;
    this.administration = dependencies.administration;
    this.#clientSigner = new ClientSigner(dependencies);
    this.channel = dependencies.epochs.channel.config.channel;
  }

  /** The channel in the running epoch. */
  get #activeChannel(): Channel {
    return this.#dependencies.epochs.channel;
  }

  get envelopeBytesMax(): number {
    return this.#activeChannel.config.settings.envelopeBytesMax;
  }

  get height(): number {
    return this.#dependencies.store.height;
  }

  get isCatchingUp(): boolean {
    return this.#dependencies.epochs.isCatchingUp;
  }

  watchNewestBlocks(): () => boolean {
    return this.#dependencies.epochs.watchNewestBlocks();
  }

  get isPoolFull(): boolean {
    const { pool, admission } = this.#activeChannel;
    const { incoming, queue } = admission;
    const isFull = pool.isFull(queue.envelopes + incoming.envelopes, queue.bytes + incoming.bytes);
    // The API reads this once for each request that it turns away.
    if (isFull) this.#dependencies.log.debug?.('request rejected', { reason: 'pool-full' });
    return isFull;
  }

  submit(list: Uint8Array, options: SubmitOptions): Promise<ListResult | undefined> {
    const { clientRules, crypto } = this.#dependencies;
    return clientRules === undefined
      ? this.#submit(list, options)
      : submitChecked(list, clientRules, crypto.sha256, (passed) => this.#submit(passed, options));
  }

  async #submit(list: Uint8Array, options: SubmitOptions): Promise<ListResult | undefined> {
    const response = await this.#activeChannel.admission.queue.submit(list, options);
    if (response === undefined) return undefined;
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
    return this.#clientSigner.sign(data, nonce);
  }

  findSignedForClient(nonce: Uint8Array): Promise<SignedForClient | undefined> {
    return this.#clientSigner.find(nonce);
  }

  async transaction(id: string): Promise<TransactionStatus | undefined> {
    const envelopeId = parseDigest(id);
    if (envelopeId === undefined) return undefined;
    const { store } = this.#dependencies;
    const channel = this.#activeChannel;
    const recent = channel.duplicates.find(envelopeId);
    if (recent !== undefined) {
      const place = { block: recent.high, index: recent.low };
      return { status: place.block < store.height ? 'certified' : 'decided', place };
    }
    if (channel.pool.pendingEnvelopeIds.find(envelopeId))
      return { status: 'admitted', place: undefined };
    const place = await store.transaction(envelopeId);
    return place && { status: 'certified', place };
  }

  async block(number: number): Promise<BlockResult> {
    const found = await this.#dependencies.store.block(number);
    if (found.kind === 'missing' || found.kind === 'pruned') return { missing: true };
    if (found.kind === 'damaged') return { damaged: found.why };
    const block = parseBlock(found.bytes);
    if (block === undefined) return { damaged: 'not a canonically encoded block' };
    const hash = toHex(headerHash(this.#dependencies.crypto.sha256, block.header));
    return { number, hash, bytes: found.bytes };
  }

  blocks(from: number, countMax: number, bytes: number): Promise<readonly Uint8Array[]> {
    return this.#dependencies.store.blocks(from, countMax, bytes);
  }

  writersAt(number: number): 'listed' | 'anyone' {
    return this.#dependencies.epochs.configAt(number).settings.writers;
  }

  findBlockNumber(hash: string): Promise<number | undefined> {
    return this.#dependencies.store.numberOf(hash);
  }

  async record(number: number): Promise<RecordResult> {
    const found = await this.block(number);
    if (!('bytes' in found)) return found;
    const { header, metadata, data } = parseBlock(found.bytes)!;
    const [timeMs, size] = [agreedTimeMs(metadata), found.bytes.length];
    return { number, hash: found.hash, header, metadata, timeMs, count: data.length, size };
  }

  async records(from: number, countMax: number): Promise<readonly BlockRecord[]> {
    const records: BlockRecord[] = [];
    while (records.length < countMax) {
      const record = await this.record(from + records.length);
      if (!('hash' in record)) break;
      records.push(record);
    }
    return records;
  }

  async findBlockByTime(timeMs: number): Promise<number | undefined> {
    const { oldest, height } = this.#dependencies.store;
    return (await this.records(oldest, height)).find((record) => record.timeMs >= timeMs)?.number;
  }

  async findBlocksByCreator(_name: CreatorName, from: number, countMax: number): Promise<number[]> {
    const { oldest, height } = this.#dependencies.store;
    const first = Math.max(from, oldest);
    return Array.from({ length: Math.min(countMax, height - first) }, (_, i) => first + i);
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

  async evidence(): Promise<readonly Evidence[]> {
    return this.#dependencies.evidence.list;
  }

  async cluster(): Promise<ClusterStatus> {
    return clusterStatus(this.#dependencies);
  }

  async statistics(): Promise<readonly Sample[]> {
    return this.#dependencies.metrics.statistics.samples;
  }
}

export function createApiPort(dependencies: ApiDependencies): Port & { defaultChannel: string } {
  const channelApi = new ChannelApi(dependencies);
  return {
    version: dependencies.version,
    defaultChannel: channelApi.channel,
    channels: () => {
      const { channel: name, height } = channelApi;
      return [{ name, status: 'active', height, checks: readinessChecks(dependencies) }];
    },
    channel: (name) => (name === channelApi.channel ? channelApi : undefined),
    checks: () => readinessChecks(dependencies),
    metrics: () => collectMetrics({ ...dependencies, checks: readinessChecks(dependencies) }),
  };
}
