/**
 * One run of a channel: from its opening until it is closed or fails. It takes place in the thread
 * that calls `runChannel`. A `ChannelKind` supplies what differs between the channels of a REST
 * orderer (`../rest/channel-kind.ts`) and those of Fabric (`fabric/channels/channel-kind.ts`).
 */

import type { MessagePort } from 'node:worker_threads';
import type { ChannelPort, Check } from '../../../api/port.ts';
import { readDiskSpace } from '../../../base/limits/machine.ts';
import type { Metric } from '../../../base/metrics/metric.ts';
import { version } from '../../../base/version.ts';
import { fastestCrypto } from '../../../ledger/crypto/sodium.ts';
import { ChannelApi } from '../../api-adapter/api-adapter.ts';
import type { ApiDependencies } from '../../api-adapter/dependencies.ts';
import { collectMetrics } from '../../api-adapter/prometheus-metrics.ts';
import { awaitConnections, readinessChecks } from '../../api-adapter/readiness-checks.ts';
import { ReadinessMonitor } from '../../api-adapter/readiness-monitor.ts';
import { FileError } from '../../files/stored-file.ts';
import type { Log } from '../../observability/log.ts';
import { describeError } from '../../observability/log-output.ts';
import { smallestShareOf } from './channel-memory.ts';
import {
  type ChannelConnections,
  type ChannelHost,
  type ChannelSettings,
  type OpenChannel,
  openChannel,
} from './open-channel.ts';
import { ProgressWatch } from './progress-watch.ts';
import type { ThreadCalls } from './thread-calls.ts';

/** What a kind of channel is given for one run. `Setup` and `Event` can be sent to a thread. */
export type RunContext<Setup, Event> = {
  readonly name: string;
  readonly folder: string;
  /** The newest setup, which can change while the channel runs. */
  readonly setup: () => Setup;
  /** Brings the connections of other orderers (`transport/shared-port.ts`). */
  readonly sharedPorts: MessagePort;
  /** Leads to the device that has the key of this orderer, if there is one. */
  readonly keyPort?: MessagePort | undefined;
  readonly log: Log;
  /** Aborts when the run is to end. */
  readonly signal: AbortSignal;
  /** Ends the run with an error. */
  readonly onFatal: (error: Error) => void;
  readonly emit: (event: Event) => void;
  /** Reports that the channel copies earlier blocks before it opens. */
  readonly onOnboarding: () => void;
  /** Opens ledger, journal and stages, at most once. The end of the run closes them. */
  readonly open: (
    settings: Omit<ChannelSettings, 'home' | 'name'>,
    genesisBlock: Uint8Array,
    connections: ChannelConnections,
  ) => Promise<ApiDependencies & OpenChannel>;
};

type OpenedKind<Calls> = {
  readonly dependencies: ApiDependencies;
  readonly calls: Calls;
  /** Besides those that every channel has. */
  readonly metrics?: () => readonly Metric[];
};

/** Opens a channel. Resolves to undefined if the run ends before it is open. */
export type ChannelKind<Setup, Event, Calls extends ThreadCalls> = (
  context: RunContext<Setup, Event>,
) => Promise<OpenedKind<Calls> | undefined>;

export type RunningChannel<Calls, Port = ChannelPort> = {
  readonly port: Port;
  readonly calls: Calls;
  metrics(): Promise<readonly Metric[]>;
  /** The checks at this moment. Undefined in other threads, which have only the last report. */
  readonly checks?: () => readonly Check[];
};

export type RunEvent<Event, Running> =
  | { readonly kind: 'onboarding' }
  /** The opening takes long: the check shows its progress, about once a second. */
  | { readonly kind: 'opening'; readonly check: Check }
  | { readonly kind: 'open'; readonly channel: Running }
  /** The readiness checks: each second, and when a result has changed. */
  | { readonly kind: 'checks'; readonly checks: readonly Check[] }
  /** At the beginning of each epoch: the share of the memory that the channel needs under its config. */
  | { readonly kind: 'memory'; readonly shareBytesMin: number }
  /** A file is damaged that the next opening replaces. */
  | { readonly kind: 'damaged' }
  | { readonly kind: 'own'; readonly event: Event }
  /** The channel has stopped working. `closed` follows when it has released its folder. */
  | { readonly kind: 'failed'; readonly error: Error }
  | { readonly kind: 'closed' };

export type RunStart<Setup> = Pick<
  RunContext<Setup, never>,
  'name' | 'folder' | 'setup' | 'sharedPorts' | 'keyPort' | 'log'
> &
  Pick<ChannelHost, 'waitForOtherChannels'>;

export type ChannelRun = {
  /** Ends the run. Everything certified is on disk at the event `closed`. */
  close(): void;
  /** Passes on a changed setup now, instead of within a second. */
  refresh?(): void;
};

/** In this time, the check that has found the damage sends its answer. */
const reopenDelayMs = 200;

