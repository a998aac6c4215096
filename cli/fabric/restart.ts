/**
 * `verbatim fabric network restart`: the steps of `restart/procedure.ts` that are special to a Fabric channel. Peers
 * accept only blocks that a quorum of consenters has signed, so the orderers themselves sign the restart block, which
 * is a config block that changes nothing.
 */
import { toHex } from '../../base/text.ts';
import { describeFailedChecks } from '../../fabric/operations/health.ts';
import { parseBlock } from '../../ledger/block.ts';
import { type ChannelConfig, channelConfig } from '../../ledger/config/config.ts';
import type { CounterEntry } from '../../ledger/counters.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { type FabricConfig, fabricConfigOfBlock } from '../../ledger/fabric/config.ts';
import { empty } from '../../ledger/protobuf.ts';
import {
  addSignatures,
  signaturesIn,
  withoutSignatures,
} from '../../orderer/restart/certify-blocks.ts';
import { reachAll } from '../../orderer/restart/hand-over.ts';
import type { RestartPeer } from '../../orderer/restart/restart-plan.ts';
import {
  isHybrid,
  type NamedCounters,
  withNamedCounters,
  withRunningCounters,
} from '../channel/counters.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { waitForCommonChain } from '../restart/common-chain.ts';
import {
  type ChannelToRestart,
  type RestartConsent,
  refusalTimeoutMs,
  restartChannels,
  type Standstill,
} from '../restart/procedure.ts';
import type { LocalCopies } from '../restart/risks.ts';
import { Failure } from '../terminal/failure.ts';
import { repeatUntil, waitOut } from '../terminal/progress.ts';
import {
  type ChannelState,
  counterSourceOf,
  type ParticipationClient,
  reachesUnusableCounter,
} from './participation.ts';
import { requireChosenKeys } from './restart-counters.ts';
import { certifyInFile, heightInBlockFile, readBlockFile, readPassedOn } from './restart-file.ts';
import { connectToPeers, type PeerOptions } from './restart-peers.ts';
import { isSameBlock } from './witnesses.ts';

export type RestartOptions = RestartConsent &
  PeerOptions & {
    readonly channel: string;
    /** Collects the signatures of orderers that belong to different operators. */
    readonly blockFile?: string | undefined;
    /** Counters with new keys, and those of other operators' orderers. */
    readonly counters: NamedCounters;
    /** The number of orderers that the operator has named as lost. */
    readonly lostCount?: number;
    /** Defined for a network on this machine. */
    readonly findCopies?: (config: FabricConfig) => LocalCopies;
    readonly confirm: () => Promise<boolean>;
    /** Called when the orderers have signed the restart, with the config block before it. */
    readonly onSigned?: (configBlock: Uint8Array) => Promise<void>;
  };

type Orderer = { readonly client: ParticipationClient; readonly state: ChannelState };

/** Maximum time until an orderer has opened the channel, and until it is ready after the restart. */
const timeoutMs = 60_000;

/** Returns a sentence about the result; undefined if the channel orders and needs no restart. */
export const restartChannel = (options: RestartOptions): Promise<string | undefined> =>
  restartChannels({
    ...options,
    lostOption: '--without',
    print: console.log,
    findStandstill: () => findStandstill(options),
  });

