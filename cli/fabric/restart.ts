/**
 * `verbatim fabric network restart`: the steps of `restart/procedure.ts` that are special to a Fabric channel. Peers
 * accept only blocks that a quorum of consenters has signed, so the orderers themselves sign the restart block, which
 * is a config block that changes nothing.
 *
 * A process signs one such block for each number, and with `hardened` none that is older than the process. Each
 * orderer drafts the block, and the command chooses a draft that b+1 offer, or else the oldest if all accept it, or
 * else the median.
 */

import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { toBase64, toHex } from '../../base/text.ts';
import { lastConfigOf } from '../../client/light/configs.ts';
import { describeFailedChecks } from '../../fabric/operations/health.ts';
import { headerHash, parseBlockHeader } from '../../ledger/block.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { type FabricConfig, fabricConfigOfBlock } from '../../ledger/fabric/config.ts';
import { empty } from '../../ledger/protobuf.ts';
import { ChannelRestart } from '../../orderer/restart/operator/channel-restart.ts';
import type { CommonChain } from '../../orderer/restart/operator/common-chain.ts';
import { Contact, thisMachine } from '../../orderer/restart/operator/contact.ts';
import { prepareChannels, type RestartConsent } from '../../orderer/restart/operator/procedure.ts';
import { Surveyor } from '../../orderer/restart/operator/survey.ts';
import { refusalsMax } from '../../orderer/restart/restart-plan.ts';
import type { Answer, Step } from '../../orderer/restart/steps.ts';
import { type NamedCounters, withPresentCounters } from '../channel/counters.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { type LocalCopies, localRisksOf } from '../restart/risks.ts';
import { waitUntilVoting } from '../restart/survivors.ts';
import { repeatUntil } from '../terminal/progress.ts';
import type { ParticipationClient } from './participation.ts';
import {
  clientOf,
  endInBlockFile,
  type SigningOptions,
  signBlock,
  votedBlocksIn,
} from './restart-block.ts';
import { connectToPeers, type PeerOptions } from './restart-peers.ts';
import { isSameBlock, toRoot } from './witnesses.ts';

