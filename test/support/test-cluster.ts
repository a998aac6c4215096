/**
 * A cluster of orderers in one process. It runs the real channel code, with transport, journal and
 * store in memory. Starts in milliseconds.
 */
import { randomBytes } from 'node:crypto';
import { allocateColumns, type BulkOperations } from '../../ledger/bulk/bulk.ts';
import { referenceBulk } from '../../ledger/bulk/reference.ts';
import { makeGenesis } from '../../ledger/config/genesis.ts';
import type { Consenter } from '../../ledger/config/membership.ts';
import type { ChannelSettings } from '../../ledger/config/settings.ts';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import {
  encodeEnvelope,
  encodeList,
  encodePayload,
  serializedIdentity,
} from '../../ledger/envelope.ts';
import type { EnvelopeRule } from '../../ledger/envelope-rule.ts';
import type { ConfigWriter } from '../../ledger/fabric/updates/ordered-update.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import type { Channel } from '../../orderer/channel/channel.ts';
import { type Epoch, epochFromBlock } from '../../orderer/epoch/epoch.ts';
import type { Equivocation } from '../../orderer/evidence/equivocation.ts';
import type { DebugLog, Log, LogEntry } from '../../orderer/observability/log.ts';
import { Metrics } from '../../orderer/observability/metrics.ts';
import type { RemoteChain } from '../../orderer/reconfiguration/chain-follower.ts';
import type { Environment } from '../../orderer/reconfiguration/environment.ts';
import { EpochManager } from '../../orderer/reconfiguration/epoch-manager.ts';
import { JournalReplay } from '../../orderer/recovery/journal-replay.ts';
import { BufferPool } from '../../orderer/runtime/buffer-pool.ts';
import { systemTimers } from '../../orderer/runtime/system-timers.ts';
import type { Transport } from '../../orderer/transport/transport.ts';
import { SignatureCheck } from '../../orderer/verification/signature-check.ts';
import {
  type SignatureVerifier,
  SignatureVerifierPool,
} from '../../orderer/verification/signature-verifier-pool.ts';
import { referenceHasher } from '../../proofs/log/tree-hasher.ts';
import { inlineBlockVerifier } from './inline-block-verifier.ts';
import { CounterSocket, createCounter, entryOf } from './memory-counter.ts';
import { memoryDisk } from './memory-folder.ts';
import { type MemoryJournal, memoryJournal } from './memory-journal.ts';
import { type MemoryStore, memoryStore } from './memory-store.ts';
import { MemoryNetwork } from './memory-transport.ts';
import { runToEnd } from './steps.ts';

export type TestOrderer = {
  readonly epochs: EpochManager;
  /** The channel of the running epoch; so is the transport. */
  readonly channel: Channel;
  readonly store: MemoryStore;
  readonly journal: MemoryJournal;
  readonly transport: Transport;
  readonly bufferPool: BufferPool;
  readonly metrics: Metrics;
  /** Equivocations that this orderer detected. */
  readonly equivocations: Equivocation[];
};

/** A channel under Fabric's rules. */
export type FabricChannel = {
  readonly genesisBlock: Uint8Array;
  /** The key of this orderer for an entry of the config; undefined if the entry is another's. */
  signer(self: number, consenter: Consenter): Signer | undefined;
  writer(self: number): ConfigWriter;
};

const rowsMax = 10_000;

/** Verifies in this thread. */
function inlineVerifier(rule: EnvelopeRule): SignatureVerifier {
  const check = new SignatureCheck({ rule, rowsMax, isPortable: true });
  return {
    verify: async (_, bytes, lengths) => runToEnd(check.verifyInSteps({ bytes, lengths })),
  };
}

