/** Requests what the orderers have on their machines. Each speaks only for itself. */
import { randomBytes } from 'node:crypto';
import {
  type InstallationJson,
  installation as installationSchema,
} from '../../api/formats/json-types.ts';
import { Failure } from '../../base/failure.ts';
import { ProblemError } from '../../client/transport/request.ts';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { keyProofMessage } from '../../ledger/key-proof.ts';
import { publicKeyId } from '../../ledger/public-key.ts';
import { fetchChain, fetchJson } from '../network/health.ts';
import type { Responder } from './responders.ts';

type Report =
  /** `installation.keys` has only keys whose proofs are valid. */
  | { readonly kind: 'reported'; readonly installation: InstallationJson }
  /** It responds, but has no such route, or does not open it to this client. */
  | { readonly kind: 'unsupported'; readonly why: string }
  | { readonly kind: 'silent' };

const areTexts = (list: unknown): boolean =>
  list instanceof Object && Object.values(list).every((value) => typeof value === 'string');

/** Malformed answers are ignored, so that a faulty orderer cannot crash the command that replaces it. */
const isValidInstallation = (found: InstallationJson): boolean =>
  [found.addresses, found.fallback, [found.folder, found.restartChallenge]].every(areTexts) &&
  Array.isArray(found.keyErrors);

export async function fetchReport(url: string): Promise<Report> {
  const challenge = randomBytes(32).toString('hex');
  try {
    const [installation, { genesis }] = await Promise.all([
      fetchJson(`${url}/v1/installation?challenge=${challenge}`, installationSchema),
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
  responders: readonly Pick<Responder, 'id' | 'url'>[],
): Promise<InstallationJson[]> {
  const reports = await Promise.all(responders.map(({ url }) => fetchReport(url)));
  return reports.flatMap((report, row) =>
    report.kind === 'reported' && report.installation.id === responders[row]!.id
      ? [report.installation]
      : [],
  );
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
