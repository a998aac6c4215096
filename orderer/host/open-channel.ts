/**
 * Opens one channel in a folder: its ledger and journal, and the components that order
 * transactions. `reconfiguration/epoch-manager.ts` creates the `Channel` of each epoch.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { allocateColumns, type BulkOperations } from '../../ledger/bulk/bulk.ts';
import { nativeBulk } from '../../ledger/bulk/native.ts';
import { referenceBulk } from '../../ledger/bulk/reference.ts';
import type { Consenter } from '../../ledger/config/membership.ts';
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import { diskFolder } from '../../ledger/io/disk.ts';
import { openStore } from '../../ledger/store/disk-store.ts';
import type { Store } from '../../ledger/store/store.ts';
import { toHex } from '../../ledger/text.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import { makeEvidence } from '../../ledger/verify/evidence.ts';
import { Pruner, type Retention } from '../blocks/pruner.ts';
import { EvidenceFile } from '../evidence/evidence-file.ts';
import { FileError, readStoredFile } from '../files/stored-file.ts';
import { openJournal } from '../journal/disk-journal.ts';
import type { Journal } from '../journal/journal.ts';
import type { Log } from '../observability/log.ts';
import { Metrics } from '../observability/metrics.ts';
import { type Environment, EpochManager } from '../reconfiguration/epoch-manager.ts';
import { HeightMark, isOverwrittenFolder } from '../recovery/height-mark.ts';
import {
  isCopiedFolder,
  isSameMachineStart,
  nextIncarnation,
  readIncarnation,
  readMachineStart,
} from '../recovery/incarnation.ts';
import { JournalReplay } from '../recovery/journal-replay.ts';
import { BufferPool } from '../runtime/buffer-pool.ts';
import { randomNonce } from '../runtime/nonces.ts';
import { optimiseEarly } from '../runtime/optimise-early.ts';
import { Ticker } from '../runtime/ticker.ts';
import type { OrdererConfig } from '../settings/config.ts';
import { sharedBlockVerifier } from '../verification/block-verifier-pool.ts';
import { SignatureVerifierPool } from '../verification/signature-verifier-pool.ts';

/** The settings of an orderer that concern a channel; `home` is the channel's folder. */
export type ChannelSettings = Pick<
  OrdererConfig,
  | 'id'
  | 'home'
  | 'durability'
  | 'copiedFolder'
  | 'tickMs'
  | 'viewTimeoutMs'
  | 'paceMs'
  | 'sealMs'
  | 'poolBytes'
> & {
  /** After this time a disconnected primary is replaced, even if no transaction waits. */
  readonly idleTimeoutMs?: number;
  readonly isBatchHeld?: Environment['options']['isBatchHeld'];
  /** The file with block 0, for errors. */
  readonly genesis?: string;
  /** By default, all blocks are kept. */
  readonly ledger?: OrdererConfig['ledger'];
};

/** How the channel reaches other orderers, and the keys with which it signs. */
export type ChannelConnections = Pick<Environment, 'remoteChains' | 'signer' | 'transport'> &
  /** By default, the consenter with the id of the settings. */
  Partial<
    Pick<Environment, 'isSelf' | 'onEpoch' | 'onClusterReport' | 'writer' | 'findStandbyCause'>
  >;

export type OpenChannel = {
  readonly epochs: EpochManager;
  readonly store: Store;
  readonly journal: Journal;
  readonly metrics: Metrics;
  readonly evidence: EvidenceFile;
  /** Number of the process that uses the folder. */
  readonly incarnation: number;
  /** Closes all connections, and writes everything to disk. */
  close(): Promise<void>;
};

/** Maximum number of envelopes in a client's list or a batch. */
const envelopesMax = 10_000;
const mebibyte = 2 ** 20;
/** How often an orderer checks that no other process has started in its folder. */
const folderCheckMs = 2_000;
/** After so many sequences, the compiler's work on their code will probably pay. */
const sequencesUntilOptimised = 50;
const pruningIntervalMs = 1_000;
/** A block of the administrators that begins a new epoch at the next start. */
const restartFile = 'restart.block';
const copyCause =
  'the folder was copied, or restored from a copy, since the last start. If it is certainly the newest state, the setting copiedFolder=vote avoids this';

