/** Finds the orderers that are left for a restart, and waits until they vote again. Any of them may have the newest block. */
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { exitCodes, Failure, throwFailures } from '../../base/failure.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import type { Member } from '../../orderer/restart/operator/survey-types.ts';
import { refusalsMax } from '../../orderer/restart/restart-plan.ts';
import { type Administration, findConsenter, type Survey } from '../channel/administration.ts';
import { findAdministrator } from '../channel/config-change.ts';
import { requestFailure } from '../client/connection.ts';
import { describeMissingKey, holdsKey } from '../client/installations.ts';
import { findResponders, urlsOf } from '../client/responders.ts';
import { listChannels } from '../network/channels.ts';
import { fetchOpening, watchStarts } from '../network/health.ts';
import { apiUrl, type Network, ordererHome } from '../network/home.ts';
import { supervise } from '../network/orderers.ts';
import { type OrdererState, waitForState } from '../supervisor/orderer-state.ts';
import { Progress } from '../terminal/progress.ts';
import { type Exclusions, openChannelRestart, type Survivor } from './rest-block.ts';

/** Time for orderers that were started just now to respond. */
const startTimeoutMs = 20_000;

/** Starts the orderers `ids` of a local network, except the lost ones. Returns their URLs. */
async function startSurvivors(
  network: Network,
  ids: readonly number[],
  lost: readonly number[],
): Promise<string[]> {
  const left = ids.filter((id) => !lost.includes(id));
  const missing = left.filter((id) => !existsSync(ordererHome(network.home, id)));
  if (missing.length > 0) {
    const all = [...lost, ...missing].join(' ');
    throw new Failure(
      'configuration',
      `The folder of orderer ${missing.join(', ')} is missing, and may have the newest blocks. If it is lost for good, \`verbatim network restart --replace ${all}\` continues without them.`,
    );
  }
  await supervise(network).startListening(left);
  return left.map((id) => apiUrl(network, id));
}

/** Waits until all members that are not lost have proved their numbers. Returns the first channel. */
export async function findSurvivors(administration: Administration, exclusions: Exclusions) {
  const [{ local, adminKey, urls: knownUrls }, { lost }] = [administration, exclusions];
  const noneLeft = new Failure('usage', 'At least one orderer must be left: it has the chain.');
  if (local?.orderers.every((id) => lost.includes(id))) throw noneLeft;
  const urls = local ? await startSurvivors(local, local.orderers, lost) : [...knownUrls];
  const isStarting = watchStarts();
  const launched = new Set(local?.orderers);
  let reported: string[] = [];
  const progress = new Progress(startTimeoutMs);
  for (let previous = ''; ; await sleep(200)) {
    const isLate = progress.hasTimedOut;
    const access = { ...administration, urls: [...new Set([...urls, ...reported])] };
    const restart = await openChannelRestart(access, undefined, exclusions).catch((error) => {
      if (isLate || !isUnreachable(error)) throw error;
    });
    let problem = 'No orderer responds.';
    if (restart !== undefined) {
      const { config, members, holders, problems } = await restart.surveyor.survey();
      const left = config.consenters.filter(({ id }) => !lost.includes(id));
      if (left.length === 0) throw noneLeft;
      // After a restore, the config may list an orderer that was removed since.
      const returning = left.map(({ id }) => id).filter((id) => !launched.has(id));
      if (local && returning.length > 0 && members.length > 0) {
        urls.push(...(await startSurvivors(local, returning, lost)));
        for (const id of returning) launched.add(id);
        progress.advance();
        continue;
      }
      const survivors = members.map(({ id, address }) => ({ id, url: address }));
      const silent = left.filter(({ id }) => !members.some((found) => found.id === id));
      // Before that, the newest config may be missing.
      if (silent.length === 0 || members.length > config.faultModel.b) {
        // After an interrupted conversion, a further channel may still be the owner's.
        if (config.consortium === undefined || lost.length > 0) findAdministrator(config, adminKey);
        for (const id of lost) findConsenter(config, id);
      }
      const sources = holders.map(({ contact }) => contact.line.address);
      if (silent.length === 0) return { restart, config, survivors, sources };
      const responders = await findResponders(urls, config);
      const isFirst = reported.length === 0;
      reported = [
        ...new Set([
          ...reported,
          ...silent.flatMap((member) => urlsOf(member, responders, config)),
        ]),
      ];
      if (isFirst && reported.length > 0) continue;
      if (await isStarting(access.urls)) {
        progress.advance();
        continue;
      }
      problem = silent
        .map((member) => {
          const [url] = urlsOf(member, responders, config);
          return `Orderer ${member.id} does not respond with its key${url ? ` at ${url}` : ''}.`;
        })
        .join(' ');
      const remedy = describeRemedy(local, lost, silent, survivors);
      const details = problems.map((line) => `\n  ${line}`).join('');
      if (isLate)
        throw new Failure('timeout', `${problem} ${remedy} Nothing was changed.${details}`);
    }
    if (problem !== previous) console.error(`${problem} Waiting up to ${startTimeoutMs / 1000} s.`);
    previous = problem;
  }
}

