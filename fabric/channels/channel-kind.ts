/**
 * Fabric's kind of channel, in a thread of the host (`orderer/host/channels/channel-run.ts`): it signs
 * with the orderer's identities, may copy earlier blocks first, and reads other chains by Deliver.
 * `fabric-channel.ts` is its counterpart in the main thread.
 */
import { confirmNewestBlocks } from '../../api/waits.ts';
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import { ChannelApi } from '../../orderer/api-adapter/api-adapter.ts';
import type { ApiDependencies } from '../../orderer/api-adapter/dependencies.ts';
import type { RunContext } from '../../orderer/host/channels/channel-run.ts';
import type { ChannelConnections } from '../../orderer/host/channels/open-channel.ts';
import { oneOfMany } from '../../orderer/host/channels/open-storage.ts';
import type { ClusterReport } from '../../orderer/observability/consensus-reporter.ts';
import type { HostSettings } from '../../orderer/settings/host-settings.ts';
import { transportOpener } from '../../orderer/transport/open-transport.ts';
import { connectToToken } from '../hsm/token-port.ts';
import { holdByLoad, holdForBatchTimeout } from './batch-hold.ts';
import { journalOwner, readGenesisBlock, readJoinBlock } from './channel-folder.ts';
import { createClientRules } from './client-rules.ts';
import { measureDurations } from './durations.ts';
import { copyChain } from './onboarding.ts';
import { createOrderQueue } from './order-queue.ts';
import { OtherOrderers } from './other-orderers.ts';
import { type Credentials, OwnCredentials } from './own-credentials.ts';
import { copyAllForPeers } from './peer-signature.ts';
import { toOrderCall } from './pending-orders.ts';
import { raftIds } from './raft-ids.ts';
import { createRestartSteps } from './restart-steps.ts';
import { orderUnlessCarried } from './spare-copies.ts';
import { findStandbyCause } from './takeover.ts';

export type FabricSetup = {
  readonly settings: HostSettings;
  /** The newest last. The previous ones are in force until the config lists renewed ones. */
  readonly credentials: readonly Credentials[];
  /** True if envelopes wait for `BatchTimeout` or a full batch. */
  readonly honoursBatchTimeout: boolean;
  /** False: the REST interface accepts transactions of clients with expired certificates. */
  readonly hasExpirationChecks: boolean;
};

export type FabricEvent =
  /** The number of blocks that clients may read. */
  | { readonly kind: 'height'; readonly height: number }
  /** Another config is in force. */
  | {
      readonly kind: 'config';
      readonly block: Uint8Array;
      /** The number of each consenter, and that of this orderer; 0 if it is none. */
      readonly ids: readonly number[];
      readonly self: number;
    }
  /** The view, the primary or the connections have changed. */
  | { readonly kind: 'cluster-report'; readonly report: ClusterReport };

export type FabricCalls = ReturnType<typeof createCalls>;

type Context = RunContext<FabricSetup, FabricEvent>;

/** Operators and Fabric's tools expect a leader at all times, also while nothing is ordered. */
const idleTimeoutMs = 2_000;

export async function openKind(context: Context) {
  const { folder, setup, emit, keyPort } = context;
  const token = keyPort && connectToToken(keyPort);
  const credentials = new OwnCredentials(() => setup().credentials, token);
  const joinBlock = await readJoinBlock(folder);
  const others = new OtherOrderers(joinBlock ?? (await readGenesisBlock(folder)), credentials);
  if (joinBlock !== undefined) await onboard(context, joinBlock, others, credentials);
  if (context.signal.aborted) return undefined;

  const { settings, honoursBatchTimeout, hasExpirationChecks } = setup();
  const isBatchHeld = honoursBatchTimeout
    ? holdForBatchTimeout(() => others.config)
    : holdByLoad(() => others.config, settings);
  let isRaft = false;
  let reportHeight: (() => void) | undefined;
  /** Held back until the main thread knows the height, which it logs with them. */
  let earlyReports: ClusterReport[] | undefined = [];
  const onClusterReport = (report: ClusterReport): void => {
    if (earlyReports === undefined) emit({ kind: 'cluster-report', report });
    else earlyReports.push(report);
  };
  const opened = await context.open(
    { ...settings, ...oneOfMany, id: journalOwner, idleTimeoutMs, isBatchHeld },
    await readGenesisBlock(folder),
    {
      ...createConnections(context, others, credentials),
      onClusterReport,
      onEpoch({ configBlock, config }, position, configs) {
        isRaft = others.setConfig(configBlock).consensus.type === 'etcdraft';
        const ids = isRaft ? raftIds(configs) : config.consenters.map(({ id }) => id);
        emit({ kind: 'config', block: configBlock, ids, self: ids[position] ?? 0 });
        reportHeight?.();
      },
    },
  );
  reportHeight = reportHeights(opened, emit);
  const readDurations = measureDurations(opened);
  for (const report of earlyReports) emit({ kind: 'cluster-report', report });
  earlyReports = undefined;
  const currentConfig = () => opened.epochs.channel.config;
  const clientRules = createClientRules(fastestCrypto, currentConfig, hasExpirationChecks);
  return {
    dependencies: { ...opened, clientRules },
    calls: createCalls(opened, credentials),
    metrics: () => readDurations(isRaft),
  };
}

