/** Opens, joins and removes the channels of Fabric's orderer in the registry of the host. */

import type { Server, Socket } from 'node:net';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { ParticipationError, type Port } from '../../api/port.ts';
import { version } from '../../base/version.ts';
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import { type FabricConfig, fabricConfigOfBlock } from '../../ledger/fabric/config.ts';
import { hasConsenterIdentities } from '../../ledger/fabric/raft.ts';
import { checkJoinedRaftConfig } from '../../ledger/fabric/raft-rules.ts';
import type { Damage } from '../../ledger/store-interface.ts';
import { findJoinHazard } from '../../ledger/updates/proposed-update.ts';
import { deleteChannelFolder } from '../../orderer/host/channels/channel-folders.ts';
import { ChannelRegistry } from '../../orderer/host/channels/channel-registry.ts';
import { ChannelThreads } from '../../orderer/host/channels/channel-threads.ts';
import { describeError } from '../../orderer/observability/log-output.ts';
import type { HostSettings } from '../../orderer/settings/host-settings.ts';
import type { SharedPorts } from '../../orderer/transport/shared-port.ts';
import { openTokenPort } from '../hsm/token-port.ts';
import type { OrdererIdentity } from '../settings/local-msp.ts';
import type { Channel, Registrar } from './channel.ts';
import {
  createChannelFolder,
  listChannelFolders,
  readGenesisBlock,
  readJoinBlock,
} from './channel-folder.ts';
import type { FabricSetup } from './channel-kind.ts';
import { type CommonOptions, FabricChannel } from './fabric-channel.ts';
import { canKeepKeys, checkKeptKeys, readKeptKeys, writeKeptKeys } from './kept-keys.ts';
import { type Credentials, isListed } from './own-credentials.ts';

export type RegistrarOptions = Credentials<OrdererIdentity> &
  CommonOptions &
  Partial<Pick<FabricSetup, 'honoursBatchTimeout' | 'hasExpirationChecks'>> & {
    /** Holds a folder for each channel. */
    readonly folder: string;
    readonly settings: HostSettings;
    readonly ports: SharedPorts;
    /** Gets a function that lists the channels, before they are opened. */
    readonly onResuming?: (list: () => readonly Channel[]) => void;
  };

/** Besides the listed keys, this many of the newest are kept: an update may be about to list one. */
const unlistedKeysMax = 3;
/** The same while a channel is not active, so that its config in force is not known. */
const unknownKeysMax = 64;

/** Opens the channels that were joined before. */
export async function openRegistrar(options: RegistrarOptions): Promise<FabricRegistrar> {
  const kept = await readKeptKeys(options.folder, sent(options)).catch((error) => {
    options.log({
      level: 'error',
      message: 'earlier TLS keys not read',
      why: describeError(error),
    });
    return undefined;
  });
  for (const { subject: file, why } of checkKeptKeys(options.folder, sent(options)))
    options.log({ level: 'warn', message: 'earlier TLS key lost', file, why });
  const registrar = new FabricRegistrar(options, kept);
  const names = await listChannelFolders(options.folder);
  // Fabric's text, which scripts wait for.
  const message = 'Registrar initializing without a system channel';
  options.log({ level: 'info', message, channels: names.length });
  options.onResuming?.(() => registrar.joined);
  await Promise.all(names.map((name) => registrar.resume(name)));
  await registrar.keepKeys();
  return registrar;
}

export class FabricRegistrar implements Registrar {
  readonly #options: RegistrarOptions;
  readonly #registry = new ChannelRegistry<FabricChannel>();
  readonly #threads: ChannelThreads;
  #setup: FabricSetup;
  /** The last write of the kept keys; undefined if their file is unreadable, and must not be replaced. */
  #keeping: Promise<void> | undefined;
  /** What that write was given. */
  #keptCredentials: readonly Credentials[] | undefined;
  /** For the REST interface. */
  readonly port: Port;

