/** Finds out when the certificate of an orderer has expired. The error of a request says only that it has. */
import { once } from 'node:events';
import { isIP } from 'node:net';
import { connect, type DetailedPeerCertificate } from 'node:tls';
import { attempt } from '../../base/attempt.ts';
import { withoutBrackets } from '../machine/addresses.ts';
import { fetchCluster, requestTimeoutMs } from '../network/health.ts';
import { errorCode } from '../terminal/file-errors.ts';
import { openCredentials } from './credential-files.ts';

const chainLengthMax = 8;

export function isExpiry(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  const inner = error instanceof AggregateError ? error.errors : [error.cause];
  return errorCode(error) === 'CERT_HAS_EXPIRED' || inner.some(isExpiry);
}

/** Such as "the certificate at … expired at …". Undefined unless requests to this URL fail for that reason. */
export async function findExpiredCertificate(url: string): Promise<string | undefined> {
  if (!url.startsWith('https:') || !(await fetchCluster(url).then(() => false, isExpiry)))
    return undefined;
  return describeExpiryAt(
    url,
    attempt(() => openCredentials()().ca),
  );
}

/** The same for a URL to which a request has failed for that reason. */
export async function describeExpiryAt(
  url: string,
  ca: string | Buffer | undefined,
): Promise<string> {
  const expiresAtMs = await readExpiryMs(new URL(url), ca).catch(() => Number.NaN);
  const event =
    expiresAtMs < Date.now() ? `expired at ${new Date(expiresAtMs).toJSON()}` : 'has expired';
  return `a certificate in the chain of ${new URL(url).origin} ${event}`;
}

/** The earliest expiry in the chain. Nothing is sent after the handshake, so the certificate need not be trusted. */
async function readExpiryMs(
  { hostname, port }: URL,
  ca: string | Buffer | undefined,
): Promise<number> {
  const host = withoutBrackets(hostname);
  const socket = connect({
    host,
    port: Number(port || 443),
    ...(isIP(host) === 0 && { servername: host }),
    ...(ca !== undefined && { ca }),
    rejectUnauthorized: false,
  });
  try {
    await once(socket, 'secureConnect', { signal: AbortSignal.timeout(requestTimeoutMs) });
    const times: number[] = [];
    let next: DetailedPeerCertificate | undefined = socket.getPeerCertificate(true);
    // A root is its own issuer.
    for (; next !== undefined && times.length < chainLengthMax; next = next.issuerCertificate)
      times.push(Date.parse(next.valid_to));
    return Math.min(...times);
  } finally {
    socket.destroy();
  }
}
