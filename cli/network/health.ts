/** Queries the status and readiness of orderers, and how far they have come in a start, as they report it themselves. */

import { hasTypesOf, type Typed } from '../../api/formats/json-schema.ts';
import type {
  ChainJson,
  ChannelJson,
  ClusterJson,
  HealthJson,
  ProblemJson,
} from '../../api/formats/json-types.ts';
import * as schemas from '../../api/formats/json-types.ts';
import { Failure } from '../../base/failure.ts';
import type { Reply } from '../../client/transport/fetch.ts';
import { defaultFetch, ResponseError, readBody, request } from '../../client/transport/request.ts';
import type { NextConfig } from '../../ledger/config/config.ts';
import { fromUtf8 } from '../../ledger/protobuf.ts';
import { clockAheadMsMax } from '../../ledger/types.ts';
import {
  type OrdererState,
  readyTimeoutMs,
  StartProgress,
  tasksIn,
} from '../supervisor/orderer-state.ts';
import { Progress } from '../terminal/progress.ts';
import { channelUrl } from './home.ts';

/** After this time, an orderer counts as unreachable. */
export const requestTimeoutMs = 2_000;
const responseBytesMax = 1 << 20;

/** An answer with wrong types is an error, so that a faulty orderer cannot crash the command that replaces it. */
export async function fetchJson<T>(
  url: string,
  schema: Typed<T> = {},
  timeoutMs = requestTimeoutMs,
): Promise<T> {
  const body = await readJson<T>(await request(url, { signal: AbortSignal.timeout(timeoutMs) }));
  if (hasTypesOf(schema, body)) return body;
  throw new ResponseError(`the response of ${new URL(url).origin} is malformed`);
}

/** Control characters in its texts are replaced, because commands print them. */
async function readJson<T>(response: Reply): Promise<T> {
  const body = await readBody(response, responseBytesMax);
  return JSON.parse(fromUtf8(body), (name, value) =>
    typeof value === 'string' && name !== 'publicKey' ? value.replace(/\p{Cc}/gu, '?') : value,
  );
}

export async function fetchCluster(
  url: string,
  { timeoutMs = requestTimeoutMs } = {},
): Promise<ClusterJson> {
  const { members = [], ...others } = await fetchJson(
    `${url}/v1/cluster`,
    schemas.cluster,
    timeoutMs,
  );
  return { ...others, members };
}

export const fetchChain = (url: string): Promise<ChainJson> =>
  fetchJson(`${url}/v1/chain`, schemas.chain);

/** Undefined if the orderer does not respond. */
export const fetchHealth = (url: string): Promise<HealthJson | undefined> =>
  requestHealth(url).catch(() => undefined);

/** The body of `/readyz`, whatever its status. */
export async function fetchReadiness<T>(
  url: string,
  headers: Record<string, string> = {},
): Promise<T> {
  const signal = AbortSignal.timeout(requestTimeoutMs);
  return readJson(await defaultFetch(`${url}/readyz`, { headers, signal }));
}

/** Rejects with the cause if the orderer does not respond. */
export async function requestHealth(url: string): Promise<HealthJson> {
  const body = await fetchReadiness<HealthJson | ProblemJson>(url);
  if ('checks' in body && hasTypesOf(schemas.health, body)) return body as HealthJson;
  // An orderer with too many connections responds with a problem document.
  throw new Error(`status ${body.status} without the checks`);
}

/** Number of blocks that the orderer has; undefined if it does not respond. */
export async function fetchHeight(url: string): Promise<number | undefined> {
  const chain = await fetchChain(url).catch(() => undefined);
  return chain?.height === undefined ? undefined : Number(chain.height);
}

/** Lists the failed checks, and the hints of checks that pass but may soon fail. */
export function notReadyReasons(health: HealthJson | undefined): string {
  if (health === undefined) return 'no response';
  return Object.entries(health.checks)
    .filter(([, { status, hint }]) => status === 'fail' || hint)
    .map(([name, { observed, hint }]) => `${name}: ${hint || observed}`)
    .join(', ');
}

