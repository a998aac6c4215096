/**
 * The thread of one channel: opens it in its folder, and answers the commands of the main thread
 * (`thread-channel.ts`).
 */
import { strict as assert } from 'node:assert';
import { readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { parentPort, workerData } from 'node:worker_threads';
import type { ChannelPort } from '../../api/port.ts';
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import { fabricConfigOfBlock } from '../../ledger/fabric/config.ts';
import { type ApiDependencies, createApiPort } from '../../orderer/api-adapter/api-adapter.ts';
import { ReadinessMonitor } from '../../orderer/api-adapter/readiness-monitor.ts';
import { ReadinessReporter } from '../../orderer/host/channels/readiness-reporter.ts';
import { type ChannelConnections, openChannel } from '../../orderer/host/open-channel.ts';
import type { ClusterReport } from '../../orderer/observability/consensus-reporter.ts';
import type { Log, LogEntry } from '../../orderer/observability/log.ts';
import { describeError } from '../../orderer/observability/log-output.ts';
import { version } from '../../orderer/runtime/version.ts';
import { transportOpener } from '../../orderer/transport/open-transport.ts';
import type { ChannelRest } from '../rest/channel-rest.ts';
import { BatchHold } from './batch-hold.ts';
import type { LocalIdentity } from './channel.ts';
import { genesisFile, journalOwner } from './channel-folder.ts';
import { DurationBuffer } from './duration-buffer.ts';
import { copyChain, readJoinBlock } from './onboarding.ts';
import { OrderQueue } from './order-queue.ts';
import { OtherOrderers } from './other-orderers.ts';
import { OwnCredentials } from './own-credentials.ts';
import { copyForPeers } from './peer-signature.ts';
import { raftIds } from './raft-ids.ts';
import { takeRestartStep } from './restart-steps.ts';
import { StorageTimes } from './storage-times.ts';
import { findStandbyCause } from './takeover.ts';
import type {
  ChannelEvent,
  Command,
  Credentials,
  RestOptions,
  ThreadSetup,
} from './thread-messages.ts';

assert(parentPort !== null, 'started as a worker thread');
const port = parentPort;
const setup = workerData as ThreadSetup;

const send = (event: ChannelEvent, transfer: ArrayBuffer[] = []): void =>
  port.postMessage(event, transfer);

const log: Log = Object.assign((entry: LogEntry) => send({ kind: 'log', entry }), {
  debug:
    setup.logLevel === 'debug'
      ? (message: string, details: object) =>
          send({ kind: 'log', entry: { level: 'debug' as const, message, ...details } })
      : undefined,
});

function onFatal(error: Error): void {
  send({ kind: 'failed', why: describeError(error) });
  // Ends this thread only.
  process.exit(1);
}

const credentials = new OwnCredentials(setup.credentials);
const newest = (): Credentials<LocalIdentity> => credentials.newest;
const isSelf = (consenter: { readonly identity: string }): boolean =>
  credentials.signerOf(consenter) !== undefined;

const firstTls = newest().clientTls;

/** Tells the main thread how many blocks clients may read; set once the channel is open. */
let reportHeight: (() => void) | undefined;
/** Set once the channel is open. */
let readiness: ReadinessReporter | undefined;
/** Held back until the main thread knows the height, which it logs with them. */
let earlyReports: ClusterReport[] | undefined = [];

const connectionsWith = (others: OtherOrderers): ChannelConnections => ({
  isSelf,
  signer: (consenter) => credentials.signerOf(consenter),
  writer() {
    const { mspId, certificate, signer } = newest().identity;
    return { creator: serializedIdentity(mspId, certificate), signer };
  },
  remoteChains: others.connections,
  findStandbyCause,
  transport: transportOpener({
    settings: () => setup.transport,
    channel: basename(setup.folder),
    isFirstChannel: false,
    sharedPorts: setup.sharedPorts,
    tlsCertificate: firstTls && (() => newest().clientTls ?? firstTls),
    log,
  }),
  onEpoch({ configBlock, config }, position, configs) {
    others.setConfig(configBlock);
    const isRaft = fabricConfigOfBlock(fastestCrypto, configBlock).consensus.type === 'etcdraft';
    const ids = isRaft ? raftIds(configs) : config.consenters.map(({ id }) => id);
    send({ kind: 'config', block: configBlock, ids, self: ids[position] ?? 0 });
    reportHeight?.();
  },
  onClusterReport(report) {
    if (earlyReports === undefined) send({ kind: 'cluster-report', report });
    else earlyReports.push(report);
    readiness?.report();
  },
});

async function read(
  channel: ChannelPort | undefined,
  { id, from, countMax, bytesMax }: Extract<Command, { kind: 'read' }>,
): Promise<void> {
  const found = (await channel?.blocks(from, countMax, bytesMax)) ?? [];
  // The store still uses its buffers.
  const blocks = found.map((block) => copyForPeers(block, newest().identity));
  send(
    { kind: 'blocks', id, blocks },
    blocks.map(({ buffer }) => buffer as ArrayBuffer),
  );
}

type Opened = {
  readonly channel: ChannelPort;
  readonly queue: OrderQueue;
  readonly dependencies: ApiDependencies;
  close(): Promise<void>;
};

/** Undefined if the channel is closed before it has the blocks up to the joined one. */
async function open(signal: AbortSignal): Promise<Opened | undefined> {
  const { folder } = setup;
  const joinBlock = await readJoinBlock(folder);
  const configBlock = joinBlock ?? (await readFile(join(folder, genesisFile)));
  const others = new OtherOrderers(configBlock, newest, isSelf);
  const onHeight = (height: number): void => send({ kind: 'height', height });
  if (joinBlock !== undefined) {
    send({ kind: 'onboarding' });
    const sources = others.addresses.map((address) => others.open(address));
    signal.addEventListener('abort', () => {
      for (const source of sources) source.close();
    });
    await copyChain({ folder, joinBlock, isSelf, sources, log, signal, onHeight, onFatal });
    for (const source of sources) source.close();
    if (signal.aborted) return undefined;
  }
  const genesisBlock = await readFile(join(folder, genesisFile));
  const batchHold = setup.honoursBatchTimeout ? new BatchHold(() => others.config) : undefined;
  const settings = {
    id: journalOwner,
    home: setup.folder,
    durability: 'sync',
    copiedFolder: 'recover',
    tickMs: 10,
    viewTimeoutMs: 150,
    idleTimeoutMs: 2_000,
    paceMs: 30,
    sealMs: 5,
    isBatchHeld: batchHold?.isHeld.bind(batchHold),
    poolBytes: 64 << 20,
  } as const;
  const opened = await openChannel(settings, genesisBlock, connectionsWith(others), log, onFatal);
  const durations = new DurationBuffer((name, seconds) =>
    send({ kind: 'durations', name, seconds }),
  );
  opened.metrics.onDuration = (name, ms) => durations.add(name, ms / 1000);
  const readinessMonitor = new ReadinessMonitor();
  const dependencies: ApiDependencies = {
    ...opened,
    readinessMonitor,
    version,
    crypto: fastestCrypto,
    log,
    durability: 'sync',
    signForClients: false,
    random: () => assert.fail('signs nothing for clients'),
    clock: Date.now,
    endpoints: () => ({}),
  };
  const api = createApiPort(dependencies);
  const channel = api.channel(api.defaultChannel) as ChannelPort;
  const { store } = opened;
  const storageTimes = new StorageTimes(store.durableHeight);
  // Clients that see a config block expect its config to be in force.
  reportHeight = () => {
    const { state, config } = opened.epochs.channel;
    const { lastConfigBlock } = state.chain;
    onHeight(
      lastConfigBlock > config.block ? Math.min(store.height, lastConfigBlock) : store.height,
    );
  };
  const onCertified = (height: number): void => {
    storageTimes.onCertified(height, performance.now());
    reportHeight?.();
  };
  channel.onHeight(onCertified);
  onCertified(channel.height);
  for (const report of earlyReports ?? []) send({ kind: 'cluster-report', report });
  earlyReports = undefined;
  store.onDurable((height) => {
    const seconds = storageTimes.onDurable(height, performance.now());
    if (seconds.length > 0) send({ kind: 'stored', seconds });
  });
  readinessMonitor.start(() => opened.epochs.channel.consensus, api.checks, log);
  readiness = new ReadinessReporter(api.checks, (checks) =>
    send({ kind: 'checks', checks, isRebuilding: opened.epochs.backlog.isStarting }),
  );
  readiness.report();
  const close = (): Promise<void> => {
    readinessMonitor.stop();
    readiness?.stop();
    readiness = undefined;
    return opened.close();
  };
  return { channel, queue: new OrderQueue(channel), dependencies, close };
}

/** Undefined if the interface cannot be opened. */
async function openRest(
  dependencies: ApiDependencies,
  options: RestOptions,
): Promise<ChannelRest | undefined> {
  try {
    // Not loaded where it is off: it takes 11 MiB for each thread.
    const { openChannelRest } = await import('../rest/channel-rest.ts');
    return await openChannelRest(dependencies, setup.folder, options);
  } catch (error) {
    const why = (error as Error).message;
    log({ level: 'error', message: 'REST interface of the channel not opened', why });
    return undefined;
  }
}

async function main(): Promise<void> {
  const closing = new AbortController();
  let opened: Opened | undefined;
  let rest: ChannelRest | undefined;
  const opening = open(closing.signal);
  port.on('message', async (command: Command) => {
    switch (command.kind) {
      case 'order':
        assert(opened !== undefined, 'the channel is active');
        send({ kind: 'ordered', id: command.id, results: await opened.queue.order(command.list) });
        break;
      case 'read':
        await read(opened?.channel, command);
        break;
      case 'credentials':
        credentials.add(command.credentials);
        break;
      case 'rest': {
        const { dependencies } = (await opening) ?? {};
        rest = dependencies && (await openRest(dependencies, command.options));
        send({ kind: 'rest', socket: rest?.socket });
        break;
      }
      case 'restart': {
        assert(opened !== undefined, 'the channel is active');
        const answer = await takeRestartStep(opened.dependencies, command.step);
        send({ kind: 'restart', id: command.id, answer });
        break;
      }
      case 'close':
        closing.abort();
        await rest?.close();
        await (await opening)?.close();
        send({ kind: 'closed' });
        // Requests to other orderers would keep the thread alive until they time out.
        return process.exit(0);
      default:
        command satisfies never;
    }
  });
  opened = await opening;
  if (opened !== undefined) send({ kind: 'open' });
}

main().catch(onFatal);
