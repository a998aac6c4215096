/**
 * Continues a channel in which too many consenters have lost their votes, as after a restore or a
 * move of all orderers (`docs/backup.md`). The orderers first get the blocks that only peers or journals
 * have kept. Then a quorum of them signs a config block that changes nothing, and it begins a new epoch.
 */

import { describeFailedChecks } from '../../fabric/operations/health.ts';
import { parseBlock } from '../../ledger/block.ts';
import { channelConfig } from '../../ledger/config/config.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { fabricConfigOfBlock } from '../../ledger/fabric/config.ts';
import { empty } from '../../ledger/protobuf.ts';
import {
  addSignatures,
  signaturesIn,
  withoutSignatures,
} from '../../orderer/restart/certify-blocks.ts';
import { reachAll } from '../../orderer/restart/hand-over.ts';
import { type AcceptedLosses, planRestart } from '../../orderer/restart/restart-plan.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { waitForCommonChain } from '../restart/common-chain.ts';
import { findLaterLedger } from '../restart/later-ledgers.ts';
import { describePlan, lossFailure } from '../restart/losses.ts';
import { Failure, throwFailures } from '../terminal/failure.ts';
import { repeatUntil, waitOut } from '../terminal/progress.ts';
import type { NamedCounters } from './change-fault-model.ts';
import { type AdminTls, needsConfig, type ParticipationClient } from './participation.ts';
import type { PeerAccess } from './peer-blocks.ts';
import { chooseCounters, requireChosenKeys } from './restart-counters.ts';
import {
  abstainOrKeepBlocks,
  heightInBlockFile,
  type Orderer,
  readBlockFile,
  toStoppedChannel,
} from './restart-journals.ts';
import { copyFromPeer, describeUnaskedPeers, openPeers, type Peer } from './restart-peers.ts';
import { describeRisks } from './restart-risks.ts';
import { isSameBlock } from './witnesses.ts';

export type RestartOptions = {
  readonly channel: string;
  readonly orderers: readonly ParticipationClient[];
  readonly tls: AdminTls | undefined;
  readonly peers: readonly PeerAccess[];
  /** Collects the signatures of orderers that belong to different operators. */
  readonly blockFile?: string | undefined;
  /** Counters with new keys, and those of other operators' orderers. */
  readonly counters: NamedCounters;
  /** The number of orderers that the operator has named as lost. */
  readonly lostCount?: number;
  /** The folders of the channel at the orderers on this machine, and at those of them that are named as lost. */
  readonly folders?: { readonly all: readonly string[]; readonly lost: readonly string[] };
  /** True if the operator has said that no peer is left besides those that answer. */
  readonly isWithoutPeers?: boolean;
  readonly acceptedLosses: AcceptedLosses;
  readonly isDryRun: boolean;
  /** Called when the risks were printed. Nothing is changed unless it resolves to true. */
  readonly confirm: () => Promise<boolean>;
  /** Called when the orderers have signed the restart, with the config block before it. */
  readonly onSigned?: (configBlock: Uint8Array) => Promise<void>;
};

/** Maximum time until an orderer has opened the channel, and until it is ready after the restart. */
const timeoutMs = 60_000;
/** After its start, and in the epoch of a kept config, an orderer refuses until it has heard that the others do not vote. */
const refusalMs = 10_000;

/** Returns a sentence about the result; undefined if the channel orders and needs no restart. */
export async function restartChannel(options: RestartOptions): Promise<string | undefined> {
  const { channel, blockFile } = options;
  const orderers = await waitForOrderers(options);
  if (orderers === undefined) return undefined;
  const { quorum } = orderers[0]!.state;
  if (consentersAmong(orderers).length < quorum && blockFile === undefined) {
    throw new Failure(
      'failed',
      `Channel "${channel}" needs the signatures of ${quorum} consenters, and ${consentersAmong(orderers).length} were named. Restore the others, or collect the signatures of their operators with --block <file>.`,
    );
  }
  await fetchCounters(options, orderers);
  const config = fabricConfigOfBlock(nodeCrypto, await fetchCommonConfig(options));
  const { peers, silent } = await openPeers(options.peers, config, options.tls);
  const { height } = orderers[0]!.state;
  const isPeerAhead = peers.some((peer) => peer.height > height);
  let shown: string;
  try {
    shown = await showRisks(options, orderers, peers, silent);
    if (options.isDryRun || !(await options.confirm()))
      return `Channel "${channel}" was not changed.`;
    for (const peer of peers) await copyFromPeer(channel, options.orderers, peer, height);
  } finally {
    for (const { chain } of peers) chain.close();
  }
  const takeStep = async (round: number) => {
    const current = await waitForOrderers(options);
    if (current === undefined) return { result: undefined };
    const { stopped, plan, text } = await planAt(options, current, round);
    if (text !== '' && text !== shown) console.log(text);
    shown = text;
    if (plan.next === 'stop') throw lossFailure(plan.losses, isPeerAhead || round > 0);
    if (plan.next === 'restart')
      return { signed: await collectSignatures(options, current), current };
    const nextStep = await abstainOrKeepBlocks(stopped, plan, blockFile);
    return nextStep === undefined ? undefined : { result: nextStep };
  };
  for (let round = 0; ; round++) {
    const end = await repeatUntil(performance.now() + refusalMs, () => takeStep(round));
    // Not repeated: after a refused append, the next step would find that there is nothing to restart.
    if (end?.signed !== undefined) return appendSigned(options, end.current, end.signed);
    if (end !== undefined) return end.result;
  }
}

