/** Counts the voting orderers of a REST channel for `quorum-check.ts`, from what they report about each other. */
import type { MemberJson } from '../../api/formats/json-types.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import { describeMissingKey, fetchInstallations, holdsKey } from '../client/installations.ts';
import { findResponders, type Responder, urlsOf } from '../client/responders.ts';
import { fetchHealth, notReadyReasons } from '../network/health.ts';
import { watchStarts } from '../network/starting-orderers.ts';
import type { VoterCount, Voters } from './quorum-check.ts';

export type PlannedChange = {
  readonly config: ChannelConfig;
  readonly next: readonly ConsenterEntry[];
  /** An orderer that will be stopped before the change. */
  readonly stopping: number | undefined;
  /** True if a new member runs on another machine, so that the others may be unable to connect to it. */
  readonly isRemote: boolean;
};

export function restVoters(urls: readonly string[], change: PlannedChange): Voters {
  const { consenters } = change.config;
  const isStarting = watchStarts();
  let responders: readonly Responder[] = [];
  return {
    timeoutMs: 5_000,
    async count() {
      responders = await findResponders(urls, change.config);
      return countVoters(responders, change);
    },
    isStarting: () =>
      isStarting(consenters.flatMap((member) => urlsOf(member, responders, change.config))),
  };
}

async function countVoters(
  responders: readonly Responder[],
  { config, next, stopping, isRemote }: PlannedChange,
): Promise<VoterCount> {
  const { consenters: current, faultModel } = config;
  const view = witnessedView(responders, config);
  const members = view.filter(({ id }) => id !== stopping);
  const voters = members.filter(isVoting).map(({ id }) => id);
  const absent = current
    .map(({ id }) => id)
    .filter((id) => !view.some((member) => member.id === id && member.connected));
  const remedies = [
    ...(absent.length > 0 ? [`Start ${absent.join(', ')} first.`] : []),
    ...members
      .filter((member) => member.connected && !isVoting(member))
      .map(({ id, notReady = [] }) => [`Orderer ${id} does not vote.`, ...notReady].join(' ')),
  ];
  // An orderer that responds is not lost, even if the others have no connection to it.
  const silent = absent.filter((id) => !responders.some((found) => found.id === id));
  if (responders.length > 0 && current.length - silent.length < faultModel.quorum)
    remedies.push(
      `If the orderers ${silent.join(', ')} are lost for good, \`verbatim network restart --replace ${silent.join(' ')}\` continues without them, and gives up the blocks that only they have.`,
    );
  // Each config begins an epoch, in which an orderer reads its key from the folder again.
  const installations = await fetchInstallations(responders);
  const nextVoters = next.filter((member) => {
    const previous = current.find(({ id }) => id === member.id);
    const isNewKey = previous?.identity !== member.identity;
    if (!voters.includes(member.id)) return isNewKey && !isRemote;
    const installation = installations.find(({ id }) => id === member.id);
    if (installation === undefined) return !isNewKey || !isRemote;
    if (holdsKey(installation, member)) return true;
    remedies.push(`Orderer ${member.id} lacks its key: ${describeMissingKey(installation)}.`);
    return false;
  });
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

type Membership = Pick<ChannelConfig, 'faultModel'> & {
  readonly consenters: readonly Pick<ConsenterEntry, 'id'>[];
};

/** b+1 matching reports include one from a correct orderer. If fewer orderers are reachable, all of them must agree. */
const witnessCount = (responders: readonly Responder[], { faultModel }: Membership): number =>
  Math.max(1, Math.min(faultModel.b + 1, responders.length));

/**
 * The members, each as enough orderers report it that a correct one is among them. Only orderers that see a
 * quorum are asked, because one that is cut off from the others still reports itself as voting. If too few see
 * a quorum, the result has none either.
 */
function witnessedView(
  responders: readonly Responder[],
  config: Membership,
): readonly MemberJson[] {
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
function listViews(responders: readonly Responder[], { consenters }: Membership): MemberJson[][] {
  const ownReports = responders.flatMap(({ id, cluster }) =>
    cluster.members.filter((member) => member.id === id && mayHaveOtherChain(member)),
  );
  return responders.map(({ cluster }) => {
    const reports = [...ownReports, ...cluster.members];
    return consenters.flatMap(({ id }) => reports.find((member) => member.id === id) ?? []);
  });
}

/** Ids of the members that vote. */
export const findVoters = (responders: readonly Responder[], config: Membership): number[] =>
  witnessedView(responders, config)
    .filter(isVoting)
    .map(({ id }) => id);
