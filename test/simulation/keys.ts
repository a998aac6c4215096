/**
 * Simulated signatures: a hash over a secret and the message, a hundred times cheaper than real
 * ones. Only the signer can create a signature, and everyone can verify it, because the keyring
 * knows all secrets. Public keys are real ones, so that a channel config accepts them.
 */
import { createPrivateKey, createPublicKey, hash } from 'node:crypto';
import { createBlockDataReader } from '../../ledger/bulk/block-data-reader.ts';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import type { Crypto, PublicKey, Signer } from '../../ledger/crypto-interface.ts';
import { createWorkCounts, type WorkCounts } from './work-counts.ts';

const algorithm = 'ed25519';
/** The PKCS #8 prefix of a 32-byte Ed25519 private key. */
const pkcs8Prefix = Buffer.from('302e020100300506032b657004220420', 'hex');

const emptyBytes = new Uint8Array(0);
/** Everything that an orderer signs begins with this, except blocks. */
const domainPrefix = Buffer.from('verbatim/');

/**
 * One call with a string as result. Most inputs are short, and creating a Buffer in C++ would take
 * longer.
 */
function sha256(...parts: readonly Uint8Array[]): Uint8Array {
  const [first = emptyBytes] = parts;
  const bytes = parts.length === 1 ? first : Buffer.concat(parts);
  return Buffer.from(hash('sha256', bytes, 'binary'), 'binary');
}

/** Shared by all runs of one process. */
const publicKeyCache = new Map<string, string>();

function publicKeyOf(secret: Uint8Array): string {
  const secretHex = Buffer.from(secret).toString('hex');
  const cached = publicKeyCache.get(secretHex);
  if (cached !== undefined) return cached;
  const der = Buffer.concat([pkcs8Prefix, secret]);
  const key = createPrivateKey({ key: der, format: 'der', type: 'pkcs8' });
  const pem = createPublicKey(key).export({ format: 'pem', type: 'spki' }).toString();
  publicKeyCache.set(secretHex, pem);
  return pem;
}

const { dataHash, envelopeIds } = createBlockDataReader(sha256);

export class Keyring implements Crypto {
  readonly sha256 = sha256;
  readonly dataHash = dataHash;
  readonly envelopeIds = envelopeIds;
  readonly #keys = new Map<string, PublicKey>();
  readonly #signers = new Map<string, Signer>();
  readonly #work: WorkCounts;

  constructor(work = createWorkCounts()) {
    this.#work = work;
  }

  /**
   * Returns the signer for a name. The same name gives the same key. The layout of a counter's
   * report needs signatures of the real length.
   */
  signer(name: string, hasRealLength = false): Signer {
    const secret = sha256(Buffer.from(name));
    const publicKeyPem = publicKeyOf(secret);
    const sign = (message: Uint8Array): Uint8Array => {
      const digest = sha256(secret, message);
      return hasRealLength ? Buffer.concat([digest, digest]) : digest;
    };
    this.#keys.set(publicKeyPem, {
      algorithm,
      verify: (message, signature) => {
        this.#work.verifications++;
        return this.isSignedBy(publicKeyPem, message, signature);
      },
    });
    const signer = { algorithm, publicKeyPem, sign } as const;
    this.#signers.set(publicKeyPem, signer);
    return signer;
  }

  /** Returns the signer of the orderer with this public key. Its signatures are counted. */
  signerOf(publicKeyPem: string): Signer | undefined {
    const signer = this.#signers.get(publicKeyPem);
    if (signer === undefined) return undefined;
    const sign = (message: Uint8Array): Uint8Array => {
      const isBlock = !domainPrefix.equals(message.subarray(0, domainPrefix.length));
      this.#work[isBlock ? 'blockSignatures' : 'otherSignatures']++;
      return signer.sign(message);
    };
    return { ...signer, sign };
  }

  /** Verifies a signature without counting that as work of an orderer. */
  isSignedBy(publicKeyPem: string, message: Uint8Array, signature: Uint8Array): boolean {
    const expected = this.#signers.get(publicKeyPem)?.sign(message);
    return expected !== undefined && Buffer.compare(expected, signature) === 0;
  }

  /** The same keys for a Byzantine orderer that takes every signature for valid. */
  credulous(): Crypto {
    const publicKey = (pem: Uint8Array | string) => {
      const key = this.publicKey(pem);
      return key && { ...key, verify: () => true };
    };
    return { sha256, dataHash, envelopeIds, publicKey };
  }

  publicKey(pem: Uint8Array | string): PublicKey | undefined {
    return this.#keys.get(typeof pem === 'string' ? pem : Buffer.from(pem).toString());
  }
}

/** The entry of an orderer in a channel config. */
export function consenterOf({ publicKeyPem }: Signer, id: number): ConsenterEntry {
  return {
    id: id + 1,
    host: 'localhost',
    port: 8001 + id,
    mspId: 'OrdererMSP',
    identity: publicKeyPem,
  };
}