export class TestCluster {
  readonly genesisBlock: Uint8Array;
  readonly channel = 'main';
  readonly window: number;
  /** The network of the first epoch. */
  readonly network: MemoryNetwork;
  /** The networks of later epochs, by epoch ID. */
  readonly #networks = new Map<string, MemoryNetwork>();
  readonly orderers: (TestOrderer | undefined)[];
  readonly client: { readonly signer: Signer; readonly creator: Uint8Array };
  readonly signers: Signer[];
  /** Each has a trusted counter at first, in every fault model. */
  readonly sockets: CounterSocket[];
  /** Added to the clocks of all orderers. */
  clockOffsetMs = 0;
  /** For the orderers that start from now on. */
  findStandbyCause: Environment['findStandbyCause'];
  readonly #bulk: BulkOperations;
  readonly #incarnations: number[];
  readonly #log: (entry: object) => void;
  readonly #isDebug: boolean;
  readonly #poolBytesMax: number;
  readonly #rule: EnvelopeRule;
  readonly #signatureVerifiers: SignatureVerifierPool | undefined;
  readonly #fabric: FabricChannel | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(
    n: number,
    options: {
      settings?: Partial<Omit<ChannelSettings, 'writers'>>;
      /** Allowed writers besides the client; by default anyone. */
      writers?: readonly Uint8Array[];
      /** Number of orderers that are consenters at first; by default all. */
      consenters?: number;
      poolBytesMax?: number;
      bulk?: BulkOperations;
      log?: (entry: object) => void;
      /** True for the log level `debug`. */
      isDebug?: boolean;
      /** In place of a channel with Verbatim's own rules. */
      fabric?: FabricChannel;
    } = {},
  ) {
    this.signers = Array.from({ length: n }, () => generateSigner('ed25519').signer);
    this.sockets = this.signers.map(() => new CounterSocket(createCounter(this.channel)));
    const isHybrid = options.settings?.faultModel === 'hybrid';
    this.#bulk = options.bulk ?? referenceBulk;
    this.#incarnations = Array.from({ length: n }, () => 0);
    this.#poolBytesMax = options.poolBytesMax ?? 2 ** 24;
    this.#log = options.log ?? (() => {});
    this.#isDebug = options.isDebug ?? false;
    const signer = generateSigner('ed25519').signer;
    this.client = { signer, creator: serializedIdentity('ClientMSP', signer.publicKeyPem) };
    this.#fabric = options.fabric;
    this.genesisBlock =
      options.fabric?.genesisBlock ??
      makeGenesis({
        channel: this.channel,
        consenters: this.signers
          .slice(0, options.consenters ?? n)
          .map(({ publicKeyPem }, index) => ({
            id: index + 1,
            host: 'localhost',
            port: 8001 + index,
            mspId: 'OrdererMSP',
            identity: publicKeyPem,
            counter: isHybrid ? entryOf(this.sockets[index]!.counter!) : undefined,
          })),
        writers: options.writers ? [this.client.creator, ...options.writers] : 'anyone',
        administrators: [this.client.creator],
        settings: options.settings ?? {},
        timestampMs: 0,
        nonce: randomBytes(24),
      });
    const { config } = readGenesis(nodeCrypto, this.genesisBlock);
    const { envelopeBytesMax, window } = config.settings;
    this.window = window;
    const writers = options.writers ? config.writers : 'anyone';
    this.#rule = { channel: this.channel, envelopeBytesMax, writers };
    this.#signatureVerifiers =
      options.writers &&
      new SignatureVerifierPool(
        { rule: this.#rule, rowsMax, isPortable: true },
        2 ** 24,
        (error) => {
          throw error;
        },
      );
    const { registerCount } = epochFromBlock(nodeCrypto, this.genesisBlock).board;
    this.network = new MemoryNetwork({ n: config.consenters.length, registerCount });
    this.orderers = Array.from({ length: n }, () => undefined);
  }

  /** Each epoch has its own network: orderers in different epochs are not connected. */
  #networkOf({ id, config, board }: Epoch): MemoryNetwork {
    if (config.block === 0) return this.network;
    const key = Buffer.from(id).toString('hex');
    const n = config.consenters.length;
    const { registerCount } = board;
    const network = this.#networks.get(key) ?? new MemoryNetwork({ n, registerCount });
    this.#networks.set(key, network);
    return network;
  }

  /** The chain as the API of an orderer serves it. */
  #remoteChainOf(id: number): RemoteChain {
    const store = (): MemoryStore => {
      const { store } = this.orderers[id] ?? {};
      if (store === undefined) throw new Error('the orderer is down');
      return store;
    };
    return {
      name: `orderer ${id}`,
      height: async () => store().height,
      async blocks(from, countMax) {
        const blocks: Uint8Array[] = [];
        for (let number = from; number < from + countMax; number++) {
          const found = await store().block(number);
          if (found.kind !== 'block') break;
          blocks.push(found.bytes);
        }
        return blocks;
      },
      close: () => {},
    };
  }

  /** Starts a new orderer, or one with the journal and store that `crash` returned. */
  async start(
    self: number,
    persisted?: Partial<Pick<TestOrderer, 'journal' | 'store'>>,
    restartBlock?: Uint8Array,
  ): Promise<TestOrderer> {
    const journalReplay = new JournalReplay();
    const reopened = persisted?.journal?.reopen((record) => journalReplay.visit(record));
    const journal = reopened?.journal ?? memoryJournal();
    const store = persisted?.store ?? memoryStore(nodeCrypto);
    if (store.height === 0) {
      const { hash: headerHash } = readGenesis(nodeCrypto, this.genesisBlock);
      const envelopeIds = new Uint8Array(0);
      store.append({ number: 0, headerHash, parts: [this.genesisBlock], envelopeIds });
    }
    const metrics = new Metrics();
    const bufferPool = new BufferPool(2 ** 26);
    const incarnation = (this.#incarnations[self] as number) + 1;
    this.#incarnations[self] = incarnation;
    const fabric = this.#fabric;
    const epochs = new EpochManager(
      {
        isSelf: ({ id }) => id === self + 1,
        options: {
          incarnation,
          viewTimeoutTicks: 15,
          paceTicks: 1,
          statusTicks: 10,
          tickMs: 10,
          sealTicks: 1,
          poolBytesMax: () => this.#poolBytesMax,
        },
        crypto: nodeCrypto,
        bulk: this.#bulk,
        rows: allocateColumns(rowsMax),
        bufferPool,
        home: memoryDisk().mount(),
        treeHasher: referenceHasher(nodeCrypto.sha256),
        store,
        journal,
        metrics,
        counter: this.sockets[self]!.connect(),
        remoteChains: {
          addresses: () => [...this.orderers.keys()].filter((id) => id !== self).map(String),
          addressesOf: () => [],
          open: (id) => this.#remoteChainOf(Number(id)),
        },
        signer: ({ identity }) =>
          this.signers.find(({ publicKeyPem }) => publicKeyPem === identity),
        blockVerifier: inlineBlockVerifier(nodeCrypto),
        transport: (epoch, position) => this.#networkOf(epoch).transport(position),
        signatureVerifiers: (rule) => this.#signatureVerifiers ?? inlineVerifier(rule),
        random: randomBytes,
        clock: () => Date.now() + this.clockOffsetMs,
        timers: systemTimers,
        onTurnEnd: () => undefined,
        onFatal: (error) => {
          throw error;
        },
        onEquivocation: (equivocation) => orderer.equivocations.push(equivocation),
        log: this.#createLog(self),
        ...(this.findStandbyCause && { findStandbyCause: this.findStandbyCause }),
        ...(fabric && {
          isSelf: (consenter) => fabric.signer(self, consenter) !== undefined,
          signer: (consenter) => fabric.signer(self, consenter),
          writer: () => fabric.writer(self),
        }),
      },
      this.genesisBlock,
    );
    const starting = epochs.start(
      journalReplay,
      reopened?.state ?? { kind: 'intact' },
      restartBlock,
    );
    const orderer: TestOrderer = {
      epochs,
      store,
      journal,
      bufferPool,
      metrics,
      equivocations: [],
      get channel() {
        return epochs.channel;
      },
      get transport() {
        return epochs.channel.transport;
      },
    };
    this.orderers[self] = orderer;
    await starting;
    this.#timer ??= setInterval(() => {
      for (const orderer of this.orderers) orderer?.epochs.tick(0);
    }, 10);
    return orderer;
  }

  #createLog(self: number): Log {
    const log = (entry: LogEntry): void => this.#log({ self, ...entry });
    const debug: DebugLog = (message, details) => log({ level: 'debug', message, ...details });
    return Object.assign(log, { debug: this.#isDebug ? debug : undefined });
  }

  /** Stops an orderer as SIGKILL does. Data that is not durable is lost. */
  crash(self: number): Pick<TestOrderer, 'journal' | 'store'> {
    const orderer = this.orderers[self] as TestOrderer;
    this.orderers[self] = undefined;
    void orderer.epochs.close();
    for (let peer = 0; peer < this.network.n; peer++) {
      if (peer !== self) this.network.disconnect(self, peer);
    }
    orderer.journal.crash();
    return { journal: orderer.journal, store: orderer.store.crash() };
  }

  heal(self: number): void {
    for (let peer = 0; peer < this.orderers.length; peer++) {
      if (peer !== self) this.network.connect(self, peer);
    }
  }

  /** A signed envelope of type MESSAGE. */
  envelope(data: string, nonce: Uint8Array = randomBytes(24)): Uint8Array {
    const { signer, creator } = this.client;
    const payload = encodePayload({
      type: 0,
      channel: this.channel,
      timestampMs: 0,
      creator,
      nonce,
      data: new TextEncoder().encode(data),
    });
    return encodeEnvelope(payload, signer.sign(payload));
  }

  list(...data: string[]): Uint8Array {
    return encodeList(data.map((text) => this.envelope(text)));
  }

  close(): void {
    clearInterval(this.#timer);
    for (const orderer of this.orderers) void orderer?.epochs.close();
    void this.#signatureVerifiers?.close();
  }
}
