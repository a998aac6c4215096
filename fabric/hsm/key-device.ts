/** A device with keys, as the main thread (`token.ts`) and the threads of the channels (`token-port.ts`) see it. */
import type { X509Certificate } from 'node:crypto';
import { curveOf } from '../../ledger/crypto/node.ts';
import type { OrdererSigner, Purpose } from '../../orderer/signing/orderer-signer.ts';

/** A key is named by its public key in PEM. */
export interface KeyDevice {
  /** Why the device cannot sign with this key now. */
  problemOf(key: string): string | undefined;
  /** Resolves to undefined if it has not signed. */
  sign(key: string, message: Uint8Array, purpose: Purpose): Promise<Uint8Array | undefined>;
}

/** For commands that only read the files of an orderer. */
const closedDevice: KeyDevice = {
  problemOf: () => 'the HSM is not open',
  sign: async () => undefined,
};

/** The signer for the key of this certificate. Throws unless that is a key for ECDSA. */
export function signerInDevice(
  { publicKey }: X509Certificate,
  device = closedDevice,
): OrdererSigner {
  const algorithm = curveOf(publicKey);
  if (algorithm === undefined)
    throw new Error(`a key in an HSM must be for ECDSA, not ${publicKey.asymmetricKeyType}`);
  const key = String(publicKey.export({ type: 'spki', format: 'pem' }));
  return {
    algorithm,
    publicKeyPem: key,
    device: {
      get problem() {
        return device.problemOf(key);
      },
    },
    // A copy, because a view would be sent to another thread with its whole buffer.
    sign: (message, purpose = 'ordering') => device.sign(key, Uint8Array.from(message), purpose),
  };
}
