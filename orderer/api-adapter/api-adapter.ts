/** Implements the API's view of an orderer (`api/port.ts`) with the running channel. */
import type {
  BlockResult,
  ChannelPort,
  Check,
  ClusterStatus,
  ListResult,
  Port,
  SubmitOptions,
  TransactionStatus,
} from '../../api/port.ts';
import { headerHash, parseBlock } from '../../ledger/block.ts';
import { faultsTolerated, quorumSize } from '../../ledger/certificate.ts';
import type { Crypto } from '../../ledger/crypto/crypto.ts';
import {
  encodeEnvelope,
  encodePayload,
  headerTypes,
  serializedIdentity,
} from '../../ledger/envelope.ts';
import type { Evidence } from '../../ledger/evidence.ts';
import type { Store } from '../../ledger/store/store.ts';
import type { Channel } from '../channel.ts';
import { parseDigest, toHex } from '../encoding/bytes.ts';
import { newestProtocol } from '../encoding/protocol-versions.ts';
import type { Journal } from '../journal/journal.ts';
import type { Log } from '../observability/log.ts';
import type { Metrics } from '../observability/metrics.ts';
import type { EpochManager } from '../reconfiguration/epoch-manager.ts';
import { type ClientRules, submitChecked } from './client-check.ts';
import { collectMetrics } from './prometheus-metrics.ts';
import type { ReadinessMonitor } from './readiness-monitor.ts';
import { createRejectionDescriber } from './rejection-details.ts';

export type ApiDependencies = {
  readonly version: string;
  readonly epochs: EpochManager;
  readonly crypto: Crypto;
  readonly store: Store;
  readonly metrics: Metrics;
  readonly log: Log;
  readonly evidence: { readonly list: readonly Evidence[] };
  readonly readinessMonitor: Pick<ReadinessMonitor, 'lagOf'>;
  readonly journal: Pick<Journal, 'waitMs' | 'statistics'>;
  readonly durability: 'sync' | 'memory';
  /** Signs data for clients without a key. */
  readonly signForClients: boolean;
  readonly random: (bytes: number) => Uint8Array;
  readonly clock: () => number;
  /** Further rules for the envelopes of clients. */
  readonly clientRules?: ClientRules;
  /** Known API addresses by consenter id. */
  readonly endpoints: () => Readonly<Record<number, string>>;
};

/** An orderer is not ready while a write to its journal takes this long. */
const slowDiskMs = 1_000;

class ChannelApi implements ChannelPort {
  readonly #dependencies: ApiDependencies;
  readonly channel: string;