/**
 * Throws a Failure if the clock of the orderer at `url`, or else of this machine, differs too much from those of more
 * of the `others` than may lie. An orderer with such a clock could not vote.
 */
export async function requireSameClock(
  others: readonly string[],
  { faultModel }: NextConfig,
  url?: string,
): Promise<void> {
  const [own, offsets] = await Promise.all([
    url === undefined ? { minMs: 0, maxMs: 0 } : fetchClockOffset(url),
    Promise.all(others.map(fetchClockOffset)),
  ]);
  const leadsMs = {
    ahead: offsets.map(({ maxMs }) => own.minMs - maxMs),
    behind: offsets.map(({ minMs }) => minMs - own.maxMs),
  };
  for (const [direction, leads] of Object.entries(leadsMs)) {
    const leadMs = leads.filter((each) => each > clockAheadMsMax).sort((a, b) => b - a)[
      faultModel.b
    ];
    if (leadMs === undefined) continue;
    throw new Failure(
      'configuration',
      `The clock of ${url ? `the orderer at ${url}` : 'this machine'} is about ${Math.round(leadMs / 1000)} s ${direction}, compared with the other orderers, and may differ by ${clockAheadMsMax / 1000} s. Set it, such as with NTP, and run the same command again.`,
    );
  }
}

/** The bounds of how far its clock is ahead of this machine's, by the whole seconds of the header `Date`. NaN if it has none. */
async function fetchClockOffset(url: string) {
  const beginMs = Date.now();
  const signal = AbortSignal.timeout(requestTimeoutMs);
  const response = await defaultFetch(`${url}/livez`, { signal }).catch(() => undefined);
  const timeMs = Date.parse(response?.headers.get('date') ?? '');
  await response?.body?.cancel();
  // A server may renew that header only once in a second.
  return { minMs: timeMs - Date.now(), maxMs: timeMs + 2_000 - beginMs };
}

type Opening = Required<Pick<OrdererState, 'isOpening' | 'tasks'>>;

/** Limits the requests of one poll. Further channels show progress only once they are open. */
const askedChannelsMax = 16;

/** `name`: of the channel that has this health; undefined for the first one. */
export function openingOf(health: HealthJson | undefined, name?: string): Opening {
  const check = health?.checks['channel'];
  return { isOpening: check?.observed === 'inactive', tasks: check ? tasksIn([check], name) : [] };
}

/** For these channels of the orderer at `url` together. */
export async function fetchOpening(
  url: string,
  channels: readonly ChannelJson[],
): Promise<Opening> {
  const closed = channels.filter(({ status }) => status === 'inactive');
  if (closed.length === 0) return { isOpening: false, tasks: [] };
  const tasks = await Promise.all(
    closed
      .slice(0, askedChannelsMax)
      .map(async ({ name }) => openingOf(await fetchHealth(channelUrl(url, name)), name).tasks),
  );
  const [task, total] = ['opening its channels', channels.length];
  return {
    isOpening: true,
    tasks: [...tasks.flat(), { task, done: total - closed.length, total }],
  };
}

/**
 * Returns a function for each round of a wait, which takes base URLs of a channel. It resolves to true if an orderer is
 * opening the channel there, unless no start has made progress for a minute. It shows the progress.
 */
export function watchStarts(): (urls: readonly string[]) => Promise<boolean> {
  const starts = new StartProgress();
  const progress = new Progress(readyTimeoutMs(1));
  const opening = new Set<string>();
  return async (urls) => {
    const { steps } = starts;
    const observe = async (url: string): Promise<void> => {
      const health = await fetchHealth(url);
      // A busy orderer may miss one request.
      if (health === undefined) return;
      const { isOpening, tasks } = openingOf(health);
      starts.observe(`The orderer at ${url}`, tasks);
      if (isOpening) opening.add(url);
      else opening.delete(url);
    };
    await Promise.all(urls.map(observe));
    if (starts.steps > steps) progress.advance();
    return urls.some((url) => opening.has(url)) && !progress.hasTimedOut;
  };
}
