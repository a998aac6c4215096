/** What a log line says about a certificate that was refused. */

import { DerReader } from '../../der.ts';
import type { X509Certificate } from './certificate.ts';
import { keyPurposes } from './chain.ts';
import { formatName, readName } from './distinguished-name.ts';

/** Of each part: a client without credentials chooses the certificate. */
const charactersMax = 256;

const purposeNames: ReadonlyMap<string, string> = new Map([
  [keyPurposes.server, 'serverAuth'],
  [keyPurposes.client, 'clientAuth'],
]);

/** The serial number is in hex, as `openssl x509 -serial` prints it. */
export function describeCertificate({ subjectName, issuer, serial, extensions }: X509Certificate) {
  const usages = extensions.extendedKeyUsages.map((id) => purposeNames.get(id) ?? id);
  return {
    subject: formatName(subjectName).slice(0, charactersMax),
    issuer: formatName(readName(new DerReader(issuer)) ?? []).slice(0, charactersMax),
    serialNumber: serial
      .replace(/^00(?=.)/, '')
      .slice(0, charactersMax)
      .toUpperCase(),
    keyUsage: usages.join(', ').slice(0, charactersMax) || 'any',
  };
}
