/** Short names of creators and envelope types, as the REST interface and the command line show them. */

import { toHex } from '../base/text.ts';
import { ByteCache } from './byte-cache.ts';
import type { Crypto } from './crypto-interface.ts';
import { parseSerializedIdentity } from './envelope.ts';
import { parsePublicKey } from './public-key.ts';

export type Creator = {
  readonly mspId: string;
  /**
   * SHA-256 of the public key in DER (SubjectPublicKeyInfo), in hex: the same for a key and for its
   * certificates. Of a creator without an Ed25519 or P-256 key: SHA-256 of all its bytes.
   */
  readonly fingerprint: string;
};

/** Few creators sign most transactions, and parsing a key takes ten times as long as the envelope. */
const creators = new ByteCache(
  { entriesMax: 1024, keyBytesMax: 4096 },
  (creator, sha256: Crypto['sha256']): Creator => {
    const identity = parseSerializedIdentity(creator);
    const key = identity && parsePublicKey(identity.idBytes);
    return { mspId: identity?.mspId ?? '', fingerprint: toHex(sha256(key?.spki ?? creator)) };
  },
);

/** `creator`: msp.SerializedIdentity. Where the writers are `anyone`, it may be any bytes. */
export const describeCreator = (sha256: Crypto['sha256'], creator: Uint8Array): Creator =>
  creators.get(creator, sha256);

/** Names of common.HeaderType, by its value. */
export const headerTypeNames = [
  'MESSAGE',
  'CONFIG',
  'CONFIG_UPDATE',
  'ENDORSER_TRANSACTION',
  'ORDERER_TRANSACTION',
  'DELIVER_SEEK_INFO',
  'CHAINCODE_PACKAGE',
] as const;
