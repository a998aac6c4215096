/**
 * The one check that a quorum votes on a change of a channel config, and that one will vote after it. It serves an
 * owner, a consortium and Fabric, which differ only in how they find out who votes.
 */

import type { MemberJson } from '../../api/formats/json-types.ts';
import { Failure } from '../../base/failure.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import type { FaultModel } from '../../ledger/fault-model.ts';
import { describeMissingKey, fetchInstallations, holdsKey } from '../client/installations.ts';
import { findResponders, type Responder, urlsOf } from '../client/responders.ts';
import { fetchHealth, notReadyReasons, watchStarts } from '../network/health.ts';
import { waitOut } from '../terminal/progress.ts';

type VoterCount = {
  /** The number of consenters that can vote on the change. */
  readonly before: number;
  /** The number of consenters of the new config that are sure to vote. */
  readonly after: number;
  /** Sentences that say why the others do not count, and what helps. */
  readonly remedies: readonly string[];
  /** Defined if the orderers report that they do not vote, whatever the numbers say. */
  readonly problem?: string | undefined;
};

/** What differs between the kinds of network. */
type Voters = {
  /** The fault models of the config in force, and of the next one. */
  readonly before: FaultModel;
  readonly after: FaultModel;
  /** Time for the orderers to connect and to agree on a primary, as after the previous change. */
  readonly timeoutMs: number;
  count(): Promise<VoterCount>;
  /** The timeout does not run while this resolves to true. */
  readonly isStarting?: () => Promise<boolean>;
};

/** Asks once. Undefined if the voters are a quorum before the change, and after it. */
export async function findQuorumProblem({ before, after, count }: Voters) {
  const voters = await count();
  let { problem } = voters;
  if (voters.before < before.quorum)
    problem = `${voters.before} of ${before.n} orderers can vote on the change, and ${before.quorum} are needed.`;
  else if (voters.after < after.quorum)
    problem = `After the change ${voters.after} of ${after.n} orderers would be sure to vote, and ${after.quorum} are needed to order transactions.`;
  return problem && [problem, ...voters.remedies].join(' ');
}

/** Throws a Failure if such a problem remains until the timeout. */
export async function requireQuorum(voters: Voters): Promise<void> {
  const problem = await waitOut(voters.timeoutMs, () => findQuorumProblem(voters), voters);
  if (problem !== undefined) throw new Failure('failed', `${problem} The channel was not changed.`);
}

export type VoterRules = {
  readonly urls: readonly string[];
  /** An orderer that will be stopped before the change. */
  readonly stopping?: number | undefined;
  /** True if the orderer with this new key runs here. The others may be unable to connect to one on another machine. */
  isReachable(consenter: ConsenterEntry): boolean;
};

export type Membership<Entry = ConsenterEntry> = {
  readonly faultModel: FaultModel;
  readonly consenters: readonly Entry[];
};

/** Counts the voters of a REST channel, from what its orderers report about each other. */
export function restVoters(rules: VoterRules, config: ChannelConfig, next: Membership): Voters {
  const isStarting = watchStarts();
  let responders: readonly Responder[] = [];
  return {
    before: config.faultModel,
    after: next.faultModel,
    timeoutMs: 5_000,
    async count() {
      responders = await findResponders(rules.urls, config);
      return countVoters(responders, rules, config, next.consenters);
    },
    isStarting: () =>
      isStarting(config.consenters.flatMap((each) => urlsOf(each, responders, config))),
  };
}

