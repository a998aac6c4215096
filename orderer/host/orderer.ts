/**
 * The composition root: opens the channel (`open-channel.ts`) with the connections that the settings
 * name, and serves the REST API and the metrics (`api-servers.ts`).
 */
import { RemoteChain } from '../../api/client/remote-chain.ts';
import type { Consenter } from '../../ledger/config/membership.ts';
import type { Signer } from '../../ledger/crypto/crypto.ts';
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import { diskFolder } from '../../ledger/io/disk.ts';
import { makeDurable } from '../../ledger/io/durable-folder.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import { createAdministration } from '../api-adapter/administration.ts';
import { createApiPort } from '../api-adapter/api-adapter.ts';
import { collectMetrics } from '../api-adapter/prometheus-metrics.ts';
import { ReadinessMonitor } from '../api-adapter/readiness-monitor.ts';
import { loadOrdererKeys } from '../files/identity.ts';
import { checkFoldersWritable, explainStartError } from '../files/start-error.ts';
import { FileError, readStoredFile } from '../files/stored-file.ts';
import type { Log } from '../observability/log.ts';
import { hasForeignFiles } from '../recovery/incarnation.ts';
import { randomNonce } from '../runtime/nonces.ts';
import { version } from '../runtime/version.ts';
import type { OrdererConfig } from '../settings/config.ts';
import { transportOpener } from '../transport/open-transport.ts';
import { SharedPorts } from '../transport/shared-port.ts';
import { openApiServers } from './api-servers.ts';
import { type ChannelConnections, openChannel } from './open-channel.ts';
import { channelMetrics } from './operations/host-metrics.ts';
import { openOrdererFiles } from './orderer-files.ts';
import type { RunningOrderer } from './process.ts';

export interface Orderer extends RunningOrderer {
  /** Base URL of the REST API. */
  readonly url: string;
}

const genesisRemedy = 'copy it again from another orderer';

/**
 * Creates and starts an orderer. After a call of `onFatal` the process must exit. `reloadConfig`
 * reads the settings again: other orderers may have new addresses, and `api.access` may have changed.
 */
export function openOrderer(
  config: OrdererConfig,
  log: Log,
  onFatal: (error: Error) => void,
  reloadConfig = () => config,
): Promise<Orderer> {
  return startOrderer(config, log, onFatal, reloadConfig).catch((error) => {
    throw explainStartError(error, config.home);
  });
}

async function startOrderer(
  config: OrdererConfig,
  log: Log,
  onFatal: (error: Error) => void,
  reloadConfig: () => OrdererConfig,
): Promise<Orderer> {
  const genesisBlock = readStoredFile(config.genesis, genesisRemedy);
  checkFoldersWritable(config.home);
  if (await hasForeignFiles(diskFolder(config.home)))
    await Promise.all([config.home, config.genesis].map(makeDurable));
  const { config: channelConfig } = parseGenesis(config.genesis, genesisBlock);
  // Before the channel opens: an invalid file must not cost a restart of the consenter.
  const isPruningAllowed = () => epochs.channel.config.settings.pruning === 'allowed';
  const { host, getTls, peerFetch } = openOrdererFiles(config, reloadConfig, isPruningAllowed, log);
  const { settings } = host;
  const connections: ChannelConnections = {
    remoteChains: {
      addresses: ({ consenters }) => remoteAddresses(settings.get(), consenters),
      addressesOf: (consenter) => {
        const address = apiAddress(config, consenter);
        return [...new Set([settings.get().api.endpoints[consenter.id] ?? address, address])];
      },
      open: (address) => new RemoteChain(address, channelConfig.channel, peerFetch),
    },
    signer: (own) => findSigner(config.key, own),
    transport: transportOpener({
      settings: () => settings.get().transport,
      channel: channelConfig.channel,
      isFirstChannel: true,
      sharedPorts: new SharedPorts().connectChannel(),
      log,
    }),
  };
  const channel = await openChannel(config, genesisBlock, connections, log, onFatal);
  const { epochs, store } = channel;
  const localStatus = () => host.status();
  localStatus(); // logs the settings without effect

  const readinessMonitor = new ReadinessMonitor();
  const port = createApiPort({
    readinessMonitor,
    ...channel,
    version,
    crypto: fastestCrypto,
    log,
    durability: config.durability,
    signForClients: config.api.signForClients,
    random: randomNonce,
    clock: Date.now,
    localStatus,
    endpoints: () => settings.get().api.endpoints,
    administration: createAdministration(
      epochs,
      () => ({ ...config, api: settings.get().api, transport: settings.get().transport }),
      () => loadOrdererKeys(config.key, config.id),
    ),
  });
  const { channel: name } = channelConfig;
  const metrics = async () => collectMetrics(channel);
  host.metrics.add(() =>
    channelMetrics([{ name, health: { checks: port.checks(), standstillMs: 0 }, metrics }], name),
  );
  const servers = await openApiServers(config, port, { host, getTls, log });
  const { url } = servers;
  readinessMonitor.start(() => epochs.channel.consensus, port.checks, log);
  log({
    level: 'info',
    message: 'ready for clients',
    url,
    boot: channel.incarnation,
    height: store.height,
  });

  return {
    url,
    drain: () => host.drain(),
    reload: () => host.reload(),
    async close() {
      await servers.close();
      readinessMonitor.stop();
      await channel.close();
    },
  };
}

/** With TLS, an orderer expects it of the others, too: it must not send its token unencrypted. */
function apiAddress({ tls }: OrdererConfig, { host, port }: Consenter): string {
  const scheme = tls.certificateFile === undefined ? 'http' : 'https';
  return `${scheme}://${host.includes(':') ? `[${host}]` : host}:${port}`;
}

/** API addresses of the other orderers, from the settings and from the channel config. */
function remoteAddresses(config: OrdererConfig, consenters: readonly Consenter[]): string[] {
  const configured = Object.entries(config.api.endpoints).map(([id, url]) => ({
    id: Number(id),
    url,
  }));
  const fromChannel = consenters.map((member) => ({
    id: member.id,
    url: apiAddress(config, member),
  }));
  return [...configured, ...fromChannel].filter(({ id }) => id !== config.id).map(({ url }) => url);
}

/**
 * The private key of this consenter: the current one, or its successor in `KEY.next`. Undefined if it
 * has another one. Throws if it may be in a file that cannot be read.
 */
function findSigner(keyFile: string, { id, identity }: Consenter): Signer | undefined {
  const keys = loadOrdererKeys(keyFile, id);
  for (const key of keys) {
    if (!(key instanceof Error) && key.publicKeyPem.trim() === identity.trim()) return key;
  }
  const error = keys.find((key) => key instanceof Error);
  if (error !== undefined) throw error;
  return undefined;
}

function parseGenesis(file: string, block: Uint8Array): ReturnType<typeof readGenesis> {
  try {
    return readGenesis(fastestCrypto, block);
  } catch (cause) {
    const { message } = cause as Error;
    throw new FileError(`${file} cannot be used (${message}): ${genesisRemedy}, as a binary file`);
  }
}
