/** Gives a member's API a certificate from a CA of its own. Only that member's clients need to trust it. */
import { existsSync, readFileSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { isIP } from 'node:net';
import { dirname, join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { readKeyPair } from '../../orderer/files/tls-files.ts';
import { withoutBrackets } from '../machine/addresses.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { caFile } from '../network/home.ts';
import { apiAddressOf, type OwnPart, tlsFiles } from './install.ts';

/** Keeps a certificate that names the hosts of the card and of `ownUrl`, also one that the operator has put there. */
export async function provideCertificate(
  home: string,
  card: OwnPart,
  ownUrl: string,
): Promise<void> {
  const needed = [apiAddressOf(card).host, withoutBrackets(new URL(ownUrl).hostname)];
  const { certificateFile, keyFile } = tlsFiles(home);
  const found = attempt(() => readKeyPair(certificateFile, keyFile).parsed);
  if (needed.every((host) => (isIP(host) === 0 ? found?.checkHost(host) : found?.checkIP(host))))
    return;
  const { createAuthority, issueCertificate } = await import('../fabric/certificate.ts');
  const caKeyFile = join(dirname(keyFile), 'ca.key');
  await mkdir(dirname(keyFile), { recursive: true, mode: 0o700 });
  // The key is written last, so an interrupted command leaves no key without its certificate.
  if (![caKeyFile, caFile(home)].every(existsSync)) {
    const created = await createAuthority({ commonName: `Verbatim CA of ${card.name}` });
    await writeDurably(caFile(home), created.certificate);
    await writeDurably(caKeyFile, created.privateKey, { mode: 0o600 });
  }
  const authority = {
    certificate: readFileSync(caFile(home), 'utf8'),
    privateKey: readFileSync(caKeyFile, 'utf8'),
  };
  const hosts = [...new Set([...needed, 'localhost', '127.0.0.1', '::1'])];
  const pair = await issueCertificate(authority, { commonName: card.name }, { kind: 'tls', hosts });
  await writeDurably(keyFile, pair.privateKey, { mode: 0o600 });
  await writeDurably(certificateFile, pair.certificate);
}
