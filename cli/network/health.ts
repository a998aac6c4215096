/** Queries the status and readiness of orderers, as they report it themselves. */

import type {
  ChainJson,
  ClusterJson,
  HealthJson,
  MemberJson,
  ProblemJson,
} from '../../api/json-types.ts';
import { defaultFetch, readBody, request } from '../../client/request.ts';
import { fromUtf8 } from '../../ledger/protobuf.ts';
import { isUnusableCounter, type Providers } from '../supervisor/orderer-state.ts';
import { inChannelOf } from './home.ts';

/** After this time, an orderer counts as unreachable. */
const requestTimeoutMs = 2_000;
const responseBytesMax = 1 << 20;

/** Readiness shown for a failed check of `/readyz`. The first failed one of this list counts. */
const readinessByCheck = {
  consenter: 'following',
  counter: 'no counter',
  recovering: 'recovering',
  lag: 'catching up',
  quorum: 'no quorum',
  agreement: 'changing view',
  disk: 'slow disk',
  progress: 'stalled',
} as const;

/** What an orderer reports about its disk and its files. Earlier versions report none of it. */
type LocalState = Pick<ClusterJson, 'disk' | 'certificateExpires' | 'clientsDigest' | 'warnings'>;

type ReachableOrderer = Pick<
  ClusterJson,
  | 'role'
  | 'view'
  | 'transactionsPerSecond'
  | 'fastPath'
  | 'strictBlocks'
  | 'hardened'
  | 'proofs'
  | 'faultModel'
  | 'counter'
> &
  LocalState & {
    /** The failed checks, if it is not ready. */
    readonly why?: string;
    readonly id: number;
    /** Of its program, and of the protocol between orderers. */
    readonly version: string;
    readonly protocol: number;
    readonly height: string;
    readonly providers?: Providers;
    readonly readiness:
      | 'ready'
      | 'not ready'
      | (typeof readinessByCheck)[keyof typeof readinessByCheck];
  };

/**
 * `lag`: number of blocks behind the highest orderer that responds. `not asked`: it is connected to
 * the others, which do not know its URL, as with Fabric.
 */
export type OrdererStatus =
  | (ReachableOrderer & { readonly lag: string })
  | { readonly id: number; readonly readiness: 'unreachable' | 'not asked' };

/**
 * Queries the orderers at these URLs and all members they list. Throws if none of them responds.
 */
export async function fetchOrdererStates(
  urls: readonly string[],
  { withReasons = false } = {},
): Promise<OrdererStatus[]> {
  const { members } = await Promise.any(urls.map(fetchCluster));
  const endpoints = new Set([
    ...urls,
    ...members.flatMap(({ endpoint }) => (endpoint ? inChannelOf(urls[0]!, endpoint) : [])),
  ]);
  const reachable = (
    await Promise.all([...endpoints].map((url) => fetchOrdererStatus(url, withReasons)))
  ).filter((state) => !!state);
  const highest = Math.max(...reachable.map(({ height }) => Number(height)));
  return members.map(({ id, endpoint, connected }) => {
    const orderer = reachable.find((state) => state.id === id);
    if (orderer === undefined)
      return { id, readiness: !endpoint && connected ? 'not asked' : 'unreachable' };
    return { ...orderer, lag: String(highest - Number(orderer.height)) };
  });
}

export const fetchJson = async <T>(url: string): Promise<T> =>
  readJson(await request(url, { signal: AbortSignal.timeout(requestTimeoutMs) }));

/** Control characters in its texts are replaced, because commands print them. */
async function readJson<T>(response: Response): Promise<T> {
  const body = await readBody(response, responseBytesMax);
  return JSON.parse(fromUtf8(body), (_, value) =>
    typeof value === 'string' ? value.replace(/[^\P{Cc}\r\n]/gu, '?') : value,
  );
}

export const fetchCluster = (url: string): Promise<ClusterJson> => fetchJson(`${url}/v1/cluster`);
export const fetchChain = (url: string): Promise<ChainJson> => fetchJson(`${url}/v1/chain`);

async function fetchOrdererStatus(
  url: string,
  withReasons: boolean,
): Promise<ReachableOrderer | undefined> {
  const [cluster, health] = await Promise.all([
    fetchCluster(url).catch(() => undefined),
    fetchHealth(url),
  ]);
  if (cluster === undefined || health === undefined) return undefined;
  const { self: id, members, role, view, transactionsPerSecond } = cluster;
  const own: Partial<MemberJson> = members.find((member) => member.id === id) ?? {};
  // Version 0.1 does not list versions, and uses protocol 1.
  const { height = '0', version = await fetchVersion(url), protocol = 1 } = own;
  const readiness = readinessOf(health);
  const { fastPath, strictBlocks, hardened, proofs, faultModel, counter } = cluster;
  const { disk, certificateExpires, clientsDigest, warnings } = cluster;
  const peers = members.filter((member) => member.connected && member.id !== id);
  const providers = Object.fromEntries(peers.map((peer) => [peer.id, peer.provider]));
  const why = withReasons && readiness !== 'ready' ? notReadyReasons(health) : '';
  return {
    ...{ id, role, view, height, transactionsPerSecond, version, protocol, readiness, providers },
    ...(why && { why }),
    ...(fastPath !== undefined && { fastPath }),
    ...(strictBlocks !== undefined && { strictBlocks }),
    ...(hardened !== undefined && { hardened }),
    ...(proofs !== undefined && { proofs }),
    ...(faultModel && { faultModel }),
    ...(counter && { counter }),
    ...(disk && { disk }),
    ...(certificateExpires && { certificateExpires }),
    ...(clientsDigest && { clientsDigest }),
    ...(warnings && { warnings }),
  };
}

/** Empty if the response does not contain it. */
async function fetchVersion(url: string): Promise<string> {
  const root = await fetchJson<{ readonly version?: unknown }>(`${url}/`).catch(() => undefined);
  return typeof root?.version === 'string' ? root.version : '';
}

function readinessOf({ status, checks }: HealthJson): ReachableOrderer['readiness'] {
  if (status === 'pass') return 'ready';
  const failed = Object.entries(readinessByCheck).find(([name]) => checks[name]?.status === 'fail');
  return failed?.[1] ?? 'not ready';
}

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
  if ('checks' in body) return body as HealthJson;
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
