/**
 * Signs with a token through its PKCS #11 library, in the process of `token-main.ts`. Token and keys are found as
 * Fabric finds them. Sessions are opened as they are needed, and replaced after any error.
 */
import { createHash, createPublicKey, type KeyObject, verify } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type Pkcs11 from 'pkcs11js';
import { attempt } from '../../base/attempt.ts';
import { curveOf } from '../../ledger/crypto/node.ts';
import { toLowSignature } from '../../ledger/crypto/strict-ecdsa.ts';

/** The section `General.BCCSP.PKCS11`. */
export type TokenSettings = {
  readonly library: string;
  readonly label: string;
  readonly pin: string;
  /** See `refused-pin.ts`. */
  readonly pinAttempt: number;
  /** True once the token has accepted the PIN, in this process or an earlier one. */
  readonly isPinProved?: boolean;
  /** The `CKA_ID` of keys, as text, by their SKI in hex. */
  readonly keyIds: ReadonlyMap<string, string>;
  /** That of all other keys. If it is empty, their `CKA_ID` is their SKI. */
  readonly altId: string;
};

/** The PIN must not be tried again, because tokens lock it after a few attempts. */
export class PinError extends Error {}

type Key = { readonly handle: Buffer; readonly publicKey: KeyObject };

/** The pauses after failed attempts. A lost session needs none, and the switch to a second HSM takes a moment. */
const retryPausesMs = [0, 100, 400];
/** r ‖ s on P-521. */
const signatureBytesMax = 132;

export class Sessions {
  readonly #binding: typeof Pkcs11;
  readonly #library: Pkcs11.PKCS11;
  readonly #settings: TokenSettings;
  readonly #idle: Buffer[] = [];
  /** The signatures that the token is making, each in a session of its own. */
  readonly #signing = new Set<Promise<unknown>>();
  /** By public key in PEM. */
  readonly #keys = new Map<string, Key>();
  #pinError: PinError | undefined;
  #isPinProved: boolean;

  /** Throws if the library cannot be used. */
  constructor(binding: typeof Pkcs11, settings: TokenSettings) {
    this.#binding = binding;
    this.#settings = settings;
    this.#isPinProved = settings.isPinProved === true;
    this.#library = withFunctionNames(new binding.PKCS11());
    try {
      this.#library.load(settings.library);
    } catch (error) {
      throw new Error(`General.BCCSP.PKCS11.Library cannot be loaded: ${(error as Error).message}`);
    }
    this.#library.C_Initialize({ flags: binding.CKF_OS_LOCKING_OK });
  }

  /** The signature in DER, with a low s. Rejects with the error of the last attempt. */
  async sign(key: string, message: Uint8Array): Promise<Uint8Array> {
    for (let failures = 0; ; failures++) {
      try {
        return await this.#signOnce(key, message);
      } catch (error) {
        const pauseMs = retryPausesMs[failures];
        if (pauseMs === undefined || error instanceof PinError) throw error;
        await sleep(pauseMs);
      }
    }
  }

