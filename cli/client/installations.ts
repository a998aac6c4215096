/** Finds the orderers of a channel by their APIs, and requests what each has on its machine. */
import { randomBytes } from 'node:crypto';
import type { ClusterJson, InstallationJson } from '../../api/json-types.ts';
import { ProblemError } from '../../client/request.ts';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { keyProofMessage } from '../../ledger/key-proof.ts';
import { publicKeyId } from '../../ledger/public-key.ts';
import { formatAddress } from '../machine/addresses.ts';
import { fetchChain, fetchCluster, fetchJson } from '../network/health.ts';
import { inChannelOf } from '../network/home.ts';
import { Failure } from '../terminal/failure.ts';

/** An orderer that responds as a member of the channel. */
export type Responder = {
  readonly id: number;
  readonly url: string;
  readonly cluster: ClusterJson;
};

export type Report =
  /** `installation.keys` has only keys whose proofs are valid. */
  | { readonly kind: 'reported'; readonly installation: InstallationJson }
  /** It responds, but has no such route, or does not open it to this client. */
  | { readonly kind: 'unsupported'; readonly why: string }
  | { readonly kind: 'silent' };

const areTexts = (list: unknown): boolean =>
  list instanceof Object && Object.values(list).every((value) => typeof value === 'string');

/** Malformed answers are ignored, so that a faulty orderer cannot crash the command that replaces it. */
const isValidCluster = ({ members }: ClusterJson): boolean =>
  members.every(({ endpoint = '', notReady = [], notReadyCodes = [] }) =>
    [[endpoint], notReady, notReadyCodes].every((list) => Array.isArray(list) && areTexts(list)),
  );

const isValidInstallation = (found: InstallationJson): boolean =>
  [found.addresses, found.fallback, [found.folder, found.restartChallenge]].every(areTexts) &&
  Array.isArray(found.keyErrors);

/**
 * The members that respond: at `urls`, or else at the addresses that those report, or that
 * `consenters` has.
 */
export async function findResponders(
  urls: readonly string[],
  consenters: readonly ConsenterEntry[],
): Promise<Responder[]> {
  const first = await requestAll(urls);
  const missing = consenters.filter(({ id }) => !first.some((found) => found.id === id));
  const further = missing.flatMap((consenter) => urlsOf(consenter, first));
  const all = [...first, ...(await requestAll(further.filter((url) => !urls.includes(url))))];
  return consenters.flatMap(({ id }) => all.find((found) => found.id === id) ?? []);
}

async function requestAll(urls: readonly string[]): Promise<Responder[]> {
  const requests = [...new Set(urls)].map(async (url) => {
    try {
      const cluster = await fetchCluster(url);
      return isValidCluster(cluster) ? [{ id: cluster.self, url, cluster }] : [];
    } catch {
      return [];
    }
  });
  return (await Promise.all(requests)).flat();
}

/** The different values, the most frequent first: one faulty orderer then has no effect. */
export function byFrequency(values: readonly string[]): string[] {
  const count = (value: string): number => values.filter((other) => other === value).length;
  return [...new Set(values)].sort((a, b) => count(b) - count(a));
}

/** The API URLs of a member, as the others report them. Otherwise its address in the config, which may be outdated. */
export function urlsOf({ id, host, port }: ConsenterEntry, others: readonly Responder[]): string[] {
  const endpoints = others.flatMap(
    ({ cluster }) => cluster.members.find((member) => member.id === id)?.endpoint || [],
  );
  if (others[0] === undefined) return [];
  const { url } = others[0];
  const fromConfig = `${new URL(url).protocol}//${formatAddress(host, port)}`;
  const urls = endpoints.length > 0 ? byFrequency(endpoints) : [fromConfig];
  return urls.map((endpoint) => inChannelOf(url, endpoint));
}

export async function fetchReport(url: string): Promise<Report> {
  const challenge = randomBytes(32).toString('hex');
  try {
    const [installation, { genesis }] = await Promise.all([
      fetchJson<InstallationJson>(`${url}/v1/installation?challenge=${challenge}`),
      fetchChain(url),
    ]);
    if (!isValidInstallation(installation)) return { kind: 'silent' };
    const message = keyProofMessage(genesis, installation.id, challenge);
    const keys = installation.keys.filter(({ publicKey, proof }) =>
      nodeCrypto.publicKey(publicKey)?.verify(message, Buffer.from(proof, 'base64')),
    );
    return { kind: 'reported', installation: { ...installation, keys } };
  } catch (error) {
    const code = error instanceof ProblemError ? error.code : '';
    if (code === 'not-found') return { kind: 'unsupported', why: 'it runs an earlier version' };
    return ['not-an-operator', 'no-credentials'].includes(code)
      ? { kind: 'unsupported', why: 'the token of this command lacks the role operator' }
      : { kind: 'silent' };
  }
}

/** The installations of those that report one. */
export async function fetchInstallations(
  responders: readonly Pick<Responder, 'url'>[],
): Promise<InstallationJson[]> {
  const reports = await Promise.all(responders.map(({ url }) => fetchReport(url)));
  return reports.flatMap((report) => (report.kind === 'reported' ? [report.installation] : []));
}

export function holdsKey(installation: InstallationJson, member: ConsenterEntry): boolean {
  const keyId = publicKeyId(member.identity);
  const hasKey = installation.keys.some(({ publicKey }) => publicKeyId(publicKey) === keyId);
  return installation.id === member.id && hasKey;
}

/** Why an orderer lacks a key that it should hold. */
export function describeMissingKey({ folder, keyErrors }: InstallationJson): string {
  return keyErrors.join('; ') || `neither key.pem nor key.pem.next in ${folder} has it`;
}

/**
 * Throws unless the orderer proves that it holds the key of this entry. `url`: undefined if it does
 * not respond. One that cannot give proofs passes with a warning; `requireQuorum` then needs a quorum
 * without it.
 */
export async function requireKeyProof(
  url: string | undefined,
  member: ConsenterEntry,
): Promise<void> {
  const report: Report = url === undefined ? { kind: 'silent' } : await fetchReport(url);
  if (report.kind === 'unsupported') {
    console.error(`Orderer ${member.id} cannot prove that it holds the new key: ${report.why}.`);
    return;
  }
  if (report.kind === 'reported' && holdsKey(report.installation, member)) return;
  const problem =
    report.kind === 'silent'
      ? 'does not respond, and cannot prove that it holds the new key. Start it. If it cannot start without that key, add --without-proof'
      : `does not hold the new key: ${describeMissingKey(report.installation)}`;
  throw new Failure('failed', `Orderer ${member.id} ${problem}. The channel was not changed.`);
}
