/** Announces that a certificate expires: from four weeks before, in the status and once a day in the log. */
import type { Log } from '../observability/log.ts';

/** `name` identifies the certificate in the log. */
type Expiry = { readonly name: string; readonly expiresAtMs: number };

const dayMs = 86_400_000;
/** Less than the 30 days at which authorities usually renew a certificate by themselves. */
export const expiryWarningMs = 28 * dayMs;
const checkIntervalMs = 60_000;

export const expiryRemedy =
  'Replace its files with a renewed one; the orderer keeps running (docs/operations.md, "Expired certificates").';

/** Such as "identity expires on …". Undefined while it is too early for a warning. */
export function describeExpiry({ name, expiresAtMs }: Expiry): string | undefined {
  const leftMs = expiresAtMs - Date.now();
  if (!(leftMs <= expiryWarningMs)) return undefined;
  return `${name} ${leftMs > 0 ? 'expires' : 'expired'} on ${new Date(expiresAtMs).toUTCString()}`;
}

/** `read` returns the certificates in use. Returns the function that ends the checks. */
export function watchExpiry(read: () => readonly Expiry[], log: Log): () => void {
  /** By message. The expiry itself changes the message, and so is logged within a minute. */
  let loggedAtMs = new Map<string, number>();
  const check = (): void => {
    const [nowMs, previous] = [Date.now(), loggedAtMs];
    loggedAtMs = new Map();
    for (const certificate of read()) {
      const message = describeExpiry(certificate);
      if (message === undefined) continue;
      const lastMs = previous.get(message) ?? Number.NEGATIVE_INFINITY;
      const isDue = nowMs - lastMs >= dayMs;
      loggedAtMs.set(message, isDue ? nowMs : lastMs);
      const level = certificate.expiresAtMs > nowMs ? 'warn' : 'error';
      if (isDue) log({ level, message, remedy: expiryRemedy });
    }
  };
  check();
  const timer = setInterval(check, checkIntervalMs).unref();
  return () => clearInterval(timer);
}
