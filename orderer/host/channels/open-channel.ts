/**
 * Opens one channel in a folder: its ledger and journal, and the components that order
 * transactions. `reconfiguration/epoch-manager.ts` creates the `Channel` of each epoch.
 */

import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { diskFolder } from '../../../base/io/disk.ts';
import { budget } from '../../../base/limits/budget.ts';
import { sleep } from '../../../base/waits.ts';
import { CounterClient } from '../../../counter/client.ts';
import { allocateColumns, type BulkOperations } from '../../../ledger/bulk/bulk.ts';
import { nativeBulk } from '../../../ledger/bulk/native.ts';
import { referenceBulk } from '../../../ledger/bulk/reference.ts';
import { fastestCrypto, verifySignatures } from '../../../ledger/crypto/sodium.ts';
import { makeEvidence } from '../../../ledger/verify/evidence.ts';
import { nativeHasher, referenceHasher } from '../../../proofs/log/tree-hasher.ts';
import { readStoredFile } from '../../files/stored-file.ts';
import type { Log } from '../../observability/log.ts';
import { Metrics } from '../../observability/metrics.ts';
import { Pruner, type PruningResult } from '../../pruning/pruner.ts';
import type { Environment } from '../../reconfiguration/environment.ts';
import { EpochManager } from '../../reconfiguration/epoch-manager.ts';
import { BufferPool } from '../../runtime/buffer-pool.ts';
import { randomNonce } from '../../runtime/nonces.ts';
import { systemTimers } from '../../runtime/system-timers.ts';
import { Ticker } from '../../runtime/ticker.ts';
import { checkedWhileRunning } from '../../scrub/checked-channel.ts';
import { takeStep, takeStepsInTurn } from '../../scrub/steps.ts';
import type { OrdererConfig } from '../../settings/config.ts';
import { sharedBlockVerifier } from '../../verification/block-verifier-pool.ts';
import { SignatureVerifierPool } from '../../verification/signature-verifier-pool.ts';
import { genesisFile } from './channel-folders.ts';
import { fittingPoolBytes } from './channel-memory.ts';
import { openStorage, type StorageHost, type StorageSettings } from './open-storage.ts';

/** The settings of an orderer that concern a channel. */
export type ChannelSettings = StorageSettings &
  Pick<
    OrdererConfig,
    'tickMs' | 'viewTimeoutMs' | 'paceMs' | 'sealMs' | 'poolBytes' | 'counter' | 'workers'
  > & {
    readonly name: string;
    /** After this time a disconnected primary is replaced, even if no transaction waits. */
    readonly idleTimeoutMs?: number;
    readonly connectSeconds?: number;
    readonly isBatchHeld?: Environment['options']['isBatchHeld'];
  };

/** How the channel reaches other orderers, and the keys with which it signs. */
export type ChannelConnections = Pick<Environment, 'remoteChains' | 'signer' | 'transport'> &
  /** By default, the consenter with the id of the settings. */
  Partial<
    Pick<
      Environment,
      'isSelf' | 'onEpoch' | 'onClusterReport' | 'writer' | 'findStandbyCause' | 'anchored'
    >
  >;

/** The channel has stopped when `onFatal` is called, and can only be closed. */
export type ChannelHost = ChannelConnections &
  Omit<StorageHost, 'onJournalWrite'> & {
    /** Closes the channel soon, and opens it again, which repairs this damage. */
    readonly reopen: (why: string) => void;
    readonly onTurnEnd?: (() => void) | undefined;
    /**
     * Resolves when the channels that are being opened in this thread are open. The ticks begin only then, because
     * they make a channel look for other orderers, and would take the thread from the channels that follow.
     */
    readonly waitForOtherChannels?: (() => Promise<unknown>) | undefined;
  };

export type OpenChannel = Awaited<ReturnType<typeof openChannel>>;

/** Maximum number of envelopes in a client's list or a batch. */
const envelopesMax = 10_000;
const mebibyte = 2 ** 20;
/** How long a stop waits for the signatures of decided blocks. The journal keeps those without. */
const lastBlocksWaitMs = 100;
/** A block of the administrators that begins a new epoch at the next start. */
const restartFile = 'restart.block';

/** Used by all channels of this thread. The rows are valid only until a stage returns. */
let shared: Pick<Environment, 'rows' | 'bufferPool'> | undefined;

