/** The state of each orderer as it reports it itself, beside the config that the light client has found. */
import type { ClusterJson, HealthJson, MemberJson } from '../../api/formats/json-types.ts';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { witnessedNumber, witnessesAmong } from '../../client/light/witnesses.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { expiryRemedy } from '../../orderer/host/certificate-expiry.ts';
import { type ChainSurvey, surveyGiven, widenSurvey } from '../client/chain-survey.ts';
import { findExpiredCertificate } from '../client/expired-certificates.ts';
import { findResponders, type Responder, urlsOf } from '../client/responders.ts';
import { fetchCluster, fetchHealth, fetchJson, notReadyReasons } from '../network/health.ts';
import { apiUrl, findNetwork, inChannelOf, networkHome } from '../network/home.ts';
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
 * the others, of which too few name its URL, as with Fabric.
 */
export type OrdererStatus =
  | (ReachableOrderer & { readonly lag: string })
  | {
      readonly id: number;
      readonly readiness: 'unreachable' | 'not asked';
      /** Set if an expired certificate is the cause. */
      readonly why?: string;
    };

export type NetworkStatus = {
  readonly states: readonly OrdererStatus[];
  /** Undefined if no orderer shows a valid one. */
  readonly config?: ChannelConfig | undefined;
  readonly survey?: ChainSurvey | undefined;
  /** Why the members and the settings may be others. */
  readonly doubt?: string | undefined;
  /** How many orderers must agree: enough to include a correct one, or all that could be asked. */
  readonly witnessCount: number;
};

/** Queries the orderers at these URLs, and the other members. Throws if none of them responds. */
export async function fetchNetworkStatus(
  urls: readonly string[],
  { withReasons = false } = {},
): Promise<NetworkStatus> {
  await Promise.any(urls.map((url) => fetchCluster(url))).catch(async (error) => {
    throw (await explainExpiries(urls)) ?? error;
  });
  // The status is needed most when something is broken, so it does without a config if it must.
  const found = await surveyGiven(urls).then(widenSurvey, ({ message }: Error) => ({
    config: undefined,
    doubt: message,
  }));
  const { config, doubt } = found;
  const askUnverified = (url: string) =>
    fetchCluster(url).then(
      (cluster) => ({ id: cluster.self, url, cluster }),
      () => [],
    );
  // An orderer whose version is too old for a hardened channel is shown, too.
  const responders = config
    ? await findResponders(urls, config, false)
    : (await Promise.all(urls.map(askUnverified))).flat();
  const reports = await Promise.all(
    responders.map((each) => fetchOrdererStatus(each, withReasons)),
  );
  const reachable = reports.filter((state) => !!state);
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
    const asked = config ? urlsOf(config.consenters[row]!, responders, config) : [];
    const elsewhere = responders.filter(({ cluster }) => {
      const { connected, endpoint } = cluster.members.find((member) => member.id === id) ?? {};
      return connected && !(endpoint && asked.includes(inChannelOf(urls[0]!, endpoint)));
    });
    if (elsewhere.length >= witnessCount) return { id, readiness: 'not asked' };
    const why = withReasons && asked[0] && (await findExpiredCertificate(asked[0]));
    return { id, readiness: 'unreachable', ...(why && { why }) };
  };
  const states = await Promise.all((config?.consenters ?? responders).map(toState));
  return { states, config, doubt, witnessCount, survey: found.config && found };
}

/** For the case that no orderer responds. Undefined if no certificate has expired. */
async function explainExpiries(urls: readonly string[]): Promise<Failure | undefined> {
  const network = attempt(() => findNetwork(networkHome()));
  const describe = async (url: string): Promise<string[]> => {
    const why = await findExpiredCertificate(url);
    if (why === undefined) return [];
    const id = network?.orderers.find((id) => inChannelOf(url, apiUrl(network, id)) === url);
    return [`${id === undefined ? 'An orderer' : `Orderer ${id}`} cannot be asked: ${why}.`];
  };
  const lines = (await Promise.all(urls.map(describe))).flat();
  return lines.length > 0
    ? new Failure('unreachable', [...lines, expiryRemedy].join('\n'))
    : undefined;
}

async function fetchOrdererStatus(
  { id, url, cluster }: Responder,
  withReasons: boolean,
): Promise<ReachableOrderer | undefined> {
  const health = await fetchHealth(url);
  if (health === undefined) return undefined;
  const { members, role, view, transactionsPerSecond } = cluster;
  const own: Partial<MemberJson> = members.find((member) => member.id === id) ?? {};
  // Version 0.1 does not list versions, and uses protocol 1.
  const { height = '0', version: reported = await fetchVersion(url), protocol = 1 } = own;
  // Version 0.4 calls itself 0.3.0. It has protocol 10, and version 0.3 has protocol 8.
  const version = reported === '0.3.0' && protocol === 10 ? '0.4.0' : reported;
  const readiness = readinessOf(health);
  const { fastPath, strictBlocks, hardened, proofs, faultModel, counter } = cluster;
  const { disk, certificateExpires, clientsDigest, warnings } = cluster;
  const peers = members.filter((member) => member.connected && member.id !== id);
  const providers = Object.fromEntries(peers.map((peer) => [peer.id, peer.provider]));
  const why = withReasons && readiness !== 'ready' ? notReadyReasons(health) : '';
  const failedChecks = Object.keys(health.checks).filter(
    (name) => health.checks[name]!.status === 'fail',
  );
  return {
    ...{ id, role, view, height, transactionsPerSecond, version, protocol, readiness, providers },
    ...(why && { why, failedChecks }),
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
