/** Decodes msp.FabricMSPConfig, the certificates and rules of one organisation. */

import {
  empty,
  FieldReader,
  getBytes,
  getMessage,
  getRepeatedBytes,
  getUint,
  wireTypes,
} from '../protobuf.ts';
import { proto } from '../protobuf-fields.ts';
import { decodeUtf8 } from '../x509/text.ts';

/** An organizational unit, and a certificate of the authority that may assign it. */
export type OuIdentifier = { readonly name: string; readonly certificate: Uint8Array };

/** The roles that an organizational unit can stand for. */
export type NodeRole = 'client' | 'peer' | 'admin' | 'orderer';

export type FabricMspConfig = {
  readonly name: string;
  readonly roots: readonly Uint8Array[];
  readonly intermediates: readonly Uint8Array[];
  readonly admins: readonly Uint8Array[];
  readonly revocationLists: readonly Uint8Array[];
  readonly hasSigningIdentity: boolean;
  readonly organizationalUnits: readonly OuIdentifier[];
  readonly signatureHashFamily: string;
  readonly identityHashFunction: string;
  readonly tlsRoots: readonly Uint8Array[];
  readonly tlsIntermediates: readonly Uint8Array[];
  readonly nodeOus?: {
    readonly isEnabled: boolean;
    readonly roles: Readonly<Partial<Record<NodeRole, OuIdentifier>>>;
  };
};

const fields = proto.FabricMSPConfig;

/** Fields of msp.FabricNodeOUs. */
export const roleFields: readonly (readonly [NodeRole, number])[] = [
  ['client', proto.FabricNodeOUs.clientOuIdentifier],
  ['peer', proto.FabricNodeOUs.peerOuIdentifier],
  ['admin', proto.FabricNodeOUs.adminOuIdentifier],
  ['orderer', proto.FabricNodeOUs.ordererOuIdentifier],
];

/** The key of a role in the section `NodeOUs` of an MSP folder's `config.yaml`. */
export const roleKey = (role: NodeRole): string =>
  `${role.charAt(0).toUpperCase()}${role.slice(1)}OUIdentifier`;

/** The fields of a message that must be UTF-8, and those that contain other messages. */
type Schema = {
  readonly texts?: readonly number[];
  readonly messages?: Readonly<Record<number, Schema>>;
};

const ouSchema: Schema = { texts: [proto.FabricOUIdentifier.organizationalUnitIdentifier] };
const configSchema: Schema = {
  texts: [fields.name],
  messages: {
    [fields.signingIdentity]: {
      messages: {
        [proto.SigningIdentityInfo.privateSigner]: { texts: [proto.KeyInfo.keyIdentifier] },
      },
    },
    [fields.organizationalUnitIdentifiers]: ouSchema,
    [fields.cryptoConfig]: { texts: Object.values(proto.FabricCryptoConfig) },
    [fields.fabricNodeOus]: {
      messages: Object.fromEntries(roleFields.map(([, field]) => [field, ouSchema])),
    },
  },
};

/** Undefined if the message is malformed. */
export function decodeMspConfig(bytes: Uint8Array): FabricMspConfig | undefined {
  const text = (message: Uint8Array, field: number) => decodeUtf8(getBytes(message, field));
  const ouIdentifier = (message: Uint8Array): OuIdentifier => ({
    name: text(message, proto.FabricOUIdentifier.organizationalUnitIdentifier) ?? '',
    certificate: getBytes(message, proto.FabricOUIdentifier.certificate),
  });
  if (!isWellFormed(bytes, configSchema)) return undefined;
  const hashes = getMessage(bytes, fields.cryptoConfig) ?? empty;
  const nodeOus = getMessage(bytes, fields.fabricNodeOus);
  const roles = roleFields.flatMap(([role, field]) => {
    const message = getMessage(nodeOus ?? empty, field);
    return message === undefined ? [] : [[role, ouIdentifier(message)] as const];
  });
  return {
    name: text(bytes, fields.name) ?? '',
    roots: getRepeatedBytes(bytes, fields.rootCerts),
    intermediates: getRepeatedBytes(bytes, fields.intermediateCerts),
    admins: getRepeatedBytes(bytes, fields.admins),
    revocationLists: getRepeatedBytes(bytes, fields.revocationList),
    hasSigningIdentity: getRepeatedBytes(bytes, fields.signingIdentity).length > 0,
    organizationalUnits: getRepeatedBytes(bytes, fields.organizationalUnitIdentifiers).map(
      ouIdentifier,
    ),
    signatureHashFamily: text(hashes, proto.FabricCryptoConfig.signatureHashFamily) || 'SHA2',
    identityHashFunction:
      text(hashes, proto.FabricCryptoConfig.identityIdentifierHashFunction) || 'SHA256',
    tlsRoots: getRepeatedBytes(bytes, fields.tlsRootCerts),
    tlsIntermediates: getRepeatedBytes(bytes, fields.tlsIntermediateCerts),
    ...(nodeOus && {
      nodeOus: {
        isEnabled: getUint(nodeOus, proto.FabricNodeOUs.enable) !== 0,
        roles: Object.fromEntries(roles),
      },
    }),
  };
}

/** True if all fields have correct lengths and texts, and so have the messages in them. */
export function isWellFormed(message: Uint8Array, { texts, messages }: Schema = {}): boolean {
  const reader = new FieldReader(message);
  for (; reader.number !== 0; reader.next()) {
    if (reader.wireType !== wireTypes.bytes) continue;
    const schema = messages?.[reader.number];
    if (schema !== undefined && !isWellFormed(reader.view, schema)) return false;
    if (texts?.includes(reader.number) && decodeUtf8(reader.view) === undefined) return false;
  }
  return reader.isFinished;
}
