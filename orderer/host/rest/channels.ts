/**
 * The channels of a REST orderer. The first one has the folder of the orderer, and runs in the main
 * thread, so that its requests need no hand-over. Further ones run in the threads of the host.
 */

import { join } from 'node:path';
import { type ChannelSummary, type Check, type Port, passesAll } from '../../../api/port.ts';
import { version } from '../../../base/version.ts';
import type { Fetch } from '../../../client/transport/fetch.ts';
import type { ApiDependencies } from '../../api-adapter/dependencies.ts';
import { checkOrdererKeys } from '../../files/identity.ts';
import type { Log } from '../../observability/log.ts';
import type { OrdererConfig } from '../../settings/config.ts';
import { SharedPorts } from '../../transport/shared-port.ts';
import { listChannelFolders } from '../channels/channel-folders.ts';
import { ChannelRegistry } from '../channels/channel-registry.ts';
import { type RunContext, runChannel } from '../channels/channel-run.ts';
import { ChannelThreads } from '../channels/channel-threads.ts';
import { HostedChannel } from '../channels/hosted-channel.ts';
import type { Host } from '../host.ts';
import {
  openRestChannel,
  type RestCalls,
  type RestSetup,
  readGenesisFile,
} from './channel-kind.ts';
import { startUpkeep } from './channel-upkeep.ts';
import { otherOrderers } from './other-orderers.ts';
import { channelsFolderOf, createParticipation } from './participation.ts';

type RestChannelsOptions = {
  readonly config: OrdererConfig;
  readonly host: Host<OrdererConfig>;
  readonly firstChannel: string;
  readonly peerFetch: Fetch;
  readonly log: Log;
  /** Called if the only channel fails. With several, a failed one is opened again. */
  readonly onFatal: (error: Error) => void;
};

type RestChannel = HostedChannel<never, RestCalls>;

export type RestChannels = Awaited<ReturnType<typeof openRestChannels>>;

/**
 * Resolves when the first channel is open, or reports that this takes long, so that the API can show its
 * progress. Throws its error if there is no other channel; after such a report, `opened` does.
 */
