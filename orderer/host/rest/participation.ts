/**
 * Joins and removes the further channels of a REST orderer. A token can stop a channel, but only the
 * administrator's key deletes it at once. In a consortium, the list in the first channel decides.
 */
import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type Participation, ParticipationError } from '../../../api/port.ts';
import { attempt } from '../../../base/attempt.ts';
import { toHex } from '../../../base/text.ts';
import { deletionMessage } from '../../../ledger/channel-deletion.ts';
import type { ChannelConfig } from '../../../ledger/config/config.ts';
import { countApprovers } from '../../../ledger/config/operator-restart.ts';
import { fastestCrypto } from '../../../ledger/crypto/sodium.ts';
import { empty } from '../../../ledger/protobuf.ts';
import { readAnchor } from '../../../ledger/verify/anchor.ts';
import { readGenesis } from '../../../ledger/verify/audit.ts';
import type { Log } from '../../observability/log.ts';
import { describeError } from '../../observability/log-output.ts';
import type { OrdererConfig } from '../../settings/config.ts';
import {
  createChannelFolder,
  deleteChannelFolder,
  genesisFile,
  listFolder,
} from '../channels/channel-folders.ts';
import type { ChannelRegistry, JoinedChannel } from '../channels/channel-registry.ts';
import {
  bringBack,
  keepFolder,
  keptFolderIn,
  markAsVoted,
  mayHaveVoted,
  type NamedChain,
} from './kept-channels.ts';

type ParticipationOptions<Channel extends JoinedChannel> = {
  readonly config: Pick<OrdererConfig, 'id' | 'home' | 'genesis'>;
  readonly firstChannel: string;
  /** The config in force in the first channel; undefined until that has opened. */
  readonly readFirstConfig: () => ChannelConfig | undefined;
  readonly registry: ChannelRegistry<Channel>;
  /** For a further channel that has a folder. */
  readonly createChannel: (name: string) => Channel;
  readonly log: Log;
};

/** `isNew`: false if this orderer may have voted in the chain, although its disk has no sign of that. */
export type ChainStart = { readonly block: Uint8Array; readonly isNew: boolean };

export type FurtherChannels = ReturnType<typeof createParticipation>;

export const keptForMs = 7 * 24 * 3_600_000;
/** As many as an orderer can have channels. */
const keptFoldersMax = 1_000;

/** Holds a folder for each channel but the first. */
export const channelsFolderOf = (home: string): string => join(home, 'channels');

export function createParticipation<Channel extends JoinedChannel>(
  options: ParticipationOptions<Channel>,
) {
  const { config, firstChannel, readFirstConfig, registry, createChannel, log } = options;
  const parent = channelsFolderOf(config.home);
  const drawChallenge = (): string => randomBytes(32).toString('hex');
  let challenge = drawChallenge();

  async function readChain(name: string): Promise<NamedChain> {
    const file = name === firstChannel ? config.genesis : join(parent, name, genesisFile);
    const bytes = await readFile(file).catch(() => empty);
    const hash = attempt(() => readAnchor(fastestCrypto, bytes).genesis.hash);
    return { name, genesis: toHex(hash ?? empty) };
  }

  /** `findStart` is called unless a kept folder has the chain. */
  function enter(chain: NamedChain, findStart: () => Promise<ChainStart>): Promise<JoinedChannel> {
    const { name } = chain;
    return registry.join(name, async () => {
      challenge = drawChallenge();
      if (!(await bringBack(parent, chain))) {
        const { block, isNew } = await findStart();
        const owner = { orderer: config.id, genesis: checkBlock0(block).hash };
        const journalOwner = isNew && !mayHaveVoted(parent, chain) ? owner : undefined;
        await createChannelFolder(parent, name, { [genesisFile]: block }, journalOwner);
      }
      log({ level: 'info', message: 'channel joined', channel: name });
      return createChannel(name);
    });
  }

  function leave(name: string, folder: 'deleted' | 'kept' | 'kept for a week'): Promise<void> {
    challenge = drawChallenge();
    return registry.remove(name, async () => {
      const chain = await readChain(name);
      if (folder === 'deleted') {
        await markAsVoted(parent, chain);
        await deleteChannelFolder(parent, name);
        return log({ level: 'info', message: 'channel removed', channel: name });
      }
      const untilMs = folder === 'kept' ? undefined : Date.now() + keptForMs;
      const keptIn = await keepFolder(parent, chain, untilMs);
      log({ level: 'warn', message: 'channel removed', channel: name, keptIn });
    });
  }

  function requireOwner(): void {
    if (readFirstConfig()?.consortium === undefined) return;
    const why =
      'the members of a consortium decide that, with `verbatim consortium propose channel`';
    throw new ParticipationError('invalid', why);
  }

  async function joinChannel(block: Uint8Array): ReturnType<Participation['join']> {
    const { config: first, hash } = checkBlock0(block);
    const [name, genesis] = [first.channel, toHex(hash)];
    const known = registry.find(name);
    if (known !== undefined) {
      if ((await readChain(name)).genesis === genesis)
        return { channel: known.hosted.summary, isNew: false };
      throw new ParticipationError('exists', `channel ${name} exists, with another block 0`);
    }
    requireOwner();
    const { hosted } = await enter({ name, genesis }, async () => ({ block, isNew: true }));
    return { channel: hosted.summary, isNew: true };
  }

  async function removeChannel(name: string, approval?: Uint8Array): Promise<void> {
    if (name === firstChannel)
      throw new ParticipationError(
        'invalid',
        `${name} is the first channel, which cannot be removed`,
      );
    requireOwner();
    if (approval !== undefined) return deleteChannel(name, approval);
    const kept = keptFolderIn(parent);
    if (registry.find(name) && (await listFolder(kept)).length >= keptFoldersMax) {
      const why = `${kept} has ${keptFoldersMax} removed channels: delete some, or use the administrator's key`;
      throw new ParticipationError('too-many', why);
    }
    // Until the first channel has opened, it may be that of a consortium.
    await leave(name, readFirstConfig() === undefined ? 'kept' : 'kept for a week');
  }

  async function deleteChannel(channel: string, approval: Uint8Array): Promise<void> {
    const { genesis: network } = await readChain(firstChannel);
    const message = deletionMessage({ network, orderer: config.id, channel, challenge });
    const first = readFirstConfig();
    const tally = first && countApprovers(fastestCrypto, first, message, [approval]);
    if (tally !== undefined && tally.count >= tally.quorum) return leave(channel, 'deleted');
    const why = "the approval is outdated, or is not that of the first channel's administrator";
    throw new ParticipationError('invalid', why);
  }

  const port: Participation = {
    join: (block) => joinChannel(block).catch(rethrowAsParticipationError),
    remove: (name, approval) => removeChannel(name, approval).catch(rethrowAsParticipationError),
    challenge: async () => challenge,
  };
  const names = (): string[] =>
    registry.channels.map(({ hosted }) => hosted.name).filter((name) => name !== firstChannel);
  return { port, parent, names, readChain, enter, leave };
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