/** Opens the channel that begins with `genesisBlock`. */
export async function openChannel(
  settings: ChannelSettings,
  genesisBlock: Uint8Array,
  host: ChannelHost,
) {
  const { log, onOpened, onTurnEnd } = host;
  let halt: (() => void) | undefined;
  const onFatal = (error: Error): void => {
    halt?.();
    host.onFatal(error);
  };
  const bulk = selectBulk(log);
  shared ??= {
    rows: allocateColumns(envelopesMax),
    bufferPool: new BufferPool(Math.min(settings.poolBytes, budget.idleBufferBytes)),
  };
  const counter = new CounterClient({
    socket: settings.counter.socket,
    channel: settings.name,
    onRollback() {
      const why = 'it has forgotten a vote, so its folder is an old copy: it gets a new instance';
      log({ level: 'error', message: 'counter rolled back', why });
    },
  });
  onOpened(() => counter.close());
  const home = diskFolder(settings.home);
  const metrics = new Metrics();
  const onJournalWrite = (ms: number) => metrics.onDuration?.('journalWrite', ms);
  const { store, journal, evidence, incarnation, format, journalReplay, journalState, ...folder } =
    await openStorage(settings, genesisBlock, { ...host, onFatal, onJournalWrite });
  const toTicks = (ms: number): number => Math.max(1, Math.round(ms / settings.tickMs));
  const ticker = new Ticker(settings.tickMs, onFatal);
  let verifierPool: SignatureVerifierPool | undefined;
  const { keepDays = 0 } = settings.ledger ?? {};
  const epochs = new EpochManager(
    {
      ...host,
      isSelf: host.isSelf ?? (({ id }) => id === settings.id),
      ...folder,
      mayPrune: () => keepDays > 0 || Number.isFinite(settings.diskShareBytes?.()),
      options: {
        incarnation,
        viewTimeoutTicks: toTicks(settings.viewTimeoutMs),
        idleTimeoutTicks: settings.idleTimeoutMs && toTicks(settings.idleTimeoutMs),
        paceTicks: toTicks(settings.paceMs),
        statusTicks: toTicks(100),
        tickMs: settings.tickMs,
        sealTicks: toTicks(settings.sealMs),
        gatheringMsMax: 5 * settings.sealMs,
        isBatchHeld: settings.isBatchHeld,
        poolBytesMax: (config) => Math.min(settings.poolBytes, fittingPoolBytes(config)) / 4,
      },
      crypto: fastestCrypto,
      verifyAll: verifySignatures,
      bulk,
      home,
      treeHasher: nativeHasher() ?? referenceHasher(fastestCrypto.sha256),
      ...shared,
      store,
      journal,
      metrics,
      counter,
      blockVerifier: sharedBlockVerifier,
      signatureVerifiers(rule) {
        const isPortable = bulk.name === 'reference';
        verifierPool?.setRule(rule);
        verifierPool ??= new SignatureVerifierPool(
          { rule, rowsMax: envelopesMax, isPortable, threadsMax: Math.max(1, settings.workers) },
          16 * mebibyte,
          onFatal,
        );
        return verifierPool;
      },
      random: randomNonce,
      onFatal,
      clock: Date.now,
      timers: systemTimers,
      onTurnEnd() {
        ticker.onTurnEnd();
        onTurnEnd?.();
      },
      onEquivocation: ({ orderer, kind, statements }) => {
        const { consenters, block } = epochs.channel.config;
        const { id } = consenters[orderer]!;
        evidence.add(makeEvidence(id, kind, statements, block));
      },
    },
    genesisBlock,
  );
  halt = () => {
    ticker.stop();
    epochs.halt();
  };
  onOpened(() => verifierPool?.close());
  onOpened(() => epochs.close());
  onOpened(halt);
  const restartPath = join(settings.home, restartFile);
  const restartBlock = existsSync(restartPath)
    ? readStoredFile(restartPath, 'run `verbatim network restart` again')
    : undefined;
  await epochs.start(journalReplay, journalState, restartBlock);
  await rm(restartPath, { force: true });
  void Promise.resolve(host.waitForOtherChannels?.()).then(() => ticker.start(epochs));
  onOpened(() => epochs.channel.finishBlocks(lastBlocksWaitMs));
  const { configs, transparencyLog, summaries } = epochs;
  const sources = {
    crypto: fastestCrypto,
    store,
    configs,
    transparencyLog,
    summaries,
    firstBlockToSearch: () => epochs.channel.firstBlockToSearch,
    clock: Date.now,
    log,
  };
  const { pruneOldest, stop } = startPruning(new Pruner(sources), keepDays, log);
  onOpened(stop);
  const checked = checkedWhileRunning({
    epochs,
    store,
    journal,
    evidence,
    incarnation,
    format,
    home,
    genesisFile: settings.genesis ?? join(settings.home, genesisFile),
    reopen: host.reopen,
  });
  const scrub = takeStepsInTurn((step) => takeStep(checked, step));
  return { epochs, scrub, store, journal, metrics, evidence, incarnation, pruneOldest };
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

const pruningIntervalMs = 1_000;

/**
 * Runs the pruner of a channel, one call at a time: each second for the age of its blocks, and on request
 * for the limit of the disk, which all channels share (`../rest/disk-limit.ts`). `keepDays`: 0 is no limit.
 */
function startPruning(pruner: Pruner, keepDays: number, log: Log) {
  const stopping = new AbortController();
  const { signal } = stopping;
  let lastCall: Promise<unknown> = Promise.resolve();

  function callInTurn(prune: () => Promise<PruningResult>): Promise<PruningResult> {
    const call = lastCall.then(prune);
    lastCall = call.catch(() => {});
    return call;
  }

  async function keepPruningByAge(): Promise<void> {
    while (!signal.aborted) {
      await callInTurn(() => pruner.prune({ ageMs: keepDays * 86_400_000 })).catch(
        ({ message: why }: Error) => {
          if (!signal.aborted) log({ level: 'error', message: 'pruning failed', why });
        },
      );
      await sleep(pruningIntervalMs, signal);
    }
  }

  if (keepDays > 0) void keepPruningByAge();
  return {
    pruneOldest: (bytes: number) => callInTurn(() => pruner.pruneOldest(bytes)),
    stop: () => stopping.abort(),
  };
}
