/** Names of hosts and mail addresses (RFC 2821, Mailbox) in certificates. */

/** True if no label is empty and no character is white space or outside ASCII. */
export function isDomainName(name: string): boolean {
  return name === '' || /^[\x21-\x2d\x2f-\x7e]+(?:\.[\x21-\x2d\x2f-\x7e]+)*$/.test(name);
}

/** As `isDomainName`. A constraint may begin with a dot, and then excludes the domain itself. */
export function isDomainConstraint(name: string): boolean {
  return isDomainName(name.startsWith('.') ? name.slice(1) : name) && name !== '.';
}

/** True if a certificate with this common name would be taken for that of a host. */
export function isHostName(name: string): boolean {
  const [first = '', ...others] = (name.endsWith('.') ? name.slice(0, -1) : name).split('.');
  const isLabel = (label: string) => /^[A-Za-z0-9_:][A-Za-z0-9_:-]*$/.test(label);
  return (first === '*' || isLabel(first)) && others.every(isLabel);
}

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
