/** Joins and removes the further channels of a REST orderer, for `/v1/channels`. */
import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type Participation, ParticipationError } from '../../../api/port.ts';
import { makeDurable } from '../../../base/io/durable-folder.ts';
import { toHex } from '../../../base/text.ts';
import { headerHash, parseBlock } from '../../../ledger/block.ts';
import { fastestCrypto } from '../../../ledger/crypto/sodium.ts';
import { empty, equalBytes } from '../../../ledger/protobuf.ts';
import { readGenesis } from '../../../ledger/verify/audit.ts';
import type { Log } from '../../observability/log.ts';
import { describeError } from '../../observability/log-output.ts';
import type { OrdererConfig } from '../../settings/config.ts';
import {
  createChannelFolder,
  deleteChannelFolder,
  genesisFile,
} from '../channels/channel-folders.ts';
import type { ChannelRegistry, JoinedChannel } from '../channels/channel-registry.ts';

export type ParticipationOptions<Channel extends JoinedChannel> = {
  readonly config: OrdererConfig;
  readonly firstChannel: string;
  readonly registry: ChannelRegistry<Channel>;
  /** For a further channel that has a folder. */
  readonly createChannel: (name: string) => Channel;
  readonly log: Log;
};

/** Holds a folder for each channel but the first. */
export const channelsFolderOf = (home: string): string => join(home, 'channels');

export function createParticipation<Channel extends JoinedChannel>({
  config,
  firstChannel,
  registry,
  createChannel,
  log,
}: ParticipationOptions<Channel>): Participation {
  const parent = channelsFolderOf(config.home);
  /** An orderer that has deleted its journal must not take the same chain for a new one. */
  const removalMark = (block0: Uint8Array): string => {
    const header = parseBlock(block0)?.header;
    return join(
      parent,
      `.removed.${header ? toHex(headerHash(fastestCrypto.sha256, header)) : ''}`,
    );
  };
  /** Empty if the file cannot be read. */
  const readBlock0 = (name: string): Promise<Uint8Array> =>
    readFile(name === firstChannel ? config.genesis : join(parent, name, genesisFile)).catch(
      () => empty,
    );

  async function joinChannel(block: Uint8Array): ReturnType<Participation['join']> {
    const {
      config: { channel: name },
      hash: genesis,
    } = checkBlock0(block);
    const known = registry.find(name);
    if (known !== undefined) {
      if (equalBytes(await readBlock0(name), block))
        return { channel: known.hosted.summary, isNew: false };
      throw new ParticipationError('exists', `channel ${name} exists, with another block 0`);
    }
    const { hosted } = await registry.join(name, async () => {
      const hasVoted = existsSync(removalMark(block));
      const journalOwner = hasVoted ? undefined : { orderer: config.id, genesis };
      await createChannelFolder(parent, name, { [genesisFile]: block }, journalOwner);
      log({ level: 'info', message: 'channel joined', channel: name });
      return createChannel(name);
    });
    return { channel: hosted.summary, isNew: true };
  }

  async function removeChannel(name: string): Promise<void> {
    if (name === firstChannel)
      throw new ParticipationError(
        'invalid',
        `${name} is the first channel, which cannot be removed`,
      );
    await registry.remove(name, async () => {
      const mark = removalMark(await readBlock0(name));
      await writeFile(mark, '');
      await makeDurable(mark);
      await deleteChannelFolder(parent, name);
      log({ level: 'info', message: 'channel removed', channel: name });
    });
  }

  return {
    join: (block) => joinChannel(block).catch(rethrowAsParticipationError),
    remove: (name) => removeChannel(name).catch(rethrowAsParticipationError),
  };
}

function checkBlock0(block: Uint8Array): ReturnType<typeof readGenesis> {
  try {
    const genesis = readGenesis(fastestCrypto, block);
    if (genesis.config.fabricConfig === undefined) return genesis;
    throw new Error("it follows Fabric's rules, and needs Fabric's orderer");
  } catch (error) {
    throw new ParticipationError(
      'invalid',
      `the block cannot begin a channel: ${describeError(error)}`,
    );
  }
}

function rethrowAsParticipationError(error: unknown): never {
  throw error instanceof ParticipationError
    ? error
    : new ParticipationError('failed', describeError(error));
}
