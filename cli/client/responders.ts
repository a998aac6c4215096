/**
 * Finds the address of each member of a channel. Commands act on what these addresses answer, and send them their
 * token. So a member must prove its number there, and no address is used that only one orderer has named.
 */
import type { ClusterJson } from '../../api/formats/json-types.ts';
import { attempt } from '../../base/attempt.ts';
import { formatAddress } from '../../base/text.ts';
import { isOwnAddress, provenId } from '../../client/light/witnesses.ts';
import { httpSource } from '../../client/transport/http-source.ts';
import { systemRuntime } from '../../client/transport/system-runtime.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import { fetchCluster, requestTimeoutMs } from '../network/health.ts';
import { apiUrl, findNetwork, inChannelOf } from '../network/home.ts';
import { noteAddresses } from './credentials.ts';

/** An orderer that responds as a member of the channel. */
export type Responder = {
  readonly id: number;
  readonly url: string;
  readonly cluster: ClusterJson;
};

/** `isSignedAddress`: the member has signed that this is its address. */
type Candidate = Responder & { readonly isProven: boolean; readonly isSignedAddress: boolean };

/** The members that respond, at `urls` or at those of `urlsOf`. Orderers of version 0.4 have no proof. */
export async function findResponders(
  urls: readonly string[],
  config: ChannelConfig,
  needsProof = config.settings.hardened,
  timeoutMs = requestTimeoutMs,
): Promise<Responder[]> {
  noteAddresses(config);
  const asked = new Set<string>();
  const candidates: Candidate[] = [];
  let first: Candidate | undefined;
  let found: Candidate[] = [];
  for (let next = urls; next.length > 0;) {
    for (const url of next) asked.add(url);
    const answers = await Promise.all(
      [...new Set(next)].map((url) => identify(url, config, timeoutMs).catch(() => [])),
    );
    candidates.push(...answers.flat().filter(({ isProven }) => isProven || !needsProof));
    first ??= answers.flat()[0];
    found = selectAddresses(candidates, config);
    // A liar that passes on the proof of another member gives up its own number, so that one is missing.
    if (found.length === config.consenters.length) break;
    // An orderer that only follows the chain proves nothing, but may name addresses that this machine knows.
    const namers = candidates.length === 0 && first ? [first] : candidates;
    next = config.consenters
      .filter(({ id }) => !found.some((each) => each.id === id && each.isSignedAddress))
      .flatMap((member) => urlsOf(member, namers, config, namers[0]?.url ?? urls[0]))
      .filter((url) => !asked.has(url));
  }
  // The only address may be that of a load balancer, which takes the proof from another orderer than the report.
  if (found.length === 0 && urls.length === 1 && first && first.url === urls[0])
    found = selectAddresses([first], config);
  return found.map(({ id, url, cluster }) => ({ id, url, cluster }));
}

/** The addresses in the config at which the members prove their numbers. An auditor may read that proof, and no report. */
export async function findListedMembers(
  url: string,
  config: ChannelConfig,
  timeoutMs = requestTimeoutMs,
) {
  const nonce = systemRuntime.nonce();
  const listed = config.consenters.flatMap((member) =>
    urlsOf(member, [], config, url).map((url) => ({ id: member.id, url })),
  );
  const claims = await Promise.all(
    listed.map(({ url }) =>
      httpSource(url)
        .claim(nonce, AbortSignal.timeout(timeoutMs))
        .catch(() => undefined),
    ),
  );
  return listed.filter(({ id }, row) => provenId(config, nonce, claims[row]) === id);
}

async function identify(url: string, config: ChannelConfig, timeoutMs: number): Promise<Candidate> {
  const nonce = systemRuntime.nonce();
  const proving = httpSource(url).claim(nonce, AbortSignal.timeout(timeoutMs));
  const [cluster, claim] = await Promise.all([
    fetchCluster(url, { timeoutMs }),
    proving.catch(() => undefined),
  ]);
  const id = cluster.self;
  const isProven = Number.isInteger(id) && provenId(config, nonce, claim) === id;
  return { id, url, cluster, isProven, isSignedAddress: isProven && isOwnAddress(url, claim) };
}

/**
 * A proof can be passed on, by a proxy as by a liar. So it does not count at the address of another member, and of
 * several addresses with one number, only one that is known to be the member's counts.
 */
function selectAddresses(candidates: readonly Candidate[], config: ChannelConfig): Candidate[] {
  const listed = new Map(
    config.consenters.map((each) => [each.id, urlsOf(each, candidates, config)]),
  );
  const allListed = [...listed.values()].flat();
  return [...listed].flatMap(([id, urls]) => {
    // A signed address outweighs a proof, and a proof outweighs an address that others name. A tie gives none.
    const rank = ({ isProven, isSignedAddress, url }: Candidate): number =>
      4 * Number(isSignedAddress) + 2 * Number(isProven) + Number(urls.includes(url));
    const [best, second] = candidates
      .filter((each) => each.id === id)
      .filter(
        ({ url, isSignedAddress }) =>
          isSignedAddress || urls.includes(url) || !allListed.includes(url),
      )
      .sort((a, b) => rank(b) - rank(a));
    return best && (second === undefined || rank(best) > rank(second)) ? best : [];
  });
}

/**
 * The API URLs of a member: those that b+1 orderers name and at least two, or that one names and this machine knows.
 * Otherwise its address in the config, which may be outdated. The scheme and the channel are those of `url`.
 */
export function urlsOf(
  { id, host, port, addresses }: ConsenterEntry,
  others: readonly Responder[],
  { faultModel, kind }: ChannelConfig,
  url = others[0]?.url,
): string[] {
  if (url === undefined) return [];
  const namers = new Map<string, Set<number>>();
  for (const other of others) {
    const endpoint = other.cluster.members.find((member) => member.id === id)?.endpoint;
    if (endpoint) namers.set(endpoint, (namers.get(endpoint) ?? new Set()).add(other.id));
  }
  const recorded = attempt(() => apiUrl(findNetwork()!, id));
  const named = [...namers]
    .filter(([endpoint, { size }]) => size > Math.max(1, faultModel.b) || endpoint === recorded)
    .sort(([, a], [, b]) => b.size - a.size)
    .map(([endpoint]) => endpoint);
  if (addresses && !named.includes(addresses.api)) named.push(addresses.api);
  // The config of a Fabric channel has the addresses for gRPC.
  if (named.length === 0 && kind !== 'fabric')
    named.push(`${new URL(url).protocol}//${formatAddress({ host, port })}`);
  // A faulty member can list a host that no URL may have.
  return named.map((endpoint) => inChannelOf(url, endpoint)).filter((each) => URL.canParse(each));
}
