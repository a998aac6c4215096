/** Encodes and reads whole protobuf messages by their layouts. */
import {
  bytesField,
  concat,
  equalBytes,
  FieldReader,
  fromUtf8,
  getBytes,
  getMessage,
  getRepeatedBytes,
  getUint,
  messageField,
  textField,
  uintField,
} from './protobuf.ts';
import { proto } from './protobuf-fields.ts';
import { layouts } from './protobuf-layouts.ts';

type Layouts = typeof layouts;
export type MessageName = keyof Layouts;

export type Field = {
  readonly kind: keyof Values<unknown>;
  readonly number: number;
  readonly content: MessageName | undefined;
};

/** The value of each kind of field. */
type Values<Content> = Record<'uint' | 'uint32' | 'int32', number> & {
  unread: number | undefined;
  text: string;
  texts: readonly string[];
  bytes: Content;
  message: Content | undefined;
  repeated: readonly Content[];
  map: ReadonlyMap<string, Content>;
};

/** The value of a field as it is read. Byte arrays are views of the message. */
export type ValueOf<Of> = Of extends Field
  ? Values<
      Of['content'] extends undefined ? Uint8Array : Fields<NonNullable<Of['content']>>
    >[Of['kind']]
  : never;

export type Fields<Name extends MessageName> = {
  readonly [Key in keyof Layouts[Name]]: ValueOf<Layouts[Name][Key]>;
};

/** What is encoded: fields may be left out, and embedded messages may be encoded already. */
type Input<Name extends MessageName> = {
  readonly [Key in keyof Layouts[Name]]?: Layouts[Name][Key] extends infer Of extends Field
    ? Values<Uint8Array | Input<NonNullable<Of['content']>>>[Of['kind']]
    : never;
};

export const fieldsOf = (name: MessageName) => Object.entries<Field>(layouts[name]);

/** The canonical encoding. Maps are written in their order. */
export function encodeMessage<Name extends MessageName>(
  name: Name,
  input: Input<Name>,
): Uint8Array {
  const parts = fieldsOf(name).flatMap(([key, field]) => {
    const value: unknown = Reflect.get(input, key);
    return value === undefined ? [] : encodeField(field, value);
  });
  return concat(parts);
}

function encodeField({ kind, number, content }: Field, value: unknown): Uint8Array | Uint8Array[] {
  const encode = (item: unknown): Uint8Array =>
    content === undefined || item instanceof Uint8Array
      ? (item as Uint8Array)
      : encodeMessage(content, item as object);
  switch (kind) {
    case 'text':
      return textField(number, value as string);
    case 'texts':
      return (value as string[]).map((item) => textField(number, item));
    case 'bytes':
      return bytesField(number, encode(value));
    case 'message':
      return messageField(number, encode(value));
    case 'repeated':
      return (value as unknown[]).map((item) => messageField(number, encode(item)));
    case 'map':
      return [...(value as Map<string, unknown>)].map(([key, item]) =>
        messageField(
          number,
          textField(proto.MapEntry.key, key),
          messageField(proto.MapEntry.value, encode(item)),
        ),
      );
    default:
      return uintField(number, value as number);
  }
}

/**
 * Reads a message of other software as tolerantly as `getBytes`. It must have no maps and no lists of
 * texts. `fabric/message.ts` reads all messages, and refuses malformed ones.
 */
export function readMessage<Name extends MessageName>(
  name: Name,
  message: Uint8Array,
  decodeText = fromUtf8,
): Fields<Name> {
  const readField = ({ kind, number, content }: Field): unknown => {
    const read = (bytes: Uint8Array) => (content ? readMessage(content, bytes, decodeText) : bytes);
    if (kind === 'text') return decodeText(getBytes(message, number));
    if (kind === 'bytes') return read(getBytes(message, number));
    if (kind === 'repeated') return getRepeatedBytes(message, number).map(read);
    if (kind !== 'message') return getUint(message, number);
    const embedded = getMessage(message, number);
    return embedded && read(embedded);
  };
  return readFields(name, readField);
}

/**
 * Reads one of Verbatim's own messages. Throws an Error unless it is canonical. `itemsMax` bounds its lists
 * before any item is read.
 */
export function readCanonical<Name extends MessageName>(
  name: Name,
  message: Uint8Array,
  itemsMax: Partial<Record<keyof Layouts[Name], number>> = {},
): Fields<Name> {
  const reader = new FieldReader(message);
  for (const [key, { number }] of fieldsOf(name)) {
    const countMax: number = Reflect.get(itemsMax, key) ?? 1;
    for (let count = 0; reader.number === number; reader.next())
      if (++count > countMax) throw new Error(`it has more than ${countMax} ${key}`);
  }
  const fields = reader.isFinished && readMessage(name, message);
  if (fields && equalBytes(encodeMessage(name, fields as Input<Name>), message)) return fields;
  throw new Error('it is damaged, or a later version has made it');
}

/** A message whose fields have the values that `read` returns. */
export function readFields<Name extends MessageName>(name: Name, read: (field: Field) => unknown) {
  return Object.fromEntries(
    fieldsOf(name).map(([key, field]) => [key, read(field)]),
  ) as Fields<Name>;
}
