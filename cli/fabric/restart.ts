/**
 * `verbatim fabric network restart`: the steps of `restart/procedure.ts` that are special to a Fabric channel. Peers
 * accept only blocks that a quorum of consenters has signed, so the orderers themselves sign the restart block, which
 * is a config block that changes nothing.
 *
 * A process signs one such block for each number, and with `hardened` none that is older than the process. Each
 * orderer drafts the block, and the command chooses a draft that b+1 offer, or else the oldest if all accept it, or
 * else the median.
 */

import { Failure } from '../../base/failure.ts';
import { describeFailedChecks } from '../../fabric/operations/health.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { type FabricConfig, fabricConfigOfBlock } from '../../ledger/fabric/config.ts';
import { ChannelRestart } from '../../orderer/restart/operator/channel-restart.ts';
import type { CommonChain } from '../../orderer/restart/operator/common-chain.ts';
import { prepareChannels, type RestartConsent } from '../../orderer/restart/operator/procedure.ts';
import type { Member } from '../../orderer/restart/operator/survey-types.ts';
import { refusalsMax } from '../../orderer/restart/restart-plan.ts';
import type { NamedCounters } from '../channel/counters.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { withPresentCounters } from '../restart/present-counters.ts';
import { type LocalCopies, localRisksOf } from '../restart/risks.ts';
import { waitOut } from '../terminal/progress.ts';
import { clientOf, endInBlockFile, signBlock, votedBlocksIn } from './restart-block.ts';
import { openSurveyor } from './restart-line.ts';
import { connectToPeers, type PeerOptions } from './restart-peers.ts';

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

/** Maximum time until an orderer is ready after the restart. */
const timeoutMs = 60_000;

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
  return waitUntilReady(options, chain);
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

async function waitUntilReady(options: RestartOptions, { config, height, peers }: CommonChain) {
  const { channel } = options;
  const findProblem = async (peer: Member): Promise<string> => {
    const state = (await clientOf(options, peer).state(channel))!;
    const isVoting = state.isConfigInForce && !state.isRecovering;
    return describeFailedChecks(state) || (isVoting ? '' : 'it does not vote');
  };
  let problems: string[] = [];
  await waitOut(timeoutMs, async () => {
    const found = await Promise.all(
      peers.map((peer) => findProblem(peer).catch(() => 'no answer')),
    );
    problems = peers.flatMap(({ address }, index) =>
      found[index] ? `  ${address}: ${found[index]}` : [],
    );
    return problems[0];
  });
  if (problems.length <= refusalsMax(config, peers.length))
    return [
      `Channel "${channel}" orders again, after the config block ${height}.`,
      ...problems,
    ].join('\n');
  throw new Failure(
    'timeout',
    `Block ${height} is stored, but "${channel}" is not ready:\n${problems.join('\n')}`,
  );
}