/** Opens the channel that begins with `genesisBlock`. After a call of `onFatal` it must not be used. */
export async function openChannel(
  settings: ChannelSettings,
  genesisBlock: Uint8Array,
  connections: ChannelConnections,
  log: Log,
  onFatal: (error: Error) => void,
): Promise<OpenChannel> {
  const home = diskFolder(settings.home);
  const { hash: genesis } = readGenesis(fastestCrypto, genesisBlock);
  const bulk = selectBulk(log);

  const onNote = (note: string): void => log({ level: 'warn', message: 'ledger', note });
  const store = await openStore({ home, crypto: fastestCrypto, onFatal, onNote });
  store.opened.notes.forEach(onNote);
  if (store.conflictsWith({ number: 0, headerHash: genesis }))
    throw await otherGenesisError(settings, store, genesis);
  const envelopeIds = new Uint8Array(0);
  store.append({ number: 0, headerHash: genesis, parts: [genesisBlock], envelopeIds });
  const metrics = new Metrics();
  const journalReplay = new JournalReplay();
  const intactHeight = store.opened.notes.length === 0 ? store.opened.height : undefined;
  const isCopy =
    settings.copiedFolder === 'recover' &&
    ((await isCopiedFolder(home)) || (await isOverwrittenFolder(home, intactHeight)));
  const { journal, state, isCut } = await openJournal(
    {
      folder: home.folder('journal'),
      orderer: settings.id,
      genesis,
      mode: settings.durability,
      lossCause: isCopy ? copyCause : undefined,
      onFatal,
      onWritten: (ms) => metrics.onDuration?.('journalWrite', ms),
    },
    (record) => journalReplay.visit(record),
  );
  // Only now: this marks the folder as known, and the journal must have recorded a loss before.
  const machineStart = readMachineStart();
  const mayBeSnapshot =
    settings.copiedFolder !== 'recover' || // copies are not recognised
    machineStart === undefined ||
    !(await isSameMachineStart(home, machineStart));
  const incarnation = await nextIncarnation(home, Date.now, sleep, machineStart);
  const heightMark = await HeightMark.create(home, ({ message: why }) =>
    log({ level: 'warn', message: 'height mark not renamed', why }),
  );
  heightMark?.advance(store.durableHeight);
  store.onDurable((height) => heightMark?.advance(height));
  if (isCut) log({ level: 'info', message: 'journal: the last write was incomplete' });

  // The ledger's lock prevents this, except on some network file systems.
  const folderCheck = setInterval(async () => {
    const newest = await readIncarnation(home).catch(() => undefined);
    if (newest === undefined || newest <= incarnation) return;
    onFatal(new Error(`a newer process uses ${settings.home}: this one ends`));
  }, folderCheckMs);

  const evidence = await EvidenceFile.open(home, onFatal);
  if (evidence.isReplaced) {
    const why = 'the file cannot be read: moved it to evidence.aside';
    log({ level: 'warn', message: 'evidence lost', why });
  }
  const toTicks = (ms: number): number => Math.max(1, Math.round(ms / settings.tickMs));
  const ticker = new Ticker(settings.tickMs);
  let verifierPool: SignatureVerifierPool | undefined;
  const retention = retentionOf(settings);
  const epochs = new EpochManager(
    {
      ...connections,
      isSelf: connections.isSelf ?? (({ id }) => id === settings.id),
      mayBeSnapshot,
      mayPrune: retention !== undefined,
      options: {
        incarnation,
        viewTimeoutTicks: toTicks(settings.viewTimeoutMs),
        idleTimeoutTicks: settings.idleTimeoutMs && toTicks(settings.idleTimeoutMs),
        paceTicks: toTicks(settings.paceMs),
        statusTicks: toTicks(100),
        tickMs: settings.tickMs,
        sealTicks: toTicks(settings.sealMs),
        isBatchHeld: settings.isBatchHeld,
        poolBytesMax: settings.poolBytes / 4,
      },
      crypto: fastestCrypto,
      bulk,
      rows: allocateColumns(envelopesMax),
      bufferPool: new BufferPool(settings.poolBytes),
      store,
      journal,
      metrics,
      blockVerifier: sharedBlockVerifier,
      signatureVerifiers(rule) {
        const isPortable = bulk.name === 'reference';
        verifierPool?.setRule(rule);
        verifierPool ??= new SignatureVerifierPool(
          { rule, rowsMax: envelopesMax, isPortable },
          16 * mebibyte,
          onFatal,
        );
        return verifierPool;
      },
      random: randomNonce,
      onFatal,
      clock: Date.now,
      onTurnEnd() {
        ticker.onTurnEnd();
        if (metrics.get('sequences') >= sequencesUntilOptimised) optimiseEarly();
      },
      onEquivocation: ({ orderer, kind, statements }) => {
        const { consenters, block } = epochs.channel.config;
        const { id } = consenters[orderer] as Consenter;
        evidence.add(makeEvidence(id, kind, statements, block));
      },
      log,
    },
    genesisBlock,
  );
  const restartPath = join(settings.home, restartFile);
  const restartBlock = existsSync(restartPath)
    ? readStoredFile(restartPath, 'run `verbatim network restart` again')
    : undefined;
  await epochs.start(journalReplay, state, restartBlock);
  await home.remove(restartFile);
  ticker.start(epochs);
  const closing = new AbortController();
  const sources = { crypto: fastestCrypto, store, configs: epochs.configs, clock: Date.now, log };
  const pruning = retention && keepPruning(new Pruner(retention, sources), closing.signal, log);

  return {
    epochs,
    store,
    journal,
    metrics,
    evidence,
    incarnation,
    async close() {
      clearInterval(folderCheck);
      closing.abort();
      ticker.stop();
      await epochs.close();
      verifierPool?.close();
      await journal.close();
      await evidence.close();
      await store.close();
      await heightMark?.close();
      await pruning;
    },
  };
}

