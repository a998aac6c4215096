/** Opens or continues the session that the first frame of a connection asks for. */
import { createHash, randomBytes } from 'node:crypto';
import type { Follower } from '../chain/follower.ts';
import type { Lane } from '../chain/sequencer.ts';
import type { Result } from '../state/execute.ts';
import {
  type ConnectRequest,
  encodeConnectResponse,
  expiredResponse,
  passwordBytes,
} from '../wire/handshake.ts';
import { codes } from '../wire/protocol.ts';
import type { Admission } from './admission.ts';
import { connectionIdentities } from './identities.ts';
import type { ServedClient } from './served-client.ts';

export type OpeningPort = {
  readonly follower: Follower;
  readonly admission: Admission;
  /** Closes the connection that the session has at this gateway, if any. */
  disconnect(session: number): void;
};

/** No session has the ID 0, so this has no effect. Its result follows all earlier writes. */
const emptyOperation = { kind: 'request', session: 0, bytes: new Uint8Array() } as const;

/** Ends with `onOpened`, or closes the connection. */
export function openSession(
  { follower, admission, disconnect }: OpeningPort,
  connection: ServedClient,
  lane: Lane,
  request: ConnectRequest,
): void {
  const { hasReadOnlyFlag } = request;
  const { timeoutMs, socket, network } = connection;
  const isNew = request.session === 0;
  const password = isNew ? randomBytes(passwordBytes) : request.password;
  const passwordHash = createHash('sha256').update(password).digest().toString('latin1');
  const { state } = follower.appliedChain;
  const hasPassword = (): boolean =>
    state.sessions.get(request.session)?.passwordHash === passwordHash;
  const expire = (): void =>
    connection.end(encodeConnectResponse(expiredResponse, hasReadOnlyFlag));

  const onResult = ({ code, session }: Result): void => {
    if (code === codes.ok && isNew) admission.onSessionOpened(session, network);
    if (connection.isClosed) return;
    if (follower.obstacle !== undefined) connection.close(follower.obstacle);
    else if (code === codes.sessionExpired) expire();
    else if (code !== codes.ok)
      connection.closeAtLimit(code === codes.quotaExceeded ? 'sessions' : 'identities');
    else {
      const response = { session, password, timeoutMs };
      connection.onOpened(session, encodeConnectResponse(response, hasReadOnlyFlag));
    }
  };

  const submit = (): void => {
    // `connect` resets the identities, so no write of the old connection may be ordered after it.
    if (hasPassword()) disconnect(request.session);
    const identities = connectionIdentities(socket);
    const { session } = request;
    const operation = { kind: 'connect', session, passwordHash, timeoutMs, identities } as const;
    follower.sequencer.submit(lane, operation, onResult);
  };

  const onCaughtUp = (): void => {
    if (connection.isClosed) return;
    if (follower.obstacle !== undefined) connection.close(follower.obstacle);
    else if (request.lastZxid <= state.zxid) submit();
    else if (isNew || hasPassword())
      connection.close('the client has seen writes that this chain does not have');
    else expire();
  };

  // A gateway that is catching up passes through states that the end of the chain no longer has.
  const { hasCaughtUp } = follower.sequencer;
  const obstacle = hasCaughtUp ? follower.obstacle : undefined;
  if (obstacle !== undefined) connection.close(obstacle);
  else if (!Number.isSafeInteger(request.session)) expire();
  else {
    const limit = admission.admit(connection, isNew);
    if (limit !== undefined) connection.closeAtLimit(limit);
    else if (hasCaughtUp && request.lastZxid <= state.zxid) submit();
    else follower.sequencer.submit(lane, emptyOperation, onCaughtUp);
  }
}