async function findStandstill(options: RestartOptions): Promise<Standstill | undefined> {
  const { channel, blockFile } = options;
  const orderers = await waitForOrderers(options);
  if (orderers === undefined) return undefined;
  const { height, quorum } = orderers[0]!.state;
  const consenters = consentersAmong(orderers);
  if (consenters.length < quorum && blockFile === undefined) {
    throw new Failure(
      'failed',
      `Channel "${channel}" needs the signatures of ${quorum} consenters, and ${consenters.length} were named. Restore the others, or collect the signatures of their operators with --block <file>.`,
    );
  }
  const configBlock = await fetchCommonConfig(options);
  const config = channelConfig(nodeCrypto, configBlock);
  const fabricConfig = fabricConfigOfBlock(nodeCrypto, configBlock);
  // A missing or wrong counter must stop the restart before it changes anything.
  await chooseCounters(options, config, consenters);
  const absentCount = config.consenters.length - consenters.length;
  const copies = options.findCopies?.(fabricConfig) ?? { folders: [], lost: [] };
  return {
    channels: [toChannelToRestart(options, { config, height, ...copies }, consenters)],
    risks: [
      'A peer that has such a block cannot follow the channel any more without losing it (docs/backup.md). To keep its blocks, start it now, and name it with --peer.',
      absentCount > 0
        ? `${absentCount} of the ${config.consenters.length} consenters take no part in this command. If they have later blocks, or a quorum of the old orderers still runs, there will be two chains.`
        : 'If the old orderers still run elsewhere, there will be two chains.',
    ],
    connectToPeers: () => connectToPeers(fabricConfig, height, options),
    async appendRestartBlocks() {
      const signed = await repeatUntil(performance.now() + refusalTimeoutMs, () =>
        collectSignatures(options, config, consenters),
      );
      await options.onSigned?.(configBlock);
      return appendSigned(options, orderers, signed);
    },
  };
}

function toChannelToRestart(
  { channel, blockFile, lostCount = 0 }: RestartOptions,
  chain: Omit<ChannelToRestart, 'peers'>,
  consenters: readonly Orderer[],
): ChannelToRestart {
  const peers = consenters.map(
    ({ client, state }): RestartPeer => ({
      id: state.consenter,
      report: () => client.votedBlocks(channel),
      check: (blocks) => client.checkVotedBlocks(channel, blocks, false),
      sign: (blocks) => client.checkVotedBlocks(channel, blocks, true),
      append: (blocks) => client.append(channel, blocks),
    }),
  );
  if (blockFile === undefined) {
    const ids = chain.config.consenters.map(({ id }) => id);
    const absent = ids.filter((id) => peers.every((peer) => peer.id !== id));
    return { ...chain, peers, absent: absent.length > lostCount ? absent : [] };
  }
  const passedOn = readPassedOn(blockFile, chain.height).map((block) => withoutSignatures(block)!);
  const stopped = { ...chain, peers, passedOn };
  return { ...stopped, certifyInTurns: (kept) => certifyInFile(stopped, kept, blockFile) };
}

const consentersAmong = (orderers: readonly Orderer[]): Orderer[] =>
  orderers.filter(({ state }) => state.consenter > 0);

async function fetchStates({ channel, orderers }: RestartOptions): Promise<Orderer[]> {
  return Promise.all(
    orderers.map(async (client) => {
      // An orderer refuses while it opens the channel.
      const state = await repeatUntil(performance.now() + timeoutMs, () => client.state(channel));
      if (state !== undefined) return { client, state };
      throw new Failure(
        'failed',
        `The orderer at ${client.address} has not joined "${channel}", or its version cannot restart a channel.`,
      );
    }),
  );
}

/** The orderers when they have the same chain; undefined if a quorum of them votes. */
function waitForOrderers(options: RestartOptions): Promise<readonly Orderer[] | undefined> {
  // Another operator may have added blocks, which these orderers are still fetching.
  const heightMin = heightInBlockFile(options.blockFile);
  const hasLostVotes = (state: ChannelState) => state.isRecovering || reachesUnusableCounter(state);
  return waitForCommonChain(async () => {
    const orderers = await fetchStates(options);
    return {
      quorum: orderers[0]!.state.quorum,
      // If none of these has lost votes, they may only be disconnected from the others.
      mayOthersVote:
        options.blockFile === undefined && !orderers.some(({ state }) => hasLostVotes(state)),
      orderers: orderers.map(({ client, state }) => ({
        client,
        state,
        tip: state.isConfigInForce && state.height >= heightMin ? state.tip : undefined,
        height: state.height,
        mayVote: state.consenter > 0 && !hasLostVotes(state),
        seesQuorum: state.hasVotingQuorum,
        isOrdering: state.hasVotingQuorum && !describeFailedChecks(state),
        description: describe({ client, state }),
      })),
    };
  });
}

const describe = ({ client, state }: Orderer): string =>
  `  ${client.address}: ${state.height} blocks; ${describeFailedChecks(state) || 'ready'}`;

