/** Requests as lists of fields, so that a failed test can print them. */

import { type AclEntry, opcodes } from '../../../coordination/wire/protocol.ts';
import type { JuteWriter } from '../../../ledger/coordination/jute.ts';
import { jute } from '../raw-client.ts';

/** A number is an int, a string a text, and an array a list. */
export type Field =
  number | boolean | string | null | { readonly long: number } | AclEntry | readonly Field[];

export type Request = { readonly opcode: number; readonly fields: readonly Field[] };

export const request = (opcode: number, ...fields: readonly Field[]): Request => ({
  opcode,
  fields,
});

/** A `multi` or a `multiRead`. */
export function withParts(opcode: number, parts: readonly Request[]): Request {
  const fields = parts.flatMap((part) => [part.opcode, false, -1, ...part.fields]);
  return request(opcode, ...fields, opcodes.error, true, -1);
}

function writeField(writer: JuteWriter, field: Field): JuteWriter {
  if (field === null) return writer.blob(null);
  if (typeof field === 'number') return writer.int(field);
  if (typeof field === 'boolean') return writer.bool(field);
  if (typeof field === 'string') return writer.text(field);
  if ('long' in field) return writer.long(field.long);
  if ('scheme' in field) return writer.int(field.permissions).text(field.scheme).text(field.id);
  return writer.list(field, writeField);
}

export const bodyOf = ({ fields }: Request): JuteWriter =>
  fields.reduce<JuteWriter>(writeField, jute());

export function describeRequest({ opcode, fields }: Request): string {
  const [name] = Object.entries(opcodes).find(([, value]) => value === opcode) ?? [opcode];
  return `${name} ${JSON.stringify(fields)}`;
}
