/** URIs in certificates, of which only the host matters. Go's `url.Parse` accepts the same ones. */

const parts = /^(?:([A-Za-z][A-Za-z0-9+\-.]*):)?([^?#]*)(?:\?[^#]*)?(?:#(.*))?$/s;
const authority = /^(?:[A-Za-z0-9\-._:~!$&'()*+,;=%@]*@)?([^@]*)$/;

/** The host of a URI with its port, or '' if it has none; undefined if the URI is malformed. */
export function uriHost(uri: string): string | undefined {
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
