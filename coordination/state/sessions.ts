/** The life of a session: its connections, identities, kept replies and end. */
import { compareText } from '../wire/paths.ts';
import { type Code, codes, type Identity } from '../wire/protocol.ts';
import type { Operation } from './operations.ts';
import { limits, type Reply, replyBytes, type Session, type State } from './state.ts';
import type { Transaction } from './transaction.ts';

const passwordHashBytes = 32;

/** False if the identity is too long. */
export const fitsSession = ({ scheme, id }: Identity): boolean =>
  scheme.length + id.length <= limits.identityLength;

function areWithinLimits(identities: readonly Identity[]): boolean {
  return identities.length <= limits.identitiesPerSession && identities.every(fitsSession);
}

/** Opens a session, or moves one to this gateway. An unknown one is never replaced by a new one. */
export function connect(
  state: State,
  gateway: number,
  { session: id, passwordHash, timeoutMs, identities }: Extract<Operation, { kind: 'connect' }>,
): Session | Code {
  if (timeoutMs <= 0 || passwordHash.length !== passwordHashBytes || !areWithinLimits(identities))
    return codes.badArguments;
  if (id === 0 && state.sessions.size >= state.limits.sessions) return codes.quotaExceeded;
  const session = id === 0 ? addSession(state, ++state.zxid, passwordHash) : state.sessions.get(id);
  if (session?.passwordHash !== passwordHash) return codes.sessionExpired;
  session.gateway = gateway;
  session.timeoutMs = timeoutMs;
  session.identities = identities;
  session.connections++;
  return session;
}

export function addSession(state: State, id: number, passwordHash: string): Session {
  const session: Session = {
    id,
    passwordHash,
    timeoutMs: 0,
    gateway: 0,
    connections: 0,
    identities: [],
    lastNumber: 0,
    replies: new Map(),
    replyBytes: 0,
  };
  state.sessions.set(id, session);
  return session;
}

export function authenticate(session: Session, identity: Identity): Code {
  const { identities } = session;
  if (identities.some(({ scheme, id }) => scheme === identity.scheme && id === identity.id))
    return codes.ok;
  if (!areWithinLimits([...identities, identity])) return codes.authFailed;
  session.identities = [...identities, identity];
  return codes.ok;
}

/** The operation that ends a session, unless its client or its gateway is heard after this state. */
export function expiryOf({ gateways }: State, { id, gateway, connections }: Session): Operation {
  return {
    kind: 'expire',
    session: id,
    connections,
    lastBundle: gateways.get(gateway)!.lastBundle,
  };
}

/** Deletes the session and its ephemeral nodes. */
export function endSession(state: State, session: Session, transaction: Transaction): void {
  const { tree } = state;
  for (const path of [...tree.ephemeralsOf(session.id)].sort(compareText))
    transaction.delete(tree.get(path)!);
  state.replyBytes -= session.replyBytes;
  state.sessions.delete(session.id);
}

/** Keeps the reply to a request that the client may send again, if there is room. */
export function keepReply(state: State, session: Session, number: number, reply: Reply): void {
  const bytes = replyBytes(reply);
  const hasRoom =
    session.replyBytes + bytes <= limits.replyBytesPerSession &&
    state.replyBytes + bytes <= limits.replyBytes;
  if (!hasRoom) return;
  session.replies.set(number, reply);
  session.replyBytes += bytes;
  state.replyBytes += bytes;
}

/** The client has received the replies up to this number. */
export function dropReplies(state: State, session: Session, received: number): void {
  for (const [number, reply] of session.replies) {
    if (number > received) return;
    session.replies.delete(number);
    session.replyBytes -= replyBytes(reply);
    state.replyBytes -= replyBytes(reply);
  }
}
