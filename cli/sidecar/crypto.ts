/** The cryptography of the sidecar, which mostly verifies the signatures of one writer: its application. */
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import type { Crypto, PublicKey } from '../../ledger/crypto-interface.ts';
import { fromUtf8 } from '../../ledger/protobuf.ts';

let last: { readonly pem: string; readonly key: PublicKey | undefined } | undefined;

/** It keeps the last key. Only a key that is used again gets a table, with which a signature takes a sixth of the time. */
export const sidecarCrypto: Crypto = {
  ...fastestCrypto,
  publicKey(given) {
    const pem = typeof given === 'string' ? given : fromUtf8(given);
    if (last?.pem !== pem) last = { pem, key: fastestCrypto.publicKey(given) };
    return last.key;
  },
};