  /** Frees the sessions in the HSM, which may have few. */
  async close(): Promise<void> {
    await Promise.allSettled(this.#signing);
    attempt(() => this.#library.C_Finalize());
  }

  async #signOnce(pem: string, message: Uint8Array): Promise<Uint8Array> {
    let session = this.#takeSession();
    for (; session === undefined; session = this.#takeSession()) await Promise.race(this.#signing);
    const signing = this.#signIn(session, pem, message);
    const ended: Promise<unknown> = signing.catch(() => {}).then(() => this.#signing.delete(ended));
    this.#signing.add(ended);
    return signing;
  }

  /** Leaves the session idle or closed. */
  async #signIn(session: Buffer, pem: string, message: Uint8Array): Promise<Uint8Array> {
    try {
      const { handle, publicKey } = this.#keys.get(pem) ?? this.#findKey(session, pem);
      // Fabric signs the SHA-256 of a message on all curves.
      const digest = createHash('sha256').update(message).digest();
      this.#library.C_SignInit(session, { mechanism: this.#binding.CKM_ECDSA }, handle);
      const compact = await this.#library.C_SignAsync(
        session,
        digest,
        Buffer.alloc(signatureBytesMax),
      );
      // The other orderers would ban this one for an invalid signature.
      if (!verify('sha256', message, { key: publicKey, dsaEncoding: 'ieee-p1363' }, compact))
        throw new Error('its signature does not fit the certificate in signcerts');
      this.#idle.push(session);
      return toLowSignature(curveOf(publicKey)!, compact);
    } catch (error) {
      // The token may have lost all sessions, and with them the login and the handles of the keys.
      for (const each of [session, ...this.#idle.splice(0)]) this.#closeSession(each);
      this.#keys.clear();
      throw error;
    }
  }

  /** Undefined if the token allows no further session, and one will be free soon. */
  #takeSession(): Buffer | undefined {
    try {
      return this.#idle.pop() ?? this.#openSession();
    } catch (error) {
      if (nameOf(error) === 'CKR_SESSION_COUNT' && this.#signing.size > 0) return undefined;
      throw error;
    }
  }

  #openSession(): Buffer {
    if (this.#pinError !== undefined) throw this.#pinError;
    const { CKF_SERIAL_SESSION, CKF_RW_SESSION, CKF_USER_PIN_FINAL_TRY, CKU_USER } = this.#binding;
    const slot = this.#findSlot();
    // This holds even if the record of a refusal is lost with each start, as in a container without a volume.
    if (!this.#isPinProved && this.#library.C_GetTokenInfo(slot).flags & CKF_USER_PIN_FINAL_TRY)
      throw new Error(
        'a further wrong PIN would lock it, so log in once with the tool of its vendor',
      );
    // Fabric's sessions may write, so libraries that refuse other ones work there.
    const session =
      attempt(() => this.#library.C_OpenSession(slot, CKF_SERIAL_SESSION)) ??
      this.#library.C_OpenSession(slot, CKF_SERIAL_SESSION | CKF_RW_SESSION);
    try {
      this.#library.C_Login(session, CKU_USER, this.#settings.pin);
    } catch (error) {
      const name = nameOf(error);
      if (name === 'CKR_USER_ALREADY_LOGGED_IN') return session;
      this.#closeSession(session);
      // A vendor may have a number of its own for a wrong PIN.
      if (name.startsWith('CKR_PIN_') || (name === 'CKR_VENDOR_DEFINED' && !this.#isPinProved))
        this.#pinError = new PinError(
          `it refuses General.BCCSP.PKCS11.Pin (${(error as Error).message})`,
        );
      throw this.#pinError ?? error;
    }
    this.#isPinProved = true;
    return session;
  }

  #closeSession(session: Buffer): void {
    attempt(() => this.#library.C_CloseSession(session)); // It may be lost already.
  }

  /** The first one whose token has the label. */
  #findSlot(): Buffer {
    const labelOf = (slot: Buffer) => attempt(() => this.#library.C_GetTokenInfo(slot).label);
    const slot = this.#library
      .C_GetSlotList(true)
      .find((each) => labelOf(each)?.replace(/[ \0]+$/, '') === this.#settings.label);
    if (slot === undefined) throw new Error('the library finds no token with this label');
    return slot;
  }

  #findKey(session: Buffer, pem: string): Key {
    const { CKA_CLASS, CKA_ID, CKO_PRIVATE_KEY } = this.#binding;
    const publicKey = createPublicKey(pem);
    const ski = skiOf(publicKey);
    const text = this.#settings.keyIds.get(ski.toString('hex')) ?? this.#settings.altId;
    const id = text === '' ? ski : Buffer.from(text);
    this.#library.C_FindObjectsInit(session, [
      { type: CKA_CLASS, value: CKO_PRIVATE_KEY },
      { type: CKA_ID, value: id },
    ]);
    const [handle] = this.#library.C_FindObjects(session, 1);
    this.#library.C_FindObjectsFinal(session);
    if (handle === undefined) {
      const name = text === '' ? `${ski.toString('hex')}, the SKI of the certificate` : `"${text}"`;
      throw new Error(`it has no private key with the ID ${name}`);
    }
    this.#keys.set(pem, { handle, publicKey });
    return { handle, publicKey };
  }
}

/** The name of the value that the library has returned, such as `CKR_PIN_LOCKED`. */
const nameOf = (error: unknown): string => /CKR_\w+/.exec((error as Error).message)?.[0] ?? '';

/** The binding's errors have only that name. A vendor's manual explains its own errors by function and number. */
function withFunctionNames(library: Pkcs11.PKCS11): Pkcs11.PKCS11 {
  const call = (name: string, args: unknown[]): unknown => {
    const explain = (error: Error & { code?: number }): never => {
      if (!error.code) throw error;
      throw new Error(`${name} returns ${nameOf(error)}, 0x${error.code.toString(16)}`);
    };
    try {
      const result = Reflect.get(library, name).apply(library, args);
      return result instanceof Promise ? result.catch(explain) : result;
    } catch (error) {
      return explain(error as Error);
    }
  };
  return new Proxy(library, {
    get:
      (_, name: string) =>
      (...args: unknown[]) =>
        call(name, args),
  });
}

/** Fabric's identifier of a key: SHA-256 of its uncompressed point, whatever the certificate's extension says. */
function skiOf(publicKey: KeyObject): Buffer {
  const { x = '', y = '' } = publicKey.export({ format: 'jwk' });
  const point = Buffer.concat([
    Buffer.of(4),
    Buffer.from(x, 'base64url'),
    Buffer.from(y, 'base64url'),
  ]);
  return createHash('sha256').update(point).digest();
}
