/**
 * The earlier TLS keys of an orderer. In a Raft channel as `configtxgen` writes it, a consenter votes with
 * the key of its TLS certificate. Tools such as cert-manager replace that key without a config update, and
 * keep no copy. Without a quorum of the listed keys, no update could ever list the new ones.
 *
 * The file has each certificate in PEM, followed by its key in encrypted PKCS #8. The passphrase is derived
 * from the key of the orderer's identity, so that a copy of the ledger reveals no key.
 */
import { createHmac, createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { writeFileDurably } from '../../base/io/durable-write.ts';
import { findMissingNames } from '../../orderer/files/certificate-check.ts';
import type { Credentials } from './own-credentials.ts';

/** In the folder of all channels. No channel can have this name. */
export const keptKeysFile = '_tls-keys.pem';

function passphraseOf({ identity }: Credentials): string {
  const secret = Buffer.from(identity.privateKey.export({ format: 'jwk' }).d!, 'base64url');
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
  if (clientTls === undefined || !existsSync(file)) return [];
  const [own, passphrase] = [new X509Certificate(clientTls.certificate), passphraseOf(current)];
  const entries = (await readFile(file, 'utf8')).split(/(?=-----BEGIN CERTIFICATE-----)/);
  return entries.flatMap((entry) => {
    const kept = attempt(() => new X509Certificate(entry));
    const key = attempt(() => createPrivateKey({ key: entry, passphrase }));
    if (!kept || !key || !kept.checkPrivateKey(key) || own.checkPrivateKey(key)) return [];
    // Some networks give all their orderers one identity.
    if (kept.subject !== own.subject && findMissingNames(own, kept).length > 0) return [];
    const privateKey = String(key.export({ type: 'pkcs8', format: 'pem' }));
    return { ...current, clientTls: { ...clientTls, certificate: String(kept), privateKey } };
  });
}