  constructor(dependencies: ApiDependencies) {
    this.#dependencies = dependencies;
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

  signForClient(data: Uint8Array): Uint8Array | undefined {
    const { signForClients, epochs, random, clock } = this.#dependencies;
    if (!signForClients) return undefined;
    const ownConsenter = this.#activeChannel.config.consenters[epochs.self];
    if (ownConsenter === undefined) return undefined;
    const payload = encodePayload({
      type: headerTypes.message,
      channel: this.channel,
      timestampMs: clock(),
      creator: serializedIdentity(ownConsenter.mspId, ownConsenter.identity),
      nonce: random(24),
      data,
    });
    return encodeEnvelope(payload, epochs.signer.sign(payload));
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

  evidence(): readonly Evidence[] {
    return this.#dependencies.evidence.list;
  }

  cluster(): ClusterStatus {
    const { epochs, durability, endpoints, store, metrics, version } = this.#dependencies;
    const { channel, self, transport } = epochs;
    const { replica, config } = channel;
    const n = config.consenters.length;
    const isChangingView = replica.requestedView > replica.view;
    const role = replica.view % n === self ? 'primary' : 'backup';
    return {
      self: config.consenters[self]?.id ?? 0,
      n,
      f: faultsTolerated(n),
      quorum: quorumSize(n),
      view: replica.view,
      primary: config.consenters[replica.view % n]?.id ?? 0,
      role:
        self < 0
          ? 'following'
          : replica.recovering
            ? 'recovering'
            : isChangingView
              ? 'changing'
              : role,
      transactionsPerSecond: Math.round(metrics.perSecond('envelopes') * 10) / 10,
      provider: transport.name,
      durability,
      members: config.consenters.map(({ id, mspId, identity }, peer) => {
        const status = replica.peers[peer]?.status;
        const isSelf = peer === self;
        const certified = isSelf ? replica.certified : (status?.certified ?? 0);
        return {
          id,
          mspId,
          endpoint: endpoints()[id] ?? '',
          publicKey: identity,
          connected: isSelf || transport.isConnected(peer),
          version: isSelf ? version : transport.peerInfo(peer).release,
          protocol: isSelf ? newestProtocol : transport.peerInfo(peer).protocol,
          height: isSelf ? store.height : channel.heightAt(certified),
          lag: isSelf ? 0 : Math.max(0, store.height - channel.heightAt(certified)),
          view: isSelf ? replica.view : (status?.view ?? 0),
        };
      }),
    };
  }
}

export function createApiPort(dependencies: ApiDependencies): Port {
  const channelApi = new ChannelApi(dependencies);
  return {
    version: dependencies.version,
    defaultChannel: channelApi.channel,
    channel: (name) => (name === channelApi.channel ? channelApi : undefined),
    checks: () => readinessChecks(dependencies),
    metrics: () => collectMetrics({ ...dependencies, checks: readinessChecks(dependencies) }),
  };
}

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

/** The readiness checks, each with the observed value and, if there is one, the required one. */
function readinessChecks({ epochs, readinessMonitor, journal }: ApiDependencies): Check[] {
  const { channel, self, transport } = epochs;
  const { replica, config } = channel;
  if (self < 0) {
    const hint =
      'the channel config does not list this orderer with its key: it copies blocks and does not vote';
    return [{ name: 'consenter', pass: false, observed: 'no', hint }];
  }
  const lag = readinessMonitor.lagOf(replica);
  const n = config.consenters.length;
  const notVoting = config.consenters.flatMap(({ id }, peer) => {
    const isConnected = peer === self || transport.isConnected(peer);
    if (!isConnected) {
      const { problem } = transport.peerInfo(peer);
      return [`no connection to ${id}${problem === undefined ? '' : ` (${problem})`}`];
    }
    const state = peer === self ? replica : replica.peers[peer]?.status;
    if (state === undefined) return [`no status from ${id} yet`];
    return state.recovering ? [`${id} may have lost votes`] : [];
  });
  const [voters, quorum] = [n - notVoting.length, quorumSize(n)];
  const recoveringCount = config.consenters.filter((_, peer) =>
    peer === self ? replica.recovering : replica.peers[peer]?.status?.recovering,
  ).length;
  // Only a quorum of the others can begin the epoch in which they vote again.
  const recoveryHint =
    n - recoveringCount < quorum
      ? 'it may have lost votes, as have too many others: `verbatim network restart` continues'
      : 'it may have lost votes, and does not vote until a new epoch begins';
  const hasNoSpare = notVoting.length > 0 && voters === quorum;
  const { conflict } = channel;
  const history = {
    name: 'history',
    pass: false,
    observed: `another block ${conflict}`,
    hint: `the others have certified another block ${conflict}, because old copies of folders were started: see docs/operations.md`,
  };
  return [
    ...(conflict === undefined ? [] : [history]),
    {
      name: 'quorum',
      pass: voters >= quorum,
      observed: String(voters),
      limit: String(quorum),
      hint: `${notVoting.join(', ')}${hasNoSpare ? '; if one more is lost, nothing is ordered' : ''}`,
    },
    {
      name: 'agreement',
      pass: replica.view === replica.requestedView,
      observed: `view ${replica.view}`,
      hint:
        replica.view === replica.requestedView ? '' : `changing to view ${replica.requestedView}`,
    },
    {
      name: 'lag',
      pass: !channel.isCatchingUp && lag === 0,
      observed: channel.isCatchingUp ? 'catching up' : lag > 0 ? `up to ${lag} blocks` : 'none',
      hint:
        lag > 0 && !channel.isCatchingUp
          ? `the others have up to ${lag} blocks more, and they do not arrive here: check the network, above all that all hosts and switches have the same MTU`
          : '',
    },
    {
      name: 'disk',
      pass: journal.waitMs < slowDiskMs,
      observed: seconds(journal.waitMs),
      limit: seconds(slowDiskMs),
      hint: journal.waitMs < slowDiskMs ? '' : 'votes wait for the disk of this orderer',
    },
    {
      name: 'recovering',
      pass: !replica.recovering,
      observed: String(replica.recovering),
      hint: replica.recovering ? recoveryHint : '',
    },
  ];
}
