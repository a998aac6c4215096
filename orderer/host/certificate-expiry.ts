/** Warns in time of certificates that expire: at the start, and once a day. */
import { X509Certificate } from 'node:crypto';
import type { Log } from '../observability/log.ts';

/** `name` identifies the certificate in the log. */
export type NamedCertificate = { readonly name: string; readonly pem: string | Buffer };

const certificatePattern = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;
const dayMs = 86_400_000;
const warningMs = 7 * dayMs;

/** A chain expires with the first of its certificates. */
export function findExpiring(
  certificates: readonly NamedCertificate[],
  nowMs: number,
): readonly string[] {
  return certificates.flatMap(({ name, pem }) => {
    const chain = String(pem).match(certificatePattern) ?? [];
    const dates = chain.map((certificate) => new X509Certificate(certificate).validTo);
    const [validTo = ''] = dates.sort((a, b) => Date.parse(a) - Date.parse(b));
    const leftMs = Date.parse(validTo) - nowMs;
    if (leftMs > warningMs) return [];
    return `${name} ${leftMs > 0 ? 'expires' : 'expired'} on ${validTo}`;
  });
}

/** `read` returns the certificates in use. Returns the function that ends the checks. */
export function watchExpiry(read: () => readonly NamedCertificate[], log: Log): () => void {
  const check = (): void => {
    for (const message of findExpiring(read(), Date.now())) log({ level: 'warn', message });
  };
  check();
  const timer = setInterval(check, dayMs).unref();
  return () => clearInterval(timer);
}