/** Prints what the restart risks, and returns the part about the journals. Throws a Failure at a loss that is not accepted. */
async function showRisks(
  options: RestartOptions,
  orderers: readonly Orderer[],
  peers: readonly Peer[],
  silent: readonly string[],
): Promise<string> {
  const { channel, folders, isWithoutPeers, acceptedLosses, isDryRun } = options;
  const { height, consenters } = orderers[0]!.state;
  const { stopped, plan, text } = await planAt(options, orderers, 0);
  const peerHeight = Math.max(0, ...peers.map((peer) => peer.height));
  const point = { config: stopped.config, height: Math.max(height + plan.kept.length, peerHeight) };
  const notes = [
    ...silent.map((address) => `No peer at ${address} delivers this channel now.`),
    ...(text ? [text] : []),
  ];
  const absentCount = consenters - consentersAmong(orderers).length;
  console.log(
    await describeRisks({ point, height, peers, notes, absentCount, folders: folders?.all ?? [] }),
  );
  if (acceptedLosses === 'all') return text;
  const left = await findLaterLedger(folders?.lost ?? [], point);
  const problems = [
    !isWithoutPeers && describeUnaskedPeers(channel, peers, silent),
    left &&
      `An orderer that --without names has the blocks up to ${left.height - 1}, in ${left.folder}. Let it take part, or give its blocks up with --accept-loss.`,
  ].filter((problem) => typeof problem === 'string');
  if (isDryRun) {
    for (const problem of problems) console.log(problem);
    return text;
  }
  const failures = problems.map(
    (each) => new Failure('unverified', `${each} Nothing was changed.`),
  );
  // The blocks of a peer may settle what the journals disagree on. Otherwise nothing is changed before a loss.
  if (plan.next === 'stop' && peerHeight <= height) failures.push(lossFailure(plan.losses, false));
  throwFailures(failures);
  return text;
}

async function planAt(options: RestartOptions, orderers: readonly Orderer[], round: number) {
  const { channel, acceptedLosses, isDryRun } = options;
  const config = channelConfig(nodeCrypto, await fetchCommonConfig(options));
  const stopped = toStoppedChannel(config, consentersAmong(orderers), options);
  const plan = await planRestart(stopped, { acceptedLosses, round });
  return { stopped, plan, text: describePlan(channel, plan, isDryRun).join('\n') };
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
async function waitForOrderers(options: RestartOptions): Promise<Orderer[] | undefined> {
  // Another operator may have added blocks, which these orderers are still fetching.
  const heightMin = heightInBlockFile(options.blockFile);
  const report = await waitForCommonChain(async () => {
    const orderers = await fetchStates(options);
    const states = orderers.map(({ state }) => state);
    const voters = states.filter((state) => state.consenter > 0 && !needsConfig(state));
    // Orderers that are only disconnected keep their votes, and continue without a restart.
    const hasLostVotes = options.blockFile !== undefined || states.some(needsConfig);
    const isStopped =
      hasLostVotes &&
      voters.length < states[0]!.quorum &&
      !states.some((each) => each.hasVotingQuorum);
    const isOrdering = states.some(
      (state) => state.hasVotingQuorum && !describeFailedChecks(state),
    );
    return {
      verdict: isOrdering ? 'ordering' : isStopped ? 'stopped' : 'disconnected',
      orderers: orderers.map(({ client, state }) => ({
        client,
        state,
        tip: state.isConfigInForce && state.height >= heightMin ? state.tip : undefined,
        height: state.height,
        description: describe({ client, state }),
      })),
    } as const;
  });
  return report?.orderers;
}

const describe = ({ client, state }: Orderer): string =>
  `  ${client.address}: ${state.height} blocks; ${describeFailedChecks(state) || 'ready'}`;

/** Throws a Failure if an orderer has no counter that the restart block could list. */
async function fetchCounters(options: RestartOptions, orderers: readonly Orderer[]) {
  const states = orderers.map(({ state }) => state);
  return chooseCounters(await fetchCommonConfig(options), states, options.counters);
}

/** The config block of all orderers. A single one could list a key of its own as that of its counter. */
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

async function collectSignatures(options: RestartOptions, orderers: readonly Orderer[]) {
  const { channel, blockFile } = options;
  const { quorum } = orderers[0]!.state;
  let block: Uint8Array = readBlockFile(blockFile).restartBlock;
  const counters = await fetchCounters(options, orderers);
  const configBlock = await fetchCommonConfig(options);
  const config = channelConfig(nodeCrypto, configBlock);
  let count = 0;
  // A consenter that saw the signatures of the others could complete the block, and keep it to itself.
  for (const { client } of consentersAmong(orderers)) {
    if (block.length > 0) requireChosenKeys(block, counters);
    const signed = await client.signRestart(channel, withoutSignatures(block) ?? empty, counters);
    const unsigned = parseBlock(withoutSignatures(block.length > 0 ? block : signed) ?? empty);
    if (unsigned === undefined)
      throw new Failure(
        'unverified',
        `The orderer at ${client.address} returned no restart block.`,
      );
    // With a wrong signature in it, the block would be valid only for the liar that knows the right one.
    const candidates = [...signaturesIn(block), ...signaturesIn(signed)];
    ({ bytes: block, count } = addSignatures(config, unsigned, candidates));
  }
  if (blockFile !== undefined) await writeDurably(blockFile, block);
  else if (count < quorum)
    throw new Failure(
      'unverified',
      `The restart block of "${channel}" has ${count} valid signatures, and needs ${quorum}. Restart the channel without the faulty orderer.`,
    );
  await options.onSigned?.(configBlock);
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
