/**
 * The alternative names of a certificate's subject, which name constraints allow or forbid: hosts, mail addresses
 * (RFC 2821, Mailbox), URIs and IP addresses.
 */
import { contextTag, DerReader, decodeLatin1, isAscii } from '../../der.ts';

/** Names, or constraints on them, by their kinds. */
export const createNameLists = () => ({
  emails: [] as string[],
  dnsNames: [] as string[],
  /** That of a name has its port, and is empty if the URI has no host. */
  uriHosts: [] as string[],
  /** That of a constraint is followed by a mask of the same length. */
  ipAddresses: [] as Uint8Array[],
});

export type NameLists = Readonly<ReturnType<typeof createNameLists>>;

export const countNames = ({ emails, dnsNames, uriHosts, ipAddresses }: NameLists): number =>
  emails.length + dnsNames.length + uriHosts.length + ipAddresses.length;

/** `der`: the extension as it was received. */
export type AlternativeNames = NameLists & { readonly der: Uint8Array };

/** Returns the reason if a name is malformed. Names of other kinds are ignored. */
export function readAlternativeNames(der: Uint8Array): AlternativeNames | string {
  const names = { der, ...createNameLists() };
  const list = new DerReader(der).enter();
  if (list === undefined) return 'invalid subject alternative names';
  while (!list.isEmpty) {
    const tag = list.tag as number;
    const value = list.read(tag);
    if (value === undefined) return 'invalid subject alternative name';
    if (tag === contextTag(7)) {
      if (value.length !== 4 && value.length !== 16)
        return `cannot parse IP address of length ${value.length}`;
      names.ipAddresses.push(value);
      continue;
    }
    const kind = textKinds.get(tag);
    if (kind === undefined) continue;
    if (!isAscii(value)) return `SAN ${kind} is malformed`;
    const text = decodeLatin1(value);
    if (kind === 'rfc822Name') names.emails.push(text);
    else if (kind === 'dNSName') names.dnsNames.push(text);
    else {
      const host = uriHost(text);
      if (host === undefined) return `cannot parse URI ${JSON.stringify(text)}`;
      if (!isDomainName(host)) return `cannot parse URI ${JSON.stringify(text)}: invalid domain`;
      names.uriHosts.push(host);
    }
  }
  return names;
}

const textKinds = new Map([
  [contextTag(1), 'rfc822Name'],
  [contextTag(2), 'dNSName'],
  [contextTag(6), 'uniformResourceIdentifier'],
] as const);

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

type MailAddress = { readonly local: string; readonly domain: string };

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

// Of a URI, only the host matters. Go's `url.Parse` accepts the same ones.

const parts = /^(?:([A-Za-z][A-Za-z0-9+\-.]*):)?([^?#]*)(?:\?[^#]*)?(?:#(.*))?$/s;
const authority = /^(?:[A-Za-z0-9\-._:~!$&'()*+,;=%@]*@)?([^@]*)$/;

/** The host of a URI with its port, or '' if it has none; undefined if the URI is malformed. */
function uriHost(uri: string): string | undefined {
  const [, scheme, path = '', fragment = ''] = parts.exec(uri) ?? [];
  const address = uri.split('#', 1)[0] ?? '';
  const hasControl = [...address].some((character) => character < ' ' || character === '\x7f');
  if (hasControl || uri.startsWith(':') || !isEscaped(fragment)) return undefined;
  if (scheme !== undefined && !path.startsWith('/')) return '';
  // A colon in the first part of a relative path would look like a scheme.
  if (!isEscaped(path) || /^[^/]*:/.test(path)) return undefined;
  if (!path.startsWith('//') || (scheme === undefined && path.startsWith('///'))) return '';
  const host = authority.exec(path.slice(2).split('/', 1)[0] ?? '')?.[1];
  const isHttp = /^https?$/i.test(scheme ?? '');
  return host !== undefined && isHost(host, isHttp) ? host : undefined;
}

/** True if each % begins an escaped character. */
function isEscaped(text: string): boolean {
  return !/%(?![0-9A-Fa-f]{2})/.test(text);
}

function isHost(host: string, isHttp: boolean): boolean {
  const [, literal] = /^\[([^\]%]*)(?:%25[A-Za-z0-9\-._~]+)?\](?::\d*)?$/.exec(host) ?? [];
  if (literal !== undefined) return isIpv6(literal);
  const colon = isHttp ? host.indexOf(':') : host.lastIndexOf(':');
  const hasPort = colon < 0 || /^:\d*$/.test(host.slice(colon));
  return hasPort && /^(?:[A-Za-z0-9\-._~!$&'()*+,;=:<>"\]]|%25)*$/.test(host);
}

/** True for an IPv4 address, and for an IPv6 address with or without brackets. */
export function isIpAddress(host: string): boolean {
  return isIpv4(host) || isIpv6(host.replace(/^\[(.*)\]$/, '$1'));
}

function isIpv4(text: string): boolean {
  const bytes = text.split('.');
  return (
    bytes.length === 4 && bytes.every((byte) => /^(?:0|[1-9]\d{0,2})$/.test(byte) && +byte < 256)
  );
}

function isIpv6(text: string): boolean {
  const halves = text.split('::');
  const groups = halves.flatMap((half) => (half === '' ? [] : half.split(':')));
  const last = groups.at(-1) ?? '';
  const count = groups.length + (isIpv4(last) ? 1 : 0);
  const areGroups = groups.every(
    (group, index) =>
      /^[0-9A-Fa-f]{1,4}$/.test(group) || (index === groups.length - 1 && isIpv4(group)),
  );
  return areGroups && (halves.length === 1 ? count === 8 : halves.length === 2 && count < 8);
}