async function otherGenesisError(
  { home, genesis: file = 'the genesis block' }: ChannelSettings,
  store: Store,
  hash: Uint8Array,
): Promise<FileError> {
  const stored = await store.block(0);
  const own =
    stored.kind === 'block' ? toHex(readGenesis(fastestCrypto, stored.bytes).hash) : 'another one';
  const hashes = `its hash is ${toHex(hash)}, and block 0 of the ledger has ${own}`;
  const remedy = 'copy the right file from another orderer, or give this orderer a new folder';
  return new FileError(
    `${file} belongs to another network than the ledger in ${home} (${hashes}): ${remedy}`,
  );
}

function retentionOf({ ledger }: ChannelSettings): Retention | undefined {
  if (!ledger?.keepDays && !ledger?.keepGigabytes) return undefined;
  return {
    ageMs: ledger.keepDays * 86_400_000 || Number.POSITIVE_INFINITY,
    bytes: ledger.keepGigabytes * 1e9 || Number.POSITIVE_INFINITY,
  };
}

async function keepPruning(pruner: Pruner, signal: AbortSignal, log: Log): Promise<void> {
  while (!signal.aborted) {
    await pruner.prune().catch(({ message: why }: Error) => {
      if (!signal.aborted) log({ level: 'error', message: 'pruning failed', why });
    });
    await sleep(pruningIntervalMs, undefined, { signal }).catch(() => {});
  }
}

function selectBulk(log: Log): BulkOperations {
  const bulk = nativeBulk();
  if (typeof bulk !== 'string') return bulk;
  log({
    level: 'warn',
    message: 'native addon not available, using the slower TypeScript validation',
    why: bulk,
  });
  return referenceBulk;
}
