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

const roleFields: readonly (readonly [NodeRole, number])[] = [
  ['client', 2],
  ['peer', 3],
  ['admin', 4],
  ['orderer', 5],
];

/** The fields of a message that must be UTF-8, and those that contain other messages. */
type Schema = {
  readonly texts?: readonly number[];
  readonly messages?: Readonly<Record<number, Schema>>;
};

const ouSchema: Schema = { texts: [2] };
const configSchema: Schema = {
  texts: [1],
  messages: {
    6: { messages: { 2: { texts: [1] } } },
    7: ouSchema,
    8: { texts: [1, 2] },
    11: { messages: { 2: ouSchema, 3: ouSchema, 4: ouSchema, 5: ouSchema } },
  },
};

/** Undefined if the message is malformed. */
export function decodeMspConfig(bytes: Uint8Array): FabricMspConfig | undefined {
  const text = (message: Uint8Array, field: number) => decodeUtf8(getBytes(message, field));
  const ouIdentifier = (message: Uint8Array): OuIdentifier => ({
    name: text(message, 2) ?? '',
    certificate: getBytes(message, 1),
  });
  if (!isWellFormed(bytes, configSchema)) return undefined;
  const hashes = getMessage(bytes, 8) ?? empty;
  const nodeOus = getMessage(bytes, 11);
  const roles = roleFields.flatMap(([role, field]) => {
    const message = getMessage(nodeOus ?? empty, field);
    return message === undefined ? [] : [[role, ouIdentifier(message)] as const];
  });
  return {
    name: text(bytes, 1) ?? '',
    roots: getRepeatedBytes(bytes, 2),
    intermediates: getRepeatedBytes(bytes, 3),
    admins: getRepeatedBytes(bytes, 4),
    revocationLists: getRepeatedBytes(bytes, 5),
    hasSigningIdentity: getRepeatedBytes(bytes, 6).length > 0,
    organizationalUnits: getRepeatedBytes(bytes, 7).map(ouIdentifier),
    signatureHashFamily: text(hashes, 1) || 'SHA2',
    identityHashFunction: text(hashes, 2) || 'SHA256',
    tlsRoots: getRepeatedBytes(bytes, 9),
    tlsIntermediates: getRepeatedBytes(bytes, 10),
    ...(nodeOus && {
      nodeOus: { isEnabled: getUint(nodeOus, 1) !== 0, roles: Object.fromEntries(roles) },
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
