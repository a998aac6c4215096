/** The state of each orderer as it reports it itself, beside the config that the light client has found. */
import type { ClusterJson, HealthJson, MemberJson } from '../../api/formats/json-types.ts';
import { witnessedNumber, witnessesAmong } from '../../client/light/witnesses.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { trustedBytes } from '../client/anchors.ts';
import { type ChainSurvey, surveyGiven, widenSurvey } from '../client/chain-survey.ts';
import { findExpiredCertificate } from '../client/expired-certificates.ts';
import { findResponders, type Responder, urlsOf } from '../client/responders.ts';
import { findLocalRoot, hasOtherChain, refuseOtherChain } from '../client/trusted-root.ts';
import { fetchCluster, fetchHealth, fetchJson, notReadyReasons } from '../network/health.ts';
import { inChannelOf } from '../network/home.ts';
import type { Providers } from '../supervisor/orderer-state.ts';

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

/** The members of an orderer's report that are shown as they are. Earlier versions lack some. */
const passedOn = [
  'fastPath',
  'strictBlocks',
  'hardened',
  'proofs',
  'faultModel',
  'counter',
  'disk',
  'certificateExpires',
  'clientsDigest',
  'warnings',
] as const;

export type ReachableOrderer = Pick<
  ClusterJson,
  'role' | 'view' | 'transactionsPerSecond' | (typeof passedOn)[number]
> & {
  /** The failed checks, if it is not ready. */
  readonly why?: string;
  readonly failedChecks?: readonly string[];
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
 * `lag`: number of blocks behind the height that b+1 orderers report. `not asked`: it is connected to
 * the others, of which too few name its URL, as with Fabric. `other network`: an orderer with another block 0 has its address.
 */
export type OrdererStatus =
  | (ReachableOrderer & { readonly lag: string })
  | {
      readonly id: number;
      readonly readiness: 'unreachable' | 'not asked' | 'other network';
      /** Set if an expired certificate is the cause. */
      readonly why?: string;
    };

export const isReachable = (state: OrdererStatus) => 'role' in state;

export type NetworkStatus = {
  readonly states: readonly OrdererStatus[];
  /** Of the orderers that respond, by their numbers. */
  readonly answers: ReadonlyMap<number, { readonly url: string; readonly health: HealthJson }>;
  /** Undefined if no orderer shows a valid one. */
  readonly config?: ChannelConfig | undefined;
  readonly survey?: ChainSurvey | undefined;
  /** Why the members and the settings may be others. */
  readonly doubt?: string | undefined;
  /** How many orderers must agree: enough to include a correct one, or all that could be asked. */
  readonly witnessCount: number;
};

/** Queries the orderers at these URLs, and the other members. Throws if none of them responds, or only another network. */
export async function fetchNetworkStatus(urls: readonly string[]): Promise<NetworkStatus> {
  const local = findLocalRoot(urls);
  await Promise.all([
    Promise.any(urls.map((url) => fetchCluster(url))),
    local && refuseOtherChain(urls, local),
  ]);
  // The status is needed most when something is broken, so it does without a config if it must.
  const found = await surveyGiven(urls, local && trustedBytes(local)).then(
    widenSurvey,
    ({ message }: Error) => ({
      config: undefined,
      doubt: message,
    }),
  );
  const { config, doubt } = found;
  const askUnverified = (url: string) =>
    fetchCluster(url).then(
      (cluster) => ({ id: cluster.self, url, cluster }),
      () => [],
    );
  // An orderer whose version is too old for a hardened channel is shown, too.
  const candidates = config
    ? await findResponders(urls, config, false)
    : (await Promise.all(urls.map(askUnverified))).flat();
  const isForeign = await Promise.all(
    candidates.map(({ url }) => {
      if (found.config === undefined) return local !== undefined && hasOtherChain(url, local);
      return (
        !found.answers.some(({ source }) => source.url === url) && hasOtherChain(url, found.root)
      );
    }),
  );
  const responders = candidates.filter((_, row) => !isForeign[row]);
  const answers = new Map<number, { readonly url: string; readonly health: HealthJson }>();
  const fetchStatus = async (responder: Responder) => {
    const health = await fetchHealth(responder.url);
    if (health === undefined) return [];
    answers.set(responder.id, { url: responder.url, health });
    return toStatus(responder, health);
  };
  const reachable = (await Promise.all(responders.map(fetchStatus))).flat();
  // A config that is in doubt may be an old one, in which all orderers were trusted.
  const witnessCount = Math.min(
    Math.max(1 + (config?.faultModel.b ?? 0), doubt ? witnessesAmong(new Set(urls).size) : 0),
    Math.max(urls.length, reachable.length),
  );
  const height = witnessedNumber(
    reachable.map((state) => Number(state.height)),
    witnessCount - 1,
  );
  const toState = async ({ id }: { readonly id: number }, row: number): Promise<OrdererStatus> => {
    const orderer = reachable.find((state) => state.id === id);
    if (orderer) return { ...orderer, lag: String(Math.max(0, height - Number(orderer.height))) };
    if (responders.some((each) => each.id === id)) return { id, readiness: 'unreachable' };
    if (candidates.some((each) => each.id === id)) return { id, readiness: 'other network' };
    const asked = config ? urlsOf(config.consenters[row]!, responders, config) : [];
    const elsewhere = responders.filter(({ cluster }) => {
      const { connected, endpoint } = cluster.members.find((member) => member.id === id) ?? {};
      return connected && !(endpoint && asked.includes(inChannelOf(urls[0]!, endpoint)));
    });
    if (elsewhere.length >= witnessCount) return { id, readiness: 'not asked' };
    const why = asked[0] && (await findExpiredCertificate(asked[0]));
    return { id, readiness: 'unreachable', ...(why && { why }) };
  };
  const states = await Promise.all((config?.consenters ?? responders).map(toState));
  return { states, answers, config, doubt, witnessCount, survey: found.config && found };
}

async function toStatus(
  { id, url, cluster }: Responder,
  health: HealthJson,
): Promise<ReachableOrderer> {
  const { members, role, view, transactionsPerSecond } = cluster;
  const own: Partial<MemberJson> = members.find((member) => member.id === id) ?? {};
  // Version 0.1 does not list versions, and uses protocol 1.
  const { height = '0', version: reported = await fetchVersion(url), protocol = 1 } = own;
  // Version 0.4 calls itself 0.3.0. It has protocol 10, and version 0.3 has protocol 8.
  const version = reported === '0.3.0' && protocol === 10 ? '0.4.0' : reported;
  const readiness = readinessOf(health);
  const peers = members.filter((member) => member.connected && member.id !== id);
  const providers = Object.fromEntries(peers.map((peer) => [peer.id, peer.provider]));
  const why = readiness === 'ready' ? '' : notReadyReasons(health);
  const failedChecks = Object.keys(health.checks).filter(
    (name) => health.checks[name]!.status === 'fail',
  );
  return {
    ...{ id, role, view, height, transactionsPerSecond, version, protocol, readiness, providers },
    ...(why && { why, failedChecks }),
    ...Object.fromEntries(
      passedOn.flatMap((name) => (name in cluster ? [[name, cluster[name]]] : [])),
    ),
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
