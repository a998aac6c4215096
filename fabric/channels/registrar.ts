/** Opens, joins and removes the channels of this orderer. Each has a folder and a thread. */

import { existsSync, readdirSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { findJoinHazard } from '../../ledger/config/proposed-update.ts';
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import { fabricConfigOfBlock } from '../../ledger/fabric/config.ts';
import { checkJoinedRaftConfig } from '../../ledger/fabric/raft-rules.ts';
import type { Log, LogLevel } from '../../orderer/observability/log.ts';
import type { DurationName } from '../../orderer/observability/metrics.ts';
import type { HostSettings } from '../../orderer/settings/host-settings.ts';
import type { SharedPorts } from '../../orderer/transport/shared-port.ts';
import { type Channel, type LocalIdentity, ParticipationError, type Registrar } from './channel.ts';
import {
  createChannelFolder,
  deleteChannelFolder,
  genesisFile,
  listChannelFolders,
} from './channel-folder.ts';
import { readJoinBlock } from './onboarding.ts';
import { isListed } from './own-credentials.ts';
import { ThreadChannel } from './thread-channel.ts';
import type { Credentials, RestOptions } from './thread-messages.ts';

export type RegistrarOptions = Credentials<LocalIdentity> & {
  /** Holds a folder for each channel. */
  readonly folder: string;
  readonly settings: Pick<HostSettings, 'transport'>;
  readonly ports: SharedPorts;
  readonly logLevel?: LogLevel;
  /** A channel refuses envelopes when it could order none for this long. Default: never. */
  readonly standstillMs?: number;
  /** True if envelopes wait for `BatchTimeout` or a full batch. */
  readonly honoursBatchTimeout?: boolean;
  readonly log: Log;
  /** The logs of Fabric's components. Default: `log`. */
  readonly logs?: (component: string) => Log;
  /** Blocks of a channel are on disk, after as many seconds since their certificate. */
  readonly onStored?: (channel: string, seconds: readonly number[]) => void;
  readonly onDurations?: (channel: string, name: DurationName, seconds: readonly number[]) => void;
};

export interface ThreadRegistrar extends Registrar {
  readonly channels: readonly ThreadChannel[];
  /** Adds renewed credentials. The previous ones stay valid in configs that list them. */
  addCredentials(credentials: Credentials<LocalIdentity>): Promise<void>;
  /** The Unix socket of a channel's REST interface; undefined while the channel does not run. */
  openRest(name: string, options: RestOptions): Promise<string | undefined>;
  /** Closes all channels. */
  close(): Promise<void>;
}

/** In a form that can be sent to a thread. */
function sent({ identity, clientTls }: Credentials<LocalIdentity>): Credentials {
  const { mspId, certificate, privateKey } = identity;
  return { identity: { mspId, certificate, privateKey }, clientTls };
}

/** The config block with which this orderer joined, or block 0. */
async function readFirstConfig(folder: string): Promise<Uint8Array> {
  return (await readJoinBlock(folder)) ?? readFile(join(folder, genesisFile));
}

/** An empty folder is replaced. */
function isOccupied(path: string): boolean {
  try {
    return existsSync(path) && readdirSync(path).length > 0;
  } catch {
    return true;
  }
}

/** Opens the channels that were joined before. */
export async function openRegistrar(options: RegistrarOptions): Promise<ThreadRegistrar> {
  const registrar = new ChannelRegistrar(options);
  const names = await listChannelFolders(options.folder);
  // Fabric's text, which scripts wait for.
  const message = 'Registrar initializing without a system channel';
  options.log({ level: 'info', message, channels: names.length });
  await Promise.all(names.map((name) => registrar.open(name)));
  return registrar;
}

class ChannelRegistrar implements ThreadRegistrar {
  readonly #options: RegistrarOptions;
  /** The newest last. */
  readonly #credentials: Credentials[];
  readonly #channels = new Map<string, ThreadChannel>();
  readonly #listeners = new Set<() => void>();
  /** Channels that are being joined or removed. */
  readonly #changing = new Set<string>();

  constructor(options: RegistrarOptions) {
    this.#options = options;
    this.#credentials = [sent(options)];
  }

  get channels(): readonly ThreadChannel[] {
    return [...this.#channels.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  find(name: string): Channel | undefined {
    return this.#channels.get(name);
  }

  async openRest(name: string, options: RestOptions): Promise<string | undefined> {
    return this.#channels.get(name)?.openRest(options);
  }

  async open(name: string): Promise<ThreadChannel> {
    const { log, logs = () => log, logLevel = 'info', onStored } = this.#options;
    const { honoursBatchTimeout = false, onDurations, ports } = this.#options;
    const { transport } = this.#options.settings;
    const folder = join(this.#options.folder, name);
    const channel = new ThreadChannel({
      name,
      setup: { folder, credentials: this.#credentials, logLevel, honoursBatchTimeout, transport },
      ports,
      config: fabricConfigOfBlock(fastestCrypto, await readFirstConfig(folder)),
      standstillMs: this.#options.standstillMs ?? Number.POSITIVE_INFINITY,
      log,
      logs,
      onChange: () => this.#notify(),
      onStored: (seconds) => onStored?.(name, seconds),
      onDurations: (duration, seconds) => onDurations?.(name, duration, seconds),
    });
    this.#channels.set(name, channel);
    await channel.open();
    return channel;
  }

  async join(configBlock: Uint8Array): Promise<Channel> {
    const config = fabricConfigOfBlock(fastestCrypto, configBlock);
    const { channel: name } = config;
    if (this.#changing.has(name) && !this.#channels.has(name))
      throw new ParticipationError('pending-removal', 'channel pending removal');
    if (this.#channels.has(name)) throw new ParticipationError('exists', 'channel already exists');
    const folder = join(this.#options.folder, name);
    if (isOccupied(folder))
      throw new ParticipationError(
        'exists',
        `channel already exists, or other data is in ${folder}`,
      );
    try {
      checkJoinedRaftConfig(fastestCrypto, config);
      const hazard = findJoinHazard(fastestCrypto, configBlock);
      if (hazard !== undefined) throw new Error(hazard);
    } catch (error) {
      const context = 'failed to determine cluster membership from join-block';
      throw new ParticipationError('invalid', `${context}: ${(error as Error).message}`);
    }
    return this.#change(name, async () => {
      const isConsenter = isListed(config, this.#credentials);
      await createChannelFolder(this.#options.folder, name, configBlock, { isConsenter });
      return this.open(name);
    });
  }

  async remove(name: string): Promise<void> {
    const channel = this.#channels.get(name);
    if (this.#changing.has(name))
      throw new ParticipationError('pending-removal', 'channel pending removal');
    if (channel === undefined) throw new ParticipationError('missing', 'channel does not exist');
    await this.#change(name, async () => {
      this.#channels.delete(name);
      this.#notify();
      await channel.close();
      await deleteChannelFolder(this.#options.folder, name);
    });
  }

  async #change<Result>(name: string, action: () => Promise<Result>): Promise<Result> {
    this.#changing.add(name);
    try {
      return await action();
    } finally {
      this.#changing.delete(name);
      this.#notify();
    }
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  async addCredentials(credentials: Credentials<LocalIdentity>): Promise<void> {
    const renewed = sent(credentials);
    if (isDeepStrictEqual(renewed, this.#credentials.at(-1))) return;
    this.#credentials.push(renewed);
    await Promise.all(this.channels.map((channel) => channel.addCredentials(renewed)));
  }

  #notify(): void {
    for (const listener of [...this.#listeners]) listener();
  }

  async close(): Promise<void> {
    await Promise.all(this.channels.map((channel) => channel.close()));
  }
}
