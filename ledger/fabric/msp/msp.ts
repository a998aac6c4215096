/**
 * Identities under the rules of Hyperledger Fabric: organisations (membership service providers,
 * MSPs), their members, and what policies require of a signer.
 */

import { ByteCache } from '../../byte-cache.ts';
import type { Crypto } from '../../crypto-interface.ts';
import { decodeUtf8, getBytes } from '../../protobuf.ts';
import { proto } from '../../protobuf-fields.ts';
import { layouts } from '../../protobuf-layouts.ts';
import { readMessage } from '../../protobuf-messages.ts';
import { FabricMsp, type Member, type MspRules } from './fabric-msp.ts';
import { isWellFormed } from './msp-config.ts';

/** One signature over one message, as Fabric's policies take it. */
export type SignedData = {
  readonly data: Uint8Array;
  /** msp.SerializedIdentity. */
  readonly identity: Uint8Array;
  readonly signature: Uint8Array;
};

export type Identity = Pick<
  Member,
  'mspId' | 'certificate' | 'key' | 'notAfterMs' | 'validate' | 'satisfies'
>;

/** The rules of an MSP, named after the capability that a channel needs for them. */
export type MspLevel = 'v1.0' | 'v1.1' | 'v1.3' | 'v1.4.3' | 'v3.0';

export interface Msp {
  readonly id: string;
  /** PEM, as in the config. */
  readonly tlsRoots: readonly Uint8Array[];
  readonly tlsIntermediates: readonly Uint8Array[];
  /** The identity with this certificate in PEM, not yet validated; undefined if there is none. */
  member(pem: Uint8Array): Identity | undefined;
}

const rules: Readonly<Record<MspLevel, MspRules>> = {
  'v1.0': { nodeOus: 'none', combinesPrincipals: false, acceptsEd25519: false },
  'v1.1': { nodeOus: 'client and peer', combinesPrincipals: false, acceptsEd25519: false },
  'v1.3': { nodeOus: 'client and peer', combinesPrincipals: true, acceptsEd25519: false },
  'v1.4.3': { nodeOus: 'all', combinesPrincipals: true, acceptsEd25519: false },
  'v3.0': { nodeOus: 'all', combinesPrincipals: true, acceptsEd25519: true },
};

const types = { fabric: 0, idemix: 1 };

/** Reads a msp.MSPConfig. Throws an Error in Fabric's words if it is invalid. */
export function readMsp(crypto: Crypto, mspConfig: Uint8Array, level: MspLevel): Msp {
  const { type: number, config } = readMessage('MSPConfig', mspConfig);
  const type = number | 0;
  if (!isWellFormed(mspConfig)) throw new Error('failed unmarshalling msp config');
  if (type === types.idemix) return idemixMsp(config, level);
  if (type !== types.fabric) throw new Error(`Setup error: unsupported msp type ${type}`);
  if (crypto.certificates === undefined)
    throw new Error('this implementation of Crypto does not support certificates');
  try {
    return new FabricMsp(crypto.certificates, config, rules[level]);
  } catch (error) {
    const { message } = error as Error;
    throw new Error(`setting up the MSP manager failed: ${message}`, { cause: error });
  }
}

/**
 * An organisation with anonymous identities (Idemix). A channel may have one, but its members cannot
 * submit transactions here: their signatures are not supported.
 */
function idemixMsp(config: Uint8Array, level: MspLevel): Msp {
  if (level === 'v1.0' || level === 'v3.0')
    throw new Error(
      'creating the MSP manager failed: Invalid *IdemixNewOpts. Version not recognized',
    );
  const id = decodeUtf8(getBytes(config, layouts.FabricMSPConfig.name.number)) ?? '';
  return { id, tlsRoots: [], tlsIntermediates: [], member: () => undefined };
}

/** The cache keeps at least so many identities, and at most twice as many. They have about 900 bytes. */
const cacheLimits = { entriesMax: 1_000, keyBytesMax: 8_192 };

/** The organisations of a channel. */
export class MspManager {
  readonly msps: readonly Msp[];
  readonly #mspById: ReadonlyMap<string, Msp>;
  readonly #identities = new ByteCache(cacheLimits, (identity) => {
    const mspId = decodeUtf8(getBytes(identity, proto.SerializedIdentity.mspid));
    const msp = mspId === undefined ? undefined : this.#mspById.get(mspId);
    return msp?.member(getBytes(identity, proto.SerializedIdentity.idBytes));
  });

  constructor(msps: readonly Msp[]) {
    this.msps = msps;
    this.#mspById = new Map(msps.map((msp) => [msp.id, msp]));
  }

  /**
   * The signer with this msp.SerializedIdentity. Undefined if its organisation is unknown, or its
   * certificate is malformed or not issued by the organisation. It may still be invalid.
   */
  identity(serializedIdentity: Uint8Array): Identity | undefined {
    return this.#identities.get(serializedIdentity);
  }
}
