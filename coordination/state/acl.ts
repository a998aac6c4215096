/** Access control lists. A node has its list as a blob in the form of the protocol. */
import { fromBlob, JuteReader, JuteWriter } from '../../ledger/coordination/jute.ts';
import {
  type AclEntry,
  type Identity,
  openAcl,
  permissions,
  readAcl,
  writeAcl,
} from '../wire/protocol.ts';

const encodeAcl = (acl: readonly AclEntry[]): string => writeAcl(new JuteWriter(), acl).takeBlob();
export const decodeAcl = (blob: string): AclEntry[] => readAcl(new JuteReader(fromBlob(blob)));

/** Most nodes have this list, and share its memory. */
export const openAclBlob = encodeAcl(openAcl);
export const readOnlyAclBlob = encodeAcl([
  { permissions: permissions.read, scheme: 'world', id: 'anyone' },
]);

/** Has every permission on every node. */
export const superIdentity: Identity = { scheme: 'super', id: '' };

const isAnyone = ({ scheme, id }: Identity): boolean => scheme === 'world' && id === 'anyone';

export function toAclBlob(acl: readonly AclEntry[]): string {
  const [first] = acl;
  const isOpen = acl.length === 1 && isAnyone(first!) && first!.permissions === permissions.all;
  return isOpen ? openAclBlob : encodeAcl(acl);
}

export const isSuper = (identities: readonly Identity[]): boolean =>
  identities.some(({ scheme }) => scheme === superIdentity.scheme);

/** True if the list gives one of the identities at least one of the wanted permissions. */
export function permits(acl: string, wanted: number, identities: readonly Identity[]): boolean {
  return (grantedPermissions(acl, identities) & wanted) !== 0;
}

/** The permissions that the list gives to at least one of the identities. */
export function grantedPermissions(acl: string, identities: readonly Identity[]): number {
  if (acl === openAclBlob || isSuper(identities)) return permissions.all;
  let granted = 0;
  for (const entry of decodeAcl(acl)) {
    if ((entry.permissions & ~granted) === 0) continue;
    if (isAnyone(entry) || identities.some((identity) => matches(identity, entry)))
      granted |= entry.permissions;
  }
  return granted;
}

function matches(identity: Identity, entry: AclEntry): boolean {
  if (identity.scheme !== entry.scheme) return false;
  if (entry.scheme !== 'ip') return identity.id === entry.id;
  const [own, range] = [parseAddressRange(identity.id), parseAddressRange(entry.id)];
  if (own === undefined || range === undefined) return false;
  return range.bits === 0 || (own.address ^ range.address) >>> (32 - range.bits) === 0;
}

/** An IPv4 address, and the number of its leading bits that count: `10.0.0.0/8`. */
function parseAddressRange(text: string): { address: number; bits: number } | undefined {
  const [, dotted, bits = '32'] = /^(\d{1,3}(?:\.\d{1,3}){3})(?:\/(\d{1,2}))?$/.exec(text) ?? [];
  const bytes = dotted?.split('.').map(Number);
  if (bytes === undefined || bytes.some((byte) => byte > 255) || Number(bits) > 32)
    return undefined;
  return { address: bytes.reduce((sum, byte) => (sum << 8) | byte), bits: Number(bits) };
}

/** Longer than any list that a person maintains. The scheme `auth` multiplies entries. */
const entriesMax = 1_000;

/**
 * The list that a node gets for a requested one: without repetitions, and with the proven identities
 * of the client in place of the scheme `auth`. Undefined if it is invalid.
 */
export function resolveAcl(
  requested: readonly AclEntry[],
  identities: readonly Identity[],
): string | undefined {
  const [first] = requested;
  if (first === undefined || requested.length > entriesMax) return undefined;
  if (requested.length === 1 && isAnyone(first)) return toAclBlob(requested);
  const proven = identities.filter(({ scheme }) => scheme === 'digest' || scheme === 'x509');
  const resolved: AclEntry[] = [];
  for (const entry of new Map(requested.map((each) => [encodeAcl([each]), each])).values()) {
    if (entry.scheme === 'auth' && proven.length > 0)
      resolved.push(...proven.map((identity) => ({ permissions: entry.permissions, ...identity })));
    else if (isValidIdentity(entry)) resolved.push(entry);
    else return undefined;
    if (resolved.length > entriesMax) return undefined;
  }
  return toAclBlob(resolved);
}

/** True if an ACL may name it. */
export function isValidIdentity(identity: Identity): boolean {
  const { scheme, id } = identity;
  if (scheme === 'digest') return /^[^:]*:[^:]+:*$/.test(id);
  if (scheme === 'ip') return parseAddressRange(id) !== undefined;
  return scheme === 'x509' ? id.includes('=') : isAnyone(identity);
}

/** The list for clients without the permission `admin`: it does not show hashes of passwords. */
export function maskAcl(acl: readonly AclEntry[]): AclEntry[] {
  return acl.map(({ permissions, scheme, id }) => ({
    permissions,
    scheme,
    id: scheme === 'digest' ? `${id.split(':', 1)[0]}:x` : id,
  }));
}
