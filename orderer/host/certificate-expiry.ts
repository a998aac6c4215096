/** Warns in time of certificates that expire: at the start, and once a day. */
import type { Log } from '../observability/log.ts';

/** `name` identifies the certificate in the log. */
type Expiry = { readonly name: string; readonly expiresAtMs: number };

const dayMs = 86_400_000;
const warningMs = 7 * dayMs;

/** `read` returns the certificates in use. Returns the function that ends the checks. */
export function watchExpiry(read: () => readonly Expiry[], log: Log): () => void {
  const check = (): void => {
    for (const { name, expiresAtMs } of read()) {
      const leftMs = expiresAtMs - Date.now();
      const event = `${leftMs > 0 ? 'expires' : 'expired'} on ${new Date(expiresAtMs).toUTCString()}`;
      if (leftMs <= warningMs) log({ level: 'warn', message: `${name} ${event}` });
    }
  };
  check();
  const timer = setInterval(check, dayMs).unref();
  return () => clearInterval(timer);
}
