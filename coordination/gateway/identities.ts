/** The identities that a client proves to its gateway. Passwords never leave the gateway. */
import { createHash } from 'node:crypto';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { toJavaAddress } from '../state/ipv6.ts';
import { fitsSession } from '../state/sessions.ts';
import { fromStored, toClientAcl } from '../state/stored-acls.ts';
import type { AclEntry, Identity } from '../wire/protocol.ts';
import { misreadScheme } from './borrowed-identities.ts';
import { misreadSubject, subjectSpellings } from './subject-name.ts';

export const addressOf = (socket: Socket): string =>
  (socket.remoteAddress ?? '').replace(/^::ffff:/, '');

/**
 * The address of the client, and the subject of its certificate if that was verified. The scheme `auth`
 * puts each spelling of the subject into an ACL, so that the node is reachable through earlier gateways, too.
 */
export function connectionIdentities(socket: Socket): Identity[] {
  const certificate =
    socket instanceof TLSSocket && socket.authorized && socket.getPeerX509Certificate();
  const subjects = (certificate ? subjectSpellings(certificate) : [])
    .map((id) => ({ scheme: 'x509', id }))
    .filter((identity) => fromStored(identity) === undefined);
  // Java's spelling can be twice as long. The session is refused only if no spelling fits.
  const fitting = subjects.filter(fitsSession);
  const address = { scheme: 'ip', id: toJavaAddress(addressOf(socket)) };
  const id = certificate ? misreadSubject(certificate) : undefined;
  const misread = id === undefined ? [] : [{ scheme: misreadScheme, id }].filter(fitsSession);
  return [address, ...(fitting.length > 0 ? fitting : subjects), ...misread];
}

/** The spellings of the subject among the identities of a session, ZooKeeper's first. */
const subjectsIn = (identities: readonly Identity[]): Identity[] =>
  identities.filter((identity) => identity.scheme === 'x509' && fromStored(identity) === undefined);

/** The identities that ZooKeeper would give this client. */
export function shownIdentities(identities: readonly Identity[]): Identity[] {
  const [subject] = subjectsIn(identities);
  const isCertificate = ({ scheme }: Identity) => scheme === 'x509' || scheme === misreadScheme;
  return identities.filter((identity) => !isCertificate(identity) || identity === subject);
}

/** A stored ACL as this client sees it: without entries that repeat its subject in another spelling. */
export function shownAcl(acl: readonly AclEntry[], identities: readonly Identity[]): AclEntry[] {
  const [subject, ...others] = subjectsIn(identities).map(({ id }) => id);
  const ofSubject = acl.filter(({ scheme, id }) => scheme === 'x509' && id === subject);
  const isRepeated = ({ scheme, id, permissions }: AclEntry): boolean =>
    scheme === 'x509' &&
    others.includes(id) &&
    ofSubject.some((entry) => entry.permissions === permissions);
  return toClientAcl(acl.filter((entry) => !isRepeated(entry)));
}

/** The ID in an ACL of the scheme `digest`, for `user:password`. */
export function digestOf(credentials: Uint8Array): string {
  const [user] = Buffer.from(credentials).toString().split(':', 1);
  return `${user}:${createHash('sha1').update(credentials).digest('base64')}`;
}
