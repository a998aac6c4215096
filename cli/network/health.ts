/** Queries the status and readiness of orderers, as they report it themselves. */

import { hasTypesOf, type Typed } from '../../api/formats/json-schema.ts';
import type {
  ChainJson,
  ClusterJson,
  HealthJson,
  ProblemJson,
} from '../../api/formats/json-types.ts';
import * as schemas from '../../api/formats/json-types.ts';
import { isUnusableCounter } from '../../api/formats/json-types.ts';
import { defaultFetch, ResponseError, readBody, request } from '../../client/request.ts';
import { fromUtf8 } from '../../ledger/protobuf.ts';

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
async function readJson<T>(response: Response): Promise<T> {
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

/** True if the orderer with this health needs a counter, and reaches one that the config does not let it use. */
export async function reachesUnusableCounter(
  url: string,
  { checks }: HealthJson,
): Promise<boolean> {
  if (checks['counter']?.status !== 'fail') return false;
  return isUnusableCounter((await fetchCluster(url).catch(() => undefined))?.counter);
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