export type RestartOptions = RestartConsent &
  SigningOptions &
  PeerOptions & {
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

/** Returns a sentence about the result; undefined if the channel orders and needs no restart. */
export async function restartChannel(options: RestartOptions): Promise<string | undefined> {
  const { channel, blockFile, lostCount = 0 } = options;
  const restart = new ChannelRestart(await openSurveyor(options), {
    print: console.error,
    isDryRun: options.isDryRun,
    absentMax: blockFile === undefined ? lostCount : Number.POSITIVE_INFINITY,
    mayOthersVote: blockFile === undefined,
    givenEnd: endInBlockFile(blockFile),
    passedOn: blockFile === undefined ? undefined : votedBlocksIn(blockFile),
  });
  const first = await restart.findChain();
  if (first === undefined) return undefined;
  await requireSigners(options, first);
  const config = fabricConfigOfBlock(nodeCrypto, first.config.bytes);
  const localRisks = options.findCopies && localRisksOf(options.findCopies(config));
  const peers = await connectToPeers(config, first.height, options, (blocks) =>
    copy(options, first, blocks),
  );
  const prepared = await prepareChannels(
    { ...options, lostOption: '--without', print: console.log, risks: listRisks(first), peers },
    [{ restart, chain: first, localRisks }],
  ).finally(peers.close);
  if (typeof prepared === 'string') return prepared;
  const { chain } = prepared[0]!;
  if (chain === undefined) return undefined;
  if (chain === 'passed on')
    return `${blockFile} has the blocks of "${channel}" that only journals have, with too few signatures yet. The operator of the next orderer runs this command with that file, which comes back here for the restart block.`;
  const { bytes, signers } = await signBlock(options, chain, await chooseCounters(options, chain));
  if (blockFile !== undefined) await writeDurably(blockFile, bytes);
  await options.onSigned?.(chain.config.bytes);
  const { quorum } = chain.config.faultModel;
  if (signers.length < quorum)
    return `${blockFile} has ${signers.length} of the ${quorum} signatures that "${channel}" needs. The operator of the next orderer runs this command with that file.`;
  await restart.append(chain, [bytes]);
  const problems = await waitUntilVoting(chain.config, chain.peers, async (peer) => {
    const state = await clientOf(options, peer)
      .state(channel)
      .catch(() => undefined);
    if (state === undefined) return { state: 'unreachable', why: `no answer at ${peer.address}` };
    const isVoting = state.isConfigInForce && !state.isRecovering;
    const why = describeFailedChecks(state) || (isVoting ? '' : 'it does not vote');
    return { state: why ? 'not ready' : 'ready', why };
  });
  return [
    `Channel "${channel}" orders again, after the config block ${chain.height}.`,
    ...problems,
  ].join('\n');
}

/** Throws a Failure for what must stop the restart before it changes anything. */
async function requireSigners(options: RestartOptions, chain: CommonChain): Promise<void> {
  const { channel, blockFile, acceptedLosses } = options;
  const { config, height, peers, laggards } = chain;
  const [count, { n, quorum }] = [peers.length + laggards.length, config.faultModel];
  if (count < quorum && blockFile === undefined) {
    throw new Failure(
      'failed',
      `Channel "${channel}" needs the signatures of ${quorum} consenters, and ${count} were named. Restore the others, or collect the signatures of their operators with --block <file>.`,
    );
  }
  const isBehind = peers.every(({ state }) => state.seenHeight > height);
  const isFirst = blockFile !== undefined && endInBlockFile(blockFile) === undefined;
  if (isFirst && count < n && isBehind && acceptedLosses !== 'all') {
    throw new Failure(
      'unverified',
      `An orderer of another operator has certified blocks of "${channel}" after block ${height - 1}. Nothing was changed. Let that operator begin, or give the blocks up with --accept-loss.`,
    );
  }
  await chooseCounters(options, chain);
}

function listRisks({ config: { consenters }, peers, laggards }: CommonChain): string[] {
  const absentCount = consenters.length - peers.length - laggards.length;
  return [
    'A peer that has such a block cannot follow the channel any more without losing it (docs/backup.md). To keep its blocks, start it now, and name it with --peer.',
    absentCount > 0
      ? `${absentCount} of the ${consenters.length} consenters take no part in this command. If they have later blocks, or a quorum of the old orderers still runs, there will be two chains.`
      : 'If the old orderers still run elsewhere, there will be two chains.',
  ];
}

/** The counters for the restart block, one for each consenter. Empty unless the fault model is `hybrid`. */
async function chooseCounters(
  { counters, acceptedLosses }: RestartOptions,
  { config, peers }: CommonChain,
) {
  if (config.faultModel.name !== 'hybrid') return [];
  const members = await withPresentCounters(config.consenters, counters, peers, acceptedLosses);
  return members.map(({ counter }) => counter!);
}

/** These blocks may change the consenters and their keys, so the next survey shows who has taken them. */
async function copy(
  { channel, orderers }: RestartOptions,
  { config }: CommonChain,
  blocks: readonly Uint8Array[],
) {
  const results = await Promise.allSettled(
    orderers.map((client) => client.append(channel, blocks)),
  );
  const errors = results.flatMap((result) => (result.status === 'rejected' ? result.reason : []));
  if (errors.length > refusalsMax(config, orderers.length)) throw errors[0];
}

/** An orderer refuses while it opens the channel. */
const openingTimeoutMs = 60_000;
/** For the way back to a config that all have. A liar could delay each step of it. */
const searchTimeoutMs = 30_000;

export async function openSurveyor(ports: SigningOptions): Promise<Surveyor> {
  const { channel, orderers, acceptedLosses } = ports;
  const trust = await repeatUntil(performance.now() + openingTimeoutMs, () => findRoot(ports));
  const contacts = orderers.map((client) => {
    const send = (request: Uint8Array) => client.takeRestartStep(channel, request);
    const askEarlierVersion = (step: Step) => askByEarlierRoutes(client, channel, step);
    return new Contact({ address: client.address, send, askEarlierVersion }, thisMachine, []);
  });
  return new Surveyor({ ...thisMachine, ...trust, lost: [], acceptedLosses }, contacts);
}

/**
 * The commands for Fabric have no block 0. So they trust the newest config that more than half of the orderers have
 * which the operator has named. A single one could forge it, and list its own key as that of its counter.
 *
 * But those may have been restored from a backup of an abandoned chain, and the intact orderer could then show no
 * chain at all. With `hardened` the restart would go on without it, so the root goes back to a config that all have.
 */
async function findRoot({ channel, orderers }: SigningOptions) {
  const askAll = (fetch: (client: ParticipationClient) => Promise<Uint8Array>) =>
    Promise.all(orderers.map((client) => fetch(client).catch(() => empty)));
  const fetchCommon = async (number: number) => {
    const blocks = await askAll((client) => client.block(channel, number));
    const count = (block: Uint8Array) => blocks.filter((each) => isSameBlock(each, block)).length;
    const bytes = blocks.find((block) => 2 * count(block) > orderers.length);
    return bytes && { bytes, isUnanimous: count(bytes) === orderers.length };
  };
  const fetchConfig = async (number: number) => {
    const found = await fetchCommon(number);
    return found && attempt(() => ({ ...toRoot(found.bytes), ...found }));
  };
  const newest = await askAll((client) => client.configBlock(channel));
  const first = await fetchCommon(0);
  const numbers = newest.flatMap((block) => parseBlockHeader(block)?.number ?? []);
  for (const number of new Set([...numbers.sort((a, b) => b - a), 0])) {
    let config = await fetchConfig(number);
    if (first === undefined || config === undefined) continue;
    const deadlineMs = performance.now() + searchTimeoutMs;
    while (!config.isUnanimous && config.block > 0 && performance.now() < deadlineMs) {
      const before = await fetchCommon(config.block - 1);
      const earlier = await fetchConfig(lastConfigOf(before?.bytes ?? empty) ?? 0);
      if (!earlier?.settings.hardened || earlier.block >= config.block) break;
      config = earlier;
    }
    return {
      root: config,
      genesis: toHex(headerHash(nodeCrypto.sha256, parseBlockHeader(first.bytes)!)),
    };
  }
  throw new Failure(
    newest.some((block) => block.length === 0) ? 'rejected' : 'unverified',
    `No more than half of the named orderers serve the same config of "${channel}".`,
  );
}

async function askByEarlierRoutes(
  client: ParticipationClient,
  channel: string,
  { kind, number = 0, blocks = [] }: Step,
): Promise<Answer> {
  switch (kind) {
    case 'state': {
      const found = await client.state(channel);
      if (found === undefined)
        throw new Error(
          'it has not joined the channel, or its version cannot make a chain restart',
        );
      const { counter, ...state } = found;
      return {
        state: { ...state, challenge: '', serial: 0, seenHeight: 0, ...(counter && { counter }) },
      };
    }
    case 'block':
      return { blocks: [toBase64(await client.block(channel, number))] };
    case 'report':
      return { report: await client.votedBlocks(channel) };
    case 'check':
      return { verdict: await client.checkVotedBlocks(channel, blocks, false) };
    case 'abstain':
    case 'sign': {
      if (kind === 'abstain' && !(await client.votedBlocks(channel)).mayVote) return {};
      const verdict = await client.checkVotedBlocks(channel, blocks, true);
      return verdict.why === undefined ? { verdict } : { why: verdict.why };
    }
    case 'append':
      await client.append(channel, blocks);
      return {};
    default:
      // These versions list no configs, and follow the longest chain by themselves.
      return {};
  }
}