/** Resolves early if the run ends. */
async function onboard(
  { folder, log, signal, emit, onOnboarding, onFatal }: Context,
  joinBlock: Uint8Array,
  others: OtherOrderers,
  { isSelf }: OwnCredentials,
): Promise<void> {
  onOnboarding();
  const sources = others.addresses.map((address) => others.open(address));
  const closeSources = (): void => {
    for (const source of sources) source.close();
  };
  const onHeight = (height: number): void => emit({ kind: 'height', height });
  signal.addEventListener('abort', closeSources);
  const options = { folder, joinBlock, isSelf, sources, log, signal, onHeight, onFatal };
  await copyChain(options).finally(closeSources);
}

function createConnections(
  { name, setup, sharedPorts, log }: Context,
  others: OtherOrderers,
  credentials: OwnCredentials,
): ChannelConnections {
  const firstTls = credentials.newest.clientTls;
  return {
    isSelf: credentials.isSelf,
    signer: (consenter) => credentials.signerOf(consenter),
    writer() {
      const { mspId, certificate, signer } = credentials.newest.identity;
      return { creator: serializedIdentity(mspId, certificate), signer };
    },
    remoteChains: others.connections,
    findStandbyCause,
    transport: transportOpener({
      settings: () => setup().settings.transport,
      channel: name,
      isFirstChannel: false,
      sharedPorts,
      tlsCertificate: firstTls && (() => credentials.newest.clientTls ?? firstTls),
      log,
    }),
  };
}

/** Reports new blocks from now on. The returned function reports the height. */
function reportHeights({ epochs, store }: ApiDependencies, emit: Context['emit']) {
  // Clients that see a config block expect its config to be in force.
  const reportHeight = (): void => {
    const { state, config } = epochs.channel;
    const { lastConfigBlock } = state.chain;
    const isPending = lastConfigBlock > config.block;
    emit({
      kind: 'height',
      height: isPending ? Math.min(store.height, lastConfigBlock) : store.height,
    });
  };
  epochs.channel.deliver.subscribe(reportHeight);
  reportHeight();
  return reportHeight;
}

/** What Fabric's services need of a channel, besides its `ChannelPort`. */
function createCalls(opened: ApiDependencies, credentials: OwnCredentials) {
  // Without the rules for REST clients: Broadcast has applied its own.
  const port = new ChannelApi(opened);
  const order = createOrderQueue(port);
  const carriers = () => opened.epochs.channel.carriers;
  return {
    order: toOrderCall(order),
    orderSpare: toOrderCall((list) => orderUnlessCarried(list, carriers(), order)),
    probe: async (list: Uint8Array) => (await carriers().watch(list, 'earlier')).includes(true),
    confirmedHeight: async () => ((await confirmNewestBlocks(port)) ? port.height : undefined),
    async blocksForPeers(from: number, countMax: number, bytesMax: number): Promise<Uint8Array[]> {
      const blocks = await opened.store.blocks(from, countMax, bytesMax);
      return copyAllForPeers(blocks, credentials.newest.identity);
    },
    ...createRestartSteps(opened),
  };
}