  /** `kept`: the credentials of earlier runs. */
  constructor(options: RegistrarOptions, kept: readonly Credentials[] | undefined) {
    const { settings, honoursBatchTimeout = false, hasExpirationChecks = true } = options;
    this.#options = options;
    this.#keeping = kept && Promise.resolve();
    const credentials = [...(kept ?? []), sent(options)];
    this.#setup = { settings, honoursBatchTimeout, hasExpirationChecks, credentials };
    this.#threads = new ChannelThreads(
      new URL('./channel-kind.js', import.meta.url),
      settings.channelThreads,
    );
    const registry = this.#registry;
    this.port = {
      ...registry.port,
      version,
      get defaultChannel() {
        return registry.size === 1 ? registry.channels[0]?.name : undefined;
      },
      checks: (name = this.port.defaultChannel) => registry.find(name ?? '')?.health.checks ?? [],
    };
  }

  /** Also the channels whose config cannot be read. They are failed, and can only be removed. */
  get joined(): readonly FabricChannel[] {
    return this.#registry.channels;
  }

  get channels(): readonly FabricChannel[] {
    return this.joined.filter(({ hasConfig }) => hasConfig);
  }

  find(name: string): Channel | undefined {
    const channel = this.#registry.find(name);
    return channel?.hasConfig ? channel : undefined;
  }

  /** `onClient` takes over the connections of clients. They must greet within `timeoutMs`. */
  createPort(onClient: (socket: Socket) => void, timeoutMs: number): Server {
    return this.#options.ports.createServer(onClient, timeoutMs);
  }

  /** Opens a channel that has a folder. */
  async resume(name: string): Promise<void> {
    // The run of the channel reads the same file, and reports the error.
    const config = await readFirstConfig(join(this.#options.folder, name)).catch(() => undefined);
    await this.#registry.open(this.#createChannel(name, config));
  }

  #createChannel(name: string, config: FabricConfig | undefined): FabricChannel {
    const { log, ports, token } = this.#options;
    const folder = join(this.#options.folder, name);
    const start = { name, folder, setup: () => this.#setup, log };
    return new FabricChannel({
      ...this.#options,
      name,
      run: (onEvent) =>
        this.#threads.run(
          { ...start, sharedPorts: ports.connectChannel(), keyPort: token && openTokenPort(token) },
          onEvent,
        ),
      config,
      credentials: this.#setup.credentials,
      onChange: () => this.#registry.notify(),
    });
  }

  async join(configBlock: Uint8Array): Promise<Channel> {
    const config = fabricConfigOfBlock(fastestCrypto, configBlock);
    const channel = await this.#registry.join(config.channel, async () => {
      checkJoinBlock(config, configBlock);
      const isConsenter = isListed(config, this.#setup.credentials);
      await createChannelFolder(this.#options.folder, config.channel, configBlock, { isConsenter });
      return this.#createChannel(config.channel, config);
    });
    await this.keepKeys();
    return channel;
  }

  remove(name: string): Promise<void> {
    return this.#registry.remove(name, () => deleteChannelFolder(this.#options.folder, name));
  }

  onChange(listener: () => void): () => void {
    return this.#registry.onChange(listener);
  }

  /** Adds renewed credentials. The previous ones stay valid in configs that list them. */
  async addCredentials(credentials: Credentials<OrdererIdentity>): Promise<void> {
    const renewed = sent(credentials);
    if (isDeepStrictEqual(renewed, this.#setup.credentials.at(-1))) return;
    this.#setup = { ...this.#setup, credentials: [...this.#setup.credentials, renewed] };
    await Promise.all(this.channels.map((channel) => channel.onRenewedCredentials(renewed)));
    await this.keepKeys();
  }

  /** Warns of channels that list an earlier key, and stores the TLS keys that the next start may need. */
  async keepKeys(): Promise<void> {
    const [{ folder, log }, { credentials }, { channels }] = [this.#options, this.#setup, this];
    for (const { name: channel, config, relation, status } of channels) {
      const isVoting = relation === 'consenter' && status === 'active';
      if (!isVoting || isListed(config, credentials.slice(-1))) continue;
      const message = 'the channel config lists an earlier key of this orderer';
      const remedy = 'list the new certificates with `verbatim fabric orderer replace`';
      log({ level: 'warn', message, channel, remedy });
    }
    if (
      !canKeepKeys(credentials.at(-1)!) ||
      channels.every(({ config }) => hasConsenterIdentities(config))
    )
      return;
    const areConfigsKnown = this.joined.every(({ status }) => status === 'active');
    const newest = credentials.slice(-(areConfigsKnown ? unlistedKeysMax : unknownKeysMax));
    const needed = credentials.filter(
      (each) => newest.includes(each) || channels.some(({ config }) => isListed(config, [each])),
    );
    this.#keptCredentials = needed;
    this.#keeping = this.#keeping
      ?.then(() => writeKeptKeys(folder, needed))
      .catch((error) =>
        log({ level: 'error', message: 'TLS keys not kept', why: describeError(error) }),
      );
    await this.#keeping;
  }

  /** Writes the kept keys again if their file is damaged. `damage` is what remains. */
  async checkKeptKeys(): Promise<{ damage: Damage[]; repaired: Damage[] }> {
    const check = (written = this.#keptCredentials): Damage[] =>
      written === undefined ? [] : checkKeptKeys(this.#options.folder, written.at(-1)!, written);
    await this.#keeping;
    const found = check();
    if (found.length > 0) await this.keepKeys();
    const damage = check();
    return { damage, repaired: damage.length === 0 ? found : [] };
  }

  async close(): Promise<void> {
    await this.#registry.close();
    await this.#keeping;
  }
}

/** In a form that can be sent to a thread. */
function sent({ identity, clientTls }: Credentials<OrdererIdentity>): Credentials {
  const { mspId, certificate, privateKey } = identity;
  return { identity: { mspId, certificate, privateKey }, clientTls };
}

/** The config with which this orderer joined, or that of block 0. */
async function readFirstConfig(folder: string): Promise<FabricConfig> {
  const block = (await readJoinBlock(folder)) ?? (await readGenesisBlock(folder));
  return fabricConfigOfBlock(fastestCrypto, block);
}

function checkJoinBlock(config: FabricConfig, configBlock: Uint8Array): void {
  try {
    checkJoinedRaftConfig(fastestCrypto, config);
    const hazard = config.faultModelError ?? findJoinHazard(fastestCrypto, configBlock);
    if (hazard !== undefined) throw new Error(hazard);
  } catch (error) {
    const context = 'failed to determine cluster membership from join-block';
    throw new ParticipationError('invalid', `${context}: ${(error as Error).message}`);
  }
}