/** `--replace` gives up the blocks that only the `silent` orderers have, so it is named only as the last resort. */
function describeRemedy(
  local: Network | undefined,
  lost: readonly number[],
  silent: readonly ConsenterEntry[],
  survivors: readonly Survivor[],
): string {
  const risk = 'An orderer that is left may have the newest block';
  const all = [...lost, ...silent.map(({ id }) => id)].sort((a, b) => a - b).join(' ');
  const lastResort = `\`verbatim network restart --replace ${all}\` gives up the blocks that only it has.`;
  if (local !== undefined)
    return `${risk}: \`verbatim network status\` and its log show what it lacks. If its key was changed after a backup that was restored, restore it from a backup that has the earlier key. Only if its key is lost, ${lastResort}`;
  const start = `${risk}: start it, or add its URL to VERBATIM_API.`;
  return survivors.length === 0 ? start : `${start} If it is lost for good, ${lastResort}`;
}

/** An orderer that was started just now responds before it has opened its further channels. */
export async function waitForChannels(
  survivors: readonly Survivor[],
  names: readonly string[],
): Promise<void> {
  if (names.length === 0) return;
  for (const { id, url } of survivors) {
    const fetchState = async (): Promise<OrdererState> => {
      const channels = await listChannels(url).catch(() => undefined);
      if (channels === undefined) return { state: 'unreachable', why: 'no response' };
      const needed = channels.filter(({ name }) => names.includes(name));
      const why = 'its channels are being opened';
      return { state: 'not ready', why, ...(await fetchOpening(url, needed)) };
    };
    await waitForState(id, fetchState, {
      name: 'running all channels',
      isReached: ({ isOpening }) => isOpening === false,
      // A liar may never say so. The survey of each channel names an orderer that does not answer for it.
    }).catch(() => {});
  }
}

const isUnreachable = (error: unknown): boolean =>
  (requestFailure(error) as Failure).exitCode === exitCodes.unreachable;

/** Returns why some of these orderers do not vote after the restart block. Throws a Failure if they are more than may lie. */
export async function waitUntilVoting(
  config: ChannelConfig,
  members: readonly Member[],
  fetchState: (member: Member) => Promise<OrdererState>,
): Promise<string[]> {
  const waits = members.map((member) => waitForState(member.id, () => fetchState(member)));
  const failures: Error[] = (await Promise.allSettled(waits)).flatMap((each) =>
    each.status === 'rejected' ? each.reason : [],
  );
  if (failures.length > refusalsMax(config, members.length))
    throwFailures([
      ...failures,
      new Error('The restart block is stored, but too few orderers vote.'),
    ]);
  return failures.map(({ message }) => message);
}

/** Starts the members, and waits until they are ready. Stops those that a restore has taken out of the config. */
export async function runMembers(
  survey: Survey,
  local: Network,
  lost: readonly number[],
): Promise<void> {
  const ids = survey.config.consenters.map(({ id }) => id);
  const supervisor = supervise(local);
  await supervisor.startListening(ids);
  await supervisor.stop(local.orderers.filter((id) => !ids.includes(id)));
  // A new orderer knows that it is a member only when it has copied the restart block, so it is at no dead end before.
  const fetchState = async (id: number) => ({
    ...(await supervisor.state(id)),
    ...(lost.includes(id) && { deadEnd: undefined }),
  });
  for (const id of ids) await waitForState(id, () => fetchState(id));
}

/** An orderer reads its key again when the restart block begins an epoch. Up to b reports of a wrong key may be lies. */
export function requireKeys({ config, installations }: Survey, lost: readonly number[]): void {
  const left = config.consenters.filter(({ id }) => !lost.includes(id));
  const problems = left.flatMap((member) => {
    const own = installations.filter(({ id }) => id === member.id);
    if (own[0] === undefined || own.some((each) => holdsKey(each, member))) return [];
    return `Orderer ${member.id} lacks its key: ${describeMissingKey(own[0])}.`;
  });
  if (problems.length > refusalsMax(config, left.length))
    throw new Failure('failed', `${problems.join(' ')} Nothing was changed.`);
  for (const problem of problems) console.error(problem);
}