export function runChannel<Setup, Event, Calls extends ThreadCalls>(
  kind: ChannelKind<Setup, Event, Calls>,
  start: RunStart<Setup>,
  onEvent: (event: RunEvent<Event, RunningChannel<Calls, ChannelApi>>) => void,
): ChannelRun {
  const { name, folder, log, waitForOtherChannels } = start;
  const ending = new AbortController();
  const { signal } = ending;
  const readinessMonitor = new ReadinessMonitor();
  const progress = new ProgressWatch(log, (check) => onEvent({ kind: 'opening', check }));
  /** Each closes a part of the channel. They are called in reverse order. */
  const closers: (() => unknown)[] = [];
  let hasFailed = false;
  let port: ChannelApi | undefined;
  const onTurnEnd = (): void => port?.onChange?.();

  function onFatal(error: Error): void {
    if (hasFailed) return;
    hasFailed = true;
    onEvent({ kind: 'failed', error: explainFullDisk(error, folder) });
    close();
  }

  function reopen(why: string): void {
    log({ level: 'warn', message: 'damaged file found, opening the channel again', why });
    setTimeout(() => signal.aborted || onEvent({ kind: 'damaged' }), reopenDelayMs);
  }

  const open: RunContext<Setup, Event>['open'] = async (settings, genesisBlock, connections) => {
    const onClusterReport: ChannelConnections['onClusterReport'] = (report) => {
      connections.onClusterReport?.(report);
      readinessMonitor.reportChange();
    };
    const onEpoch: ChannelConnections['onEpoch'] = (epoch, ...others) => {
      connections.onEpoch?.(epoch, ...others);
      const shareBytesMin = smallestShareOf(epoch.config, epoch.board.registerCount);
      onEvent({ kind: 'memory', shareBytesMin });
    };
    const onOpened = (close: () => unknown) => closers.push(close);
    const { onProgress } = progress;
    const callbacks = { onClusterReport, onEpoch, onFatal, onProgress, onTurnEnd, onOpened };
    const host = { ...connections, ...callbacks, reopen, log, waitForOtherChannels };
    const opened = await openChannel({ ...settings, name, home: folder }, genesisBlock, host);
    return {
      ...opened,
      stopped: signal,
      readinessMonitor,
      isAwaitingConnections: awaitConnections(settings.connectSeconds),
      version,
      crypto: fastestCrypto,
      log,
      durability: settings.durability,
      signForClients: false,
      endpoints: () => ({}),
    };
  };

  async function begin(): Promise<void> {
    const emit = (event: Event): void => onEvent({ kind: 'own', event });
    const onOnboarding = (): void => onEvent({ kind: 'onboarding' });
    const result = await kind({ ...start, signal, onFatal, emit, onOnboarding, open });
    if (result === undefined || signal.aborted) return;
    const { dependencies, calls } = result;
    const { epochs } = dependencies;
    progress.onOpen();
    const checks = () => [
      ...(progress.check ? [progress.check] : []),
      ...readinessMonitor.withDurations(readinessChecks(dependencies)),
    ];
    readinessMonitor.start({
      consensus: () => epochs.channel.consensus,
      checks,
      log,
      onReport: (checks) => onEvent({ kind: 'checks', checks }),
    });
    const metrics = async () => [...collectMetrics(dependencies), ...(result.metrics?.() ?? [])];
    port = new ChannelApi(dependencies);
    onEvent({ kind: 'open', channel: { port, calls, metrics, checks } });
  }

  // After the caller has the run: it may get an event at once.
  const beginning = Promise.resolve().then(begin).catch(onFatal);

  async function end(): Promise<void> {
    await beginning;
    for (const closePart of closers.reverse())
      await Promise.resolve().then(closePart).catch(onFatal);
    start.sharedPorts.close();
    start.keyPort?.close();
    onEvent({ kind: 'closed' });
  }

  function close(): void {
    if (signal.aborted) return;
    ending.abort();
    readinessMonitor.stop();
    void end();
  }

  return { close };
}

/** LevelDB's errors have no code of the system, so a disk with less free space counts as full, too. */
const freeBytesMin = 4 << 20;

/**
 * Names a full disk as the cause for which a channel has stopped or does not open, and the way on. Returns `error`
 * itself if the disk is not full. The result is no `FileError`: a supervisor is to start the orderer again, because
 * that succeeds as soon as there is space.
 */
function explainFullDisk(error: Error, folder: string): Error {
  if (error instanceof FileError || !(isOutOfSpace(error) || isFull(folder))) return error;
  const remedy = 'enlarge it, or free 100 MB (docs/operations.md, "A full disk")';
  return new Error(`${describeError(error)}. The disk or quota of ${folder} is full: ${remedy}`);
}

function isOutOfSpace(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  const { code, cause } = error as NodeJS.ErrnoException;
  return code === 'ENOSPC' || code === 'EDQUOT' || isOutOfSpace(cause);
}

function isFull(folder: string): boolean {
  const disk = readDiskSpace(folder);
  // Some network file systems report no size at all.
  return disk !== undefined && disk.totalBytes > 0 && disk.freeBytes < freeBytesMin;
}