async function countVoters(
  responders: readonly Responder[],
  { stopping, isReachable }: VoterRules,
  config: ChannelConfig,
  next: readonly ConsenterEntry[],
): Promise<VoterCount> {
  const { consenters: current, faultModel } = config;
  const view = witnessedView(responders, config);
  const members = view.filter(({ id }) => id !== stopping);
  const voters = members.filter(isVoting).map(({ id }) => id);
  const absent = current
    .map(({ id }) => id)
    .filter((id) => !view.some((member) => member.id === id && member.connected));
  // An orderer that responds is not lost, even if the others have no connection to it.
  const silent = absent.filter((id) => !responders.some((found) => found.id === id));
  const cutOff = absent.filter((id) => !silent.includes(id));
  const remedies = [
    ...(silent.length > 0 ? [`Start ${silent.join(', ')} first.`] : []),
    ...cutOff.map(
      (id) =>
        `Orderer ${id} runs, but the others have no connection to it. Check that they reach its transport port.`,
    ),
    ...members
      .filter((member) => member.connected && !isVoting(member))
      .map(({ id, notReady = [] }) => [`Orderer ${id} does not vote.`, ...notReady].join(' ')),
  ];
  const restart = config.consortium ? 'consortium propose restart' : 'network restart';
  const recovering = view.filter(({ role }) => role === 'recovering');
  if (current.length - recovering.length < faultModel.quorum)
    remedies.push(
      `Too many orderers have lost their votes, so the channel needs a chain restart: \`verbatim ${restart}\`.`,
    );
  else if (responders.length > 0 && current.length - silent.length < faultModel.quorum)
    remedies.push(
      `If the orderers ${silent.join(', ')} are lost for good, \`verbatim ${restart} ${config.consortium ? '<new cards>' : `--replace ${silent.join(' ')}`}\` continues without them, and gives up the blocks that only they have.`,
    );

  // Each config begins an epoch, in which an orderer reads its key from the folder again.
  const installations = await fetchInstallations(responders);
  const newcomers = next.filter(
    ({ identity }) => !current.some((each) => each.identity === identity),
  );
  const nextVoters = next.filter((member) => {
    const isNewKey = newcomers.includes(member);
    if (!voters.includes(member.id)) return isNewKey && isReachable(member);
    const installation = installations.find(({ id }) => id === member.id);
    if (installation === undefined) return !isNewKey || isReachable(member);
    if (holdsKey(installation, member)) return true;
    remedies.push(`Orderer ${member.id} lacks its key: ${describeMissingKey(installation)}.`);
    return false;
  });
  if (config.consortium && !newcomers.every(isReachable))
    remedies.push(
      'A new orderer counts if it applies the proposal itself, with `verbatim consortium join`.',
    );
  const health = await Promise.all(responders.map(({ url }) => fetchHealth(url)));
  const withoutQuorum = health.filter((state) => state?.checks['quorum']?.status !== 'pass');
  const seesQuorum = health.length - withoutQuorum.length >= witnessCount(responders, config);
  return {
    before: voters.length,
    after: nextVoters.length,
    remedies,
    problem: seesQuorum
      ? undefined
      : `No quorum of the orderers is voting: ${notReadyReasons(withoutQuorum[0])}.`,
  };
}

/** These codes describe the whole channel, and say nothing about the member that has them. */
const channelCodes = ['quorum', 'progress'];

/** Earlier versions report no codes, so each of their reasons counts. Version 0.1 reports no reasons and no role. */
function isVoting({
  connected,
  role,
  lacksCounter,
  notReady = [],
  notReadyCodes,
}: MemberJson): boolean {
  const reasons = notReadyCodes?.filter((code) => !channelCodes.includes(code)) ?? notReady;
  const hasRole = role !== 'recovering' && role !== 'changing';
  return connected && hasRole && !lacksCounter && reasons.length === 0;
}

/** True if the orderer reports that it has another chain than the others, or gives a reason without a code. */
const mayHaveOtherChain = ({ notReady = [], notReadyCodes }: MemberJson): boolean =>
  notReadyCodes?.includes('history') ?? notReady.length > 0;

type Numbers = Membership<{ readonly id: number }>;

/** b+1 matching reports include one from a correct orderer. If fewer orderers are reachable, all of them must agree. */
const witnessCount = (responders: readonly Responder[], { faultModel }: Numbers): number =>
  Math.max(1, Math.min(faultModel.b + 1, responders.length));

/**
 * The members, each as enough orderers report it that a correct one is among them. Only orderers that see a
 * quorum are asked, because one that is cut off from the others still reports itself as voting. If too few see
 * a quorum, the result has none either.
 */
function witnessedView(responders: readonly Responder[], config: Numbers): readonly MemberJson[] {
  const needed = witnessCount(responders, config);
  const countVoting = (view: readonly MemberJson[]): number => view.filter(isVoting).length;
  const views = listViews(responders, config).sort((a, b) => countVoting(b) - countVoting(a));
  const withQuorum = views.filter((view) => countVoting(view) >= config.faultModel.quorum);
  if (withQuorum.length < needed) return views[needed - 1] ?? [];
  const rank = (member: MemberJson): number => (isVoting(member) ? 2 : member.connected ? 1 : 0);
  return config.consenters.flatMap(({ id }) => {
    const reports = withQuorum.flatMap((view) => view.find((member) => member.id === id) ?? []);
    return reports.sort((a, b) => rank(b) - rank(a))[needed - 1] ?? [];
  });
}

/**
 * What each responder reports of each consenter. Only a member itself can see that it has another chain, so
 * its own report replaces those of the others in that case.
 */
function listViews(responders: readonly Responder[], { consenters }: Numbers): MemberJson[][] {
  const ownReports = responders.flatMap(({ id, cluster }) =>
    cluster.members.filter((member) => member.id === id && mayHaveOtherChain(member)),
  );
  return responders.map(({ cluster }) => {
    const reports = [...ownReports, ...cluster.members];
    return consenters.flatMap(({ id }) => reports.find((member) => member.id === id) ?? []);
  });
}

/** Ids of the members that vote. */
export const findVoters = (responders: readonly Responder[], config: Numbers): number[] =>
  witnessedView(responders, config)
    .filter(isVoting)
    .map(({ id }) => id);
