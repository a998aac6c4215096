/** Mail addresses in certificates (RFC 2821, Mailbox). */
import { isDomainName } from './host-name.ts';

export type MailAddress = { readonly local: string; readonly domain: string };

const quoted = /^"((?:[^"\\\0\t\n\r]|\\[^\0\n\r])*)"@(.*)$/s;
const atoms = /^((?:\\?[A-Za-z0-9!#$%&'*+\-/=?^_`{|}~.])+)@(.*)$/s;

/** The domain in lower case. Undefined if the address is malformed. */
export function parseMailAddress(text: string): MailAddress | undefined {
  const match = quoted.exec(text) ?? atoms.exec(text);
  const [, escaped = '', domain = ''] = match ?? [];
  const local = escaped.replace(/\\(.)/gs, '$1');
  const hasBadDots = !text.startsWith('"') && /^\.|\.$|\.\./.test(local);
  if (match === null || hasBadDots || !isDomainName(domain)) return undefined;
  return { local, domain: domain.toLowerCase() };
}
