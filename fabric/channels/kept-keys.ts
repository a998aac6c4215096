/**
 * The earlier TLS keys of an orderer. In a Raft channel as `configtxgen` writes it, a consenter votes with
 * the key of its TLS certificate. Tools such as cert-manager replace that key without a config update, and
 * keep no copy. Without a quorum of the listed keys, no update could ever list the new ones.
 *
 * The file has each certificate in PEM, followed by its key in encrypted PKCS #8. The passphrase is derived
 * from the key of the orderer's identity, so that a copy of the ledger reveals no key. An HSM yields no such
 * secret, and a passphrase from its PIN would let that PIN be guessed. So no keys are kept with an HSM.
 */
import { createHmac, createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { writeFileDurably } from '../../base/io/durable-write.ts';
import type { Damage } from '../../ledger/store-interface.ts';
import { findMissingNames } from '../../orderer/files/certificate-check.ts';
import type { Credentials } from './own-credentials.ts';

/** In the folder of all channels. No channel can have this name. */
export const keptKeysFile = '_tls-keys.pem';

export const canKeepKeys = ({ identity, clientTls }: Credentials): boolean =>
  clientTls !== undefined && identity.privateKey !== undefined;

function passphraseOf({ identity }: Credentials): string {
  const secret = Buffer.from(identity.privateKey!.export({ format: 'jwk' }).d!, 'base64url');
  return createHmac('sha256', secret).update('verbatim kept TLS keys').digest('hex');
}

/** `all`: the newest last. */
export function writeKeptKeys(folder: string, all: readonly Credentials[]): Promise<void> {
  const passphrase = passphraseOf(all.at(-1)!);
  const format = { type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase } as const;
  const entries = all
    .flatMap(({ clientTls }) => clientTls ?? [])
    .map(({ certificate, privateKey }) =>
      [new X509Certificate(certificate), createPrivateKey(privateKey).export(format)].join(''),
    );
  return writeFileDurably(join(folder, keptKeysFile), entries.join(''), { mode: 0o600 });
}

/**
 * The credentials that this orderer had before `current`, the newest last. Entries that are damaged, or
 * belong to another orderer whose folder was copied, are left out. Rejects if the file cannot be read.
 */
export async function readKeptKeys(folder: string, current: Credentials): Promise<Credentials[]> {
  const [file, { clientTls }] = [join(folder, keptKeysFile), current];
  if (clientTls === undefined || !canKeepKeys(current) || !existsSync(file)) return [];
  const own = new X509Certificate(clientTls.certificate);
  return parseEntries(await readFile(file, 'utf8'), current).flatMap((entry) => {
    if (entry === undefined || own.checkPrivateKey(entry.key)) return [];
    const { kept, key } = entry;
    // Some networks give all their orderers one identity.
    if (kept.subject !== own.subject && findMissingNames(own, kept).length > 0) return [];
    const privateKey = String(key.export({ type: 'pkcs8', format: 'pem' }));
    return { ...current, clientTls: { ...clientTls, certificate: String(kept), privateKey } };
  });
}

/** Undefined stands for a damaged entry. */
function parseEntries(text: string, current: Credentials) {
  const passphrase = passphraseOf(current);
  return text.split(/(?=-----BEGIN CERTIFICATE-----)/).map((entry) => {
    const kept = attempt(() => new X509Certificate(entry));
    const key = attempt(() => createPrivateKey({ key: entry, passphrase }));
    return kept && key && kept.checkPrivateKey(key) ? { kept, key } : undefined;
  });
}

/** `written`: what a running orderer has written to the file last. */
export function checkKeptKeys(
  folder: string,
  current: Credentials,
  written?: readonly Credentials[],
): Damage[] {
  const subject = join(folder, keptKeysFile);
  if (written === undefined && !existsSync(subject)) return [];
  // The file is from the time before the key was moved to an HSM, and cannot be decrypted.
  if (current.identity.privateKey === undefined) return [];
  const entries = parseEntries(attempt(() => readFileSync(subject, 'utf8')) ?? '', current);
  const isKept = ({ clientTls }: Credentials): boolean =>
    !clientTls ||
    entries.some((entry) => entry?.kept.raw.equals(new X509Certificate(clientTls.certificate).raw));
  if (!entries.includes(undefined) && (written ?? []).every(isKept)) return [];
  const remedy =
    ': if a channel lists that key, list the present one with `verbatim fabric orderer replace`';
  return [
    { subject, why: `a TLS key is missing or damaged${written === undefined ? remedy : ''}` },
  ];
}
