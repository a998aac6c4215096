/** Decodes msp.FabricMSPConfig, the certificates and rules of one organisation. */

import { decodeUtf8, FieldReader, wireTypes } from '../../protobuf.ts';
import { type Fields, fieldsOf, type MessageName, readMessage } from '../../protobuf-messages.ts';

export type FabricMspConfig = Fields<'FabricMSPConfig'>;
export type OuIdentifier = Fields<'FabricOUIdentifier'>;

/** The roles that an organizational unit can stand for. */
export const nodeRoles = ['client', 'peer', 'admin', 'orderer'] as const;
export type NodeRole = (typeof nodeRoles)[number];

/** The field of a role in msp.FabricNodeOUs. */
export const roleField = (role: NodeRole) => `${role}OuIdentifier` as const;

/** The key of a role in the section `NodeOUs` of an MSP folder's `config.yaml`. */
export const roleKey = (role: NodeRole): string =>
  `${role.charAt(0).toUpperCase()}${role.slice(1)}OUIdentifier`;

/** Undefined if the message is malformed. */
export function decodeMspConfig(bytes: Uint8Array): FabricMspConfig | undefined {
  if (!isWellFormed(bytes, 'FabricMSPConfig')) return undefined;
  return readMessage('FabricMSPConfig', bytes, (text) => decodeUtf8(text) ?? '');
}

/** True if all fields have correct lengths, and so have the texts and messages of this layout. */
export function isWellFormed(message: Uint8Array, name?: MessageName): boolean {
  const fields = name ? fieldsOf(name) : [];
  const reader = new FieldReader(message);
  for (; reader.number !== 0; reader.next()) {
    if (reader.wireType !== wireTypes.bytes) continue;
    const field = fields.find(([, { number }]) => number === reader.number)?.[1];
    if (field?.content && !isWellFormed(reader.view, field.content)) return false;
    if (field?.kind === 'text' && decodeUtf8(reader.view) === undefined) return false;
  }
  return reader.isFinished;
}
