/** The alternative names of a certificate's subject: of these, name constraints allow or forbid. */
import { contextTag, DerReader } from '../../der.ts';
import { isDomainName } from './host-name.ts';
import { decodeLatin1, isAscii } from './text.ts';
import { uriHost } from './uri.ts';

export type AlternativeNames = {
  /** The extension as it was received. */
  readonly der: Uint8Array;
  readonly emails: readonly string[];
  readonly dnsNames: readonly string[];
  /** With the port. Empty if a URI has none. */
  readonly uriHosts: readonly string[];
  readonly ipAddresses: readonly Uint8Array[];
};

/** Returns the reason if a name is malformed. Names of other kinds are ignored. */
export function readAlternativeNames(der: Uint8Array): AlternativeNames | string {
  const emails: string[] = [];
  const dnsNames: string[] = [];
  const uriHosts: string[] = [];
  const ipAddresses: Uint8Array[] = [];
  const list = new DerReader(der).enter();
  if (list === undefined) return 'invalid subject alternative names';
  while (!list.isEmpty) {
    const tag = list.tag as number;
    const value = list.read(tag);
    if (value === undefined) return 'invalid subject alternative name';
    if (tag === contextTag(7)) {
      if (value.length !== 4 && value.length !== 16)
        return `cannot parse IP address of length ${value.length}`;
      ipAddresses.push(value);
      continue;
    }
    const kind = textKinds.get(tag);
    if (kind === undefined) continue;
    if (!isAscii(value)) return `SAN ${kind} is malformed`;
    const text = decodeLatin1(value);
    if (kind === 'rfc822Name') emails.push(text);
    else if (kind === 'dNSName') dnsNames.push(text);
    else {
      const host = uriHost(text);
      if (host === undefined) return `cannot parse URI ${JSON.stringify(text)}`;
      if (!isDomainName(host)) return `cannot parse URI ${JSON.stringify(text)}: invalid domain`;
      uriHosts.push(host);
    }
  }
  return { der, emails, dnsNames, uriHosts, ipAddresses };
}

const textKinds = new Map([
  [contextTag(1), 'rfc822Name'],
  [contextTag(2), 'dNSName'],
  [contextTag(6), 'uniformResourceIdentifier'],
] as const);
