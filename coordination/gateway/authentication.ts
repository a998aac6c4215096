/**
 * The requests `auth` and `sasl` of one connection. The gateway checks the proof, and has the identity
 * ordered, so that all gateways check the session's writes alike. A client proves its identities again
 * on each connection.
 */

import type { JuteReader } from '../../ledger/coordination/jute.ts';
import type { Log } from '../chain/log.ts';
import {
  createNonce,
  encodeChallenge,
  parseDirectives,
  verifyResponse,
} from '../sasl/digest-md5.ts';
import { superIdentity } from '../state/acl.ts';
import { fitsSession } from '../state/sessions.ts';
import { saslIdentities } from '../state/stored-acls.ts';
import { type Code, codes, type Identity, opcodes } from '../wire/protocol.ts';
import { digestOf } from './identities.ts';
import type { LimitLog } from './limit-log.ts';
import type { ServedClient } from './served-client.ts';

export type SaslOptions = {
  /** Undefined for an unknown user. */
  readonly passwordOf: (user: string) => string | undefined;
  /** The users that have all permissions. */
  readonly superUsers?: readonly string[] | undefined;
  /** True if clients are served only after they have authenticated with SASL. */
  readonly isRequired?: boolean | undefined;
};

/** What the connections of a gateway share. */
export type AuthenticationPort = {
  /** The ID of the scheme `digest` that has all permissions. */
  readonly superDigest: string | undefined;
  readonly sasl: SaslOptions | undefined;
  readonly log: Log;
  readonly limitLog: LimitLog;
  readonly totals: { authenticationFailures: number };
};

type AddIdentity = (identity: Identity, onResult: (code: Code) => void) => void;
/** `token`: of a reply to `sasl`. */
type Finish = (code: Code, token?: Uint8Array) => void;

const loggedUserLengthMax = 100;
const opcodesBeforeSasl: readonly number[] = [opcodes.sasl, opcodes.auth, opcodes.closeSession];

export class Authentication {
  /** True while the client must still authenticate before it is served. */
  isPending: boolean;
  readonly #port: AuthenticationPort;
  readonly #client: ServedClient;
  readonly #addIdentity: AddIdentity;
  /** Of the challenge that the client has not answered yet. */
  #nonce: string | undefined;

  constructor(port: AuthenticationPort, client: ServedClient, addIdentity: AddIdentity) {
    this.isPending = port.sasl?.isRequired === true;
    this.#port = port;
    this.#client = client;
    this.#addIdentity = addIdentity;
  }

  /** False if the request must be refused, which is logged. */
  admits(opcode: number): boolean {
    if (!this.isPending || opcodesBeforeSasl.includes(opcode)) return true;
    this.#logFailure('the gateway requires SASL, and the client has sent a request without it');
    return false;
  }

  auth(request: JuteReader, finish: Finish): void {
    const identities = readProof(request, this.#client.identities, this.#port.superDigest);
    if (identities !== undefined) this.#addAll(identities, finish);
    else this.#fail(finish, 'the scheme is neither digest nor one that the connection has proved');
  }

  sasl(request: JuteReader, finish: Finish): void {
    const { sasl } = this.#port;
    const [token, nonce] = [request.buffer(), this.#nonce];
    this.#nonce = undefined;
    if (nonce === undefined || sasl === undefined) {
      this.#challenge(token, finish);
      return;
    }
    const verdict = verifyResponse(token, nonce, sasl.passwordOf);
    if (verdict.kind === 'failed') {
      this.#fail(finish, verdict.reason, verdict.user);
      return;
    }
    const extra = sasl.superUsers?.includes(verdict.user) ? [superIdentity] : [];
    this.#addAll([...saslIdentities(verdict.user), ...extra], (code) => {
      if (code === codes.ok) this.isPending = false;
      finish(code, code === codes.ok ? verdict.token : undefined);
    });
  }

  /**
   * ZooKeeper's protocol does not name the mechanism. The first token of DIGEST-MD5 is empty, or a
   * response to an earlier challenge, which gets a new one (RFC 2831 §2.2.2).
   */
  #challenge(token: Buffer, finish: Finish): void {
    if (token.length > 0 && !parseDirectives(token)?.has('response'))
      this.#fail(finish, 'the SASL mechanism is not DIGEST-MD5; Kerberos is not supported');
    else if (this.#port.sasl === undefined)
      this.#fail(finish, 'the client uses SASL, and the gateway was started without --sasl-users');
    else {
      this.#nonce = createNonce();
      finish(codes.ok, encodeChallenge(this.#nonce));
    }
  }

  #addAll(identities: readonly Identity[], finish: (code: Code) => void): void {
    let [remaining, firstFailure]: [number, Code] = [identities.length, codes.ok];
    const onResult = (code: Code): void => {
      if (firstFailure === codes.ok) firstFailure = code;
      if (--remaining > 0) return;
      if (firstFailure === codes.authFailed) this.#port.limitLog.report('identities', this.#client);
      finish(firstFailure);
    };
    for (const identity of identities) {
      // The state machine would refuse it, too, but only after it has taken room in the chain.
      if (fitsSession(identity)) this.#addIdentity(identity, onResult);
      else onResult(codes.authFailed);
    }
  }

  #fail(finish: Finish, reason: string, user?: string): void {
    this.#logFailure(reason, user);
    finish(codes.authFailed);
  }

  #logFailure(reason: string, name?: string): void {
    const { address: client, session } = this.#client;
    const user = name?.slice(0, loggedUserLengthMax);
    this.#port.totals.authenticationFailures++;
    this.#port.log({
      level: 'warn',
      message: 'authentication failed',
      reason,
      user,
      client,
      session,
    });
  }
}

/**
 * The identities that a request `auth` proves; undefined if it fails. `superDigest`: the digest that
 * has all permissions.
 */
function readProof(
  request: JuteReader,
  known: readonly Identity[],
  superDigest: string | undefined,
): Identity[] | undefined {
  request.int(); // unused by ZooKeeper, too
  const [scheme, credentials] = [request.text(), request.buffer()];
  if (!request.isValid) return undefined;
  if (scheme !== 'digest') {
    const proven = known.find((identity) => identity.scheme === scheme);
    return proven && [proven];
  }
  const id = digestOf(credentials);
  return id === superDigest ? [superIdentity, { scheme, id }] : [{ scheme, id }];
}