export async function openRestChannels(options: RestChannelsOptions) {
  const { config, host, firstChannel, peerFetch, log } = options;
  const parent = channelsFolderOf(config.home);
  const names = (await listChannelFolders(parent)).filter((name) => name !== firstChannel);
  const registry = new ChannelRegistry<{ readonly hosted: RestChannel; readonly folder: string }>();
  const ports = new SharedPorts();
  const threads = new ChannelThreads(
    new URL('./channel-kind.js', import.meta.url),
    config.channelThreads,
  );
  let lastSetup: RestSetup = { atStart: config, current: config, channelCount: 1 };
  const setup = (): RestSetup => {
    const [current, channelCount] = [host.settings.get(), Math.max(1, registry.size)];
    if (current !== lastSetup.current || channelCount !== lastSetup.channelCount)
      lastSetup = { atStart: config, current, channelCount };
    return lastSetup;
  };
  let firstRun: (ApiDependencies & { readonly incarnation: number }) | undefined;

  const clientKeyFile = config.api.signForClients ? config.key : undefined;
  const createChannel = (name: string) => {
    const start = { name, folder: join(parent, name), setup, log, clientKeyFile };
    const hosted: RestChannel = new HostedChannel({
      name,
      log,
      run: (onEvent) => threads.run({ ...start, sharedPorts: ports.connectChannel() }, onEvent),
    });
    return { hosted, folder: start.folder };
  };

  const openFirst = async (context: RunContext<RestSetup, never>) => {
    const opened = await openRestChannel(context, config.genesis, peerFetch);
    firstRun = opened.dependencies;
    const { scrub: takeStep, epochs } = opened.dependencies;
    // The first step of the first channel also covers the files of the whole orderer.
    const scrub: typeof takeStep = async (step) => {
      const result = await takeStep(step);
      if (step > 0) return result;
      const keys = checkOrdererKeys(config, epochs.channel.config.consenters);
      const own = [...keys, ...host.checkFiles()].map((each) => ({ ...each, needsOperator: true }));
      return { ...result, damage: [...own, ...result.damage] };
    };
    return { ...opened, dependencies: { ...opened.dependencies, scrub } };
  };
  let startError: Error | undefined;
  let isStarted = false;
  const start = { name: firstChannel, folder: config.home, setup, log };
  let onOpening = (): void => {};
  const isSlow = new Promise<void>((resolve) => (onOpening = resolve));
  const first: RestChannel = new HostedChannel({
    name: firstChannel,
    log,
    onOpening,
    run: (onEvent) =>
      runChannel(openFirst, { ...start, sharedPorts: ports.connectChannel() }, onEvent),
    onFailure(error) {
      if (registry.size > 1) return false;
      if (isStarted) options.onFatal(error);
      else startError = error;
      return true;
    },
  });

  const opening = registry.open({ hosted: first, folder: config.home });
  // Not awaited: the channels of other orderers need this one's API to start.
  const resumed = names.map(createChannel).map((channel) => ({
    channel: channel.hosted,
    opening: registry.open(channel),
  }));
  const isStarting = watchStart(resumed);
  const opened = opening.then(async () => {
    isStarted = true;
    if (startError !== undefined) {
      await registry.close();
      throw startError;
    }
    const consenterIds = firstRun?.epochs.channel.config.consenters.map(({ id }) => id) ?? [];
    return { incarnation: firstRun?.incarnation, consenterIds };
  });
  await Promise.race([opened, isSlow]);

  const readFirstConfig = () => firstRun?.epochs.channel.config;
  const further = createParticipation({ ...options, readFirstConfig, registry, createChannel });
  let others: ReturnType<typeof otherOrderers> | undefined;
  const stopUpkeep = startUpkeep({
    id: config.id,
    log,
    peerFetch(url, init) {
      const settings = () => host.settings.get();
      others ??= otherOrderers({ settings, config: () => readFirstConfig()!, peerFetch, log });
      return others.fetchAt(url)(url, init);
    },
    further,
    findFirst: () => (first.running?.port.isCatchingUp === false ? firstRun : undefined),
    anchorBlock: readGenesisFile(config.genesis).anchorBlock,
  });
  const port: Port = {
    version,
    defaultChannel: firstChannel,
    ...registry.port,
    participation: further.port,
    checks(name) {
      if (name !== undefined) return registry.find(name)?.hosted.summary.checks ?? [];
      const { checks } = first.summary;
      if (registry.size === 1) return checks;
      return [...checks, channelsCheck(registry.port.channels(), isStarting())];
    },
  };
  /** False if the only channel does not allow pruning. Further channels may allow it. */
  const isPruningAllowed = (): boolean =>
    registry.size > 1 || firstRun?.epochs.channel.config.settings.pruning !== 'forbidden';
  return { port, first, registry, isPruningAllowed, stopUpkeep, opened };
}

/**
 * Names the channels that are not ready. After the start it passes nevertheless: a load balancer would
 * otherwise take the orderer away from the clients of all other channels.
 */
function channelsCheck(channels: readonly ChannelSummary[], isStarting: boolean): Check {
  const unready = channels.filter(({ checks }) => !passesAll(checks)).map(({ name }) => name);
  return {
    name: 'channels',
    pass: !isStarting,
    observed: `${channels.length - unready.length} of ${channels.length} ready`,
    hint:
      unready.length === 0 ? '' : `not ready: ${unready.join(', ')}; /v1/channels has the causes`,
  };
}

type ResumedChannel = {
  readonly channel: { readonly summary: ChannelSummary };
  /** As `HostedChannel.open`. */
  readonly opening: Promise<void>;
};

/** Counts from the opening of a channel, which can take any time on a slow machine or with many channels. */
const readyWithinMs = 30_000;

/**
 * Tells whether a channel that the orderer has resumed may still become ready soon. A rolling restart must not
 * stop the next orderer before this one votes in all channels again.
 */
export function watchStart(resumed: readonly ResumedChannel[]): () => boolean {
  let starting = resumed.map(({ channel, opening }) => {
    const start = { channel, untilMs: Number.POSITIVE_INFINITY };
    void opening.then(() => (start.untilMs = performance.now() + readyWithinMs));
    return start;
  });
  const isOver = ({ status, checks }: ChannelSummary): boolean =>
    passesAll(checks) || status === 'failed' || checks[0]?.name === 'consenter';
  return () => {
    starting = starting.filter(
      ({ channel, untilMs }) => performance.now() <= untilMs && !isOver(channel.summary),
    );
    return starting.length > 0;
  };
}