/** The counters for the restart block, one for each consenter. Empty unless the fault model is `hybrid`. */
async function chooseCounters(
  { channel, counters }: RestartOptions,
  config: ChannelConfig,
  consenters: readonly Orderer[],
): Promise<CounterEntry[]> {
  if (!isHybrid(config)) return [];
  const sources = consenters.map(({ client, state }) =>
    counterSourceOf(client, channel, state.consenter),
  );
  const members = await withRunningCounters(
    withNamedCounters(config.consenters, counters),
    sources,
  );
  return members.map(({ counter }) => counter!);
}

/** The config block on which all orderers agree. A single one could forge it, and list its own key as that of its counter. */
async function fetchCommonConfig({ channel, orderers }: RestartOptions): Promise<Uint8Array> {
  const [first = empty, ...others] = await Promise.all(
    orderers.map((client) => client.configBlock(channel)),
  );
  const differing = orderers.slice(1).filter((_, index) => !isSameBlock(first, others[index]!));
  if (differing.length === 0) return first;
  throw new Failure(
    'unverified',
    `The orderer at ${orderers[0]!.address} has another config of "${channel}" than ${differing.map(({ address }) => address).join(', ')}. Restart the channel without the faulty orderer.`,
  );
}

async function collectSignatures(
  options: RestartOptions,
  config: ChannelConfig,
  consenters: readonly Orderer[],
) {
  const { channel, blockFile } = options;
  const { quorum } = config.faultModel;
  const counters = await chooseCounters(options, config, consenters);
  let block: Uint8Array = readBlockFile(blockFile).restartBlock;
  let count = 0;
  // Each consenter gets the block without signatures. With those of the others, a liar could complete it in secret.
  for (const { client, state } of consenters) {
    if (block.length > 0) requireChosenKeys(block, counters);
    const signed = await client.signRestart(channel, withoutSignatures(block) ?? empty, counters);
    const unsigned = parseBlock(withoutSignatures(block.length > 0 ? block : signed) ?? empty);
    // The plan holds only for this tip. After a later block, the journals may have further blocks to keep.
    if (unsigned === undefined || toHex(unsigned.header.previousHash) !== state.tip)
      throw new Failure(
        'unverified',
        `The orderer at ${client.address} returned no restart block that follows block ${state.height - 1}. Run the same command again.`,
      );
    // Invalid signatures are dropped: with one of them, only the liar that made it could turn the block into a valid one.
    const candidates = [...signaturesIn(block), ...signaturesIn(signed)];
    ({ bytes: block, count } = addSignatures(config, unsigned, candidates));
  }
  if (blockFile !== undefined) await writeDurably(blockFile, block);
  else if (count < quorum)
    throw new Failure(
      'unverified',
      `The restart block of "${channel}" has ${count} valid signatures, and needs ${quorum}. Restart the channel without the faulty orderer.`,
    );
  return { block, count };
}

/** Returns a sentence about the result, or about the next step if the block lacks signatures. */
async function appendSigned(
  options: RestartOptions,
  orderers: readonly Orderer[],
  { block, count }: { readonly block: Uint8Array; readonly count: number },
): Promise<string> {
  const { channel, blockFile } = options;
  const { height: number, quorum } = orderers[0]!.state;
  if (count < quorum)
    return `${blockFile} has ${count} of the ${quorum} signatures that "${channel}" needs. The operator of the next orderer runs this command with that file.`;
  await reachAll(orderers.map(({ client }) => client.append(channel, [block])));
  const problem = await waitOut(timeoutMs, async () => {
    const now = consentersAmong(await fetchStates(options));
    const isReady = ({ state }: Orderer): boolean =>
      state.isConfigInForce && !state.isRecovering && !describeFailedChecks(state);
    return now.every(isReady) ? undefined : now.map(describe).join('\n');
  });
  if (problem === undefined)
    return `Channel "${channel}" orders again, after the config block ${number}.`;
  throw new Failure(
    'timeout',
    `Block ${number} is stored, but "${channel}" is not ready:\n${problem}`,
  );
}
