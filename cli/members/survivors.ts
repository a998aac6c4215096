/** Finds the orderers that are left for a restart. Any of them may have the newest block. */
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { ProblemError } from '../../api/client/request.ts';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import { type Administration, findConsenter } from '../channel/administration.ts';
import { fetchConfig, findAdministrator } from '../channel/config-change.ts';
import { requestFailure } from '../client/connection.ts';
import { findResponders, type Responder, urlsOf } from '../client/installations.ts';
import { fetchChain } from '../network/health.ts';
import { apiUrl, channelUrl, type Network, ordererHome } from '../network/home.ts';
import { supervise } from '../network/orderers.ts';
import { exitCodes, Failure } from '../terminal/failure.ts';
import type { Survivor } from './restart-block.ts';

/** Time for orderers that were started just now to respond. */
const startTimeoutMs = 20_000;

/** Starts those of a local network. Returns their URLs. */
async function startSurvivors(network: Network, lost: readonly number[]): Promise<string[]> {
  const left = network.orderers.filter((id) => !lost.includes(id));
  const missing = left.filter((id) => !existsSync(ordererHome(network.home, id)));
  if (missing.length > 0) {
    const all = [...lost, ...missing].join(' ');
    throw new Failure(
      'configuration',
      `The folder of orderer ${missing.join(', ')} is missing. If it is lost for good, continue with new orderers: \`verbatim network restart --replace ${all}\`.`,
    );
  }
  await supervise(network).startListening(left);
  return left.map((id) => apiUrl(network, id));
}

/** Waits until all members respond that are not lost. */
export async function findSurvivors(
  { local, adminKey, urls: knownUrls }: Administration,
  lost: readonly number[],
): Promise<readonly Survivor[]> {
  const noneLeft = new Failure('usage', 'At least one orderer must be left: it has the chain.');
  if (local?.orderers.every((id) => lost.includes(id))) throw noneLeft;
  const urls = local ? await startSurvivors(local, lost) : knownUrls;
  const deadline = performance.now() + startTimeoutMs;
  for (let previous = ''; ; await sleep(200)) {
    const isLate = performance.now() > deadline;
    const config = await fetchConfig(urls).catch((error) => {
      if (isLate || !isUnreachable(error)) throw error;
    });
    let problem = 'No orderer responds.';
    if (config !== undefined) {
      findAdministrator(config, adminKey);
      for (const id of lost) findConsenter(config, id);
      const left = config.consenters.filter(({ id }) => !lost.includes(id));
      if (left.length === 0) throw noneLeft;
      const survivors = await findResponders(urls, left);
      const silent = left.filter(({ id }) => !survivors.some((found) => found.id === id));
      if (silent.length === 0) return survivors;
      problem = silent.map((member) => describeSilent(member, survivors)).join(' ');
      const all = [...lost, ...silent.map(({ id }) => id)].sort((a, b) => a - b).join(' ');
      const remedy = `An orderer that is left may have the newest block: start it, or add its URL to VERBATIM_API. If it is lost for good: \`verbatim network restart --replace ${all}\`.`;
      if (isLate) throw new Failure('timeout', `${problem} ${remedy} Nothing was changed.`);
    }
    if (problem !== previous) console.error(`${problem} Waiting up to ${startTimeoutMs / 1000} s.`);
    previous = problem;
  }
}

/** An orderer that was started just now responds before it has opened its further channels. */
export async function waitForChannels(
  survivors: readonly Survivor[],
  names: readonly string[],
): Promise<void> {
  const deadline = performance.now() + startTimeoutMs;
  const isOpening = (url: string): Promise<boolean> =>
    fetchChain(url).then(
      () => false,
      (error) => error instanceof ProblemError && error.problem.status === 503,
    );
  for (const { url } of survivors)
    for (const name of names)
      while (performance.now() < deadline && (await isOpening(channelUrl(url, name))))
        await sleep(200);
}

const isUnreachable = (error: unknown): boolean =>
  (requestFailure(error) as Failure).exitCode === exitCodes.unreachable;

function describeSilent(member: ConsenterEntry, others: readonly Responder[]): string {
  const [url] = urlsOf(member, others);
  return `Orderer ${member.id} does not respond as a member${url ? ` at ${url}` : ''}.`;
}
