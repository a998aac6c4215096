/** The notes and verifier keys of c2sp.org/signed-note, with Ed25519 keys. */
import { toBase64, toHex } from '../base/text.ts';
import { concat, toUtf8 } from '../ledger/protobuf.ts';
import type { Sha256 } from './merkle.ts';
import { InvalidText, parseBase64, requireLines } from './text-format.ts';

/** A log signs the text of a note. A witness signs it together with a time (c2sp.org/tlog-cosignature). */
const signatureTypes = { log: 1, witness: 4 } as const;
export type KeyRole = keyof typeof signatureTypes;

/** `id`: four bytes, by which a signature names its key besides the name. `publicKey`: 32 bytes. */
export type NoteKey = {
  readonly name: string;
  readonly role: KeyRole;
  readonly id: Uint8Array;
  readonly publicKey: Uint8Array;
};

type NoteSignature = Pick<NoteKey, 'name' | 'id'> & { readonly bytes: Uint8Array };

/** `text` ends with a newline. */
export type Note = { readonly text: string; readonly signatures: readonly NoteSignature[] };

/** Room for the sixteen post-quantum signatures that every verifier must accept. */
export const noteBytesMax = 256 << 10;
/** Above the quorum of the largest channel. It bounds the time that a note takes to verify. */
const signaturesMax = 100;
const keyIdBytes = 4;
const keyBytes = 32;

export function noteKey(
  sha256: Sha256,
  name: string,
  role: KeyRole,
  publicKey: Uint8Array,
): NoteKey {
  const hash = sha256(toUtf8(`${name}\n`), Uint8Array.of(signatureTypes[role]), publicKey);
  return { name, role, id: hash.subarray(0, keyIdBytes), publicKey };
}

export function formatKey({ name, role, id, publicKey }: NoteKey): string {
  const typed = concat([Uint8Array.of(signatureTypes[role]), publicKey]);
  return `${name}+${toHex(id)}+${toBase64(typed)}`;
}

/**
 * Undefined for a key of a type that this version does not know, such as ML-DSA. `what`: where the key stands, for
 * errors.
 */
export function parseKey(
  sha256: Sha256,
  what: string,
  text: string,
  role: KeyRole,
): NoteKey | undefined {
  const [, name, id, encoded] = /^([^\s+]+)\+([0-9a-f]{8})\+(.+)$/.exec(text) ?? [];
  if (name === undefined || encoded === undefined)
    throw new InvalidText(`${what} does not have the form name+ID+key`);
  const typed = parseBase64(what, encoded);
  if (!Object.values(signatureTypes).some((type) => type === typed[0])) return undefined;
  if (typed[0] !== signatureTypes[role] || typed.length !== 1 + keyBytes)
    throw new InvalidText(`${what} is not an Ed25519 key of the type ${signatureTypes[role]}`);
  const key = noteKey(sha256, name, role, typed.subarray(1));
  if (toHex(key.id) !== id) throw new InvalidText(`${what} does not match its name and ID`);
  return key;
}

export function formatNote({ text, signatures }: Note): string {
  const lines = signatures.map(
    ({ name, id, bytes }) => `— ${name} ${toBase64(concat([id, bytes]))}\n`,
  );
  return `${text}\n${lines.join('')}`;
}

/** Verifies no signature. `what`: such as "the checkpoint". */
export function parseNote(what: string, note: string): Note {
  requireLines(what, note, noteBytesMax);
  if (/[^\n -\uffff]/.test(note)) throw new InvalidText(`${what} contains a control character`);
  const textEnd = note.lastIndexOf('\n\n') + 1;
  const lines = note.slice(textEnd + 1).split('\n');
  lines.pop();
  if (textEnd === 0 || lines.length === 0) throw new InvalidText(`${what} has no signatures`);
  if (lines.length > signaturesMax)
    throw new InvalidText(`${what} has more than ${signaturesMax} signatures`);
  const signatures = lines.map((line, row) =>
    parseSignature(`signature ${row + 1} of ${what}`, line),
  );
  return { text: note.slice(0, textEnd), signatures };
}

function parseSignature(what: string, line: string): NoteSignature {
  const [, name, encoded] = /^— ([^\s+]+) (\S+)$/.exec(line) ?? [];
  if (name === undefined || encoded === undefined)
    throw new InvalidText(`${what} is not a dash, a name and base64`);
  const bytes = parseBase64(what, encoded);
  if (bytes.length <= keyIdBytes) throw new InvalidText(`${what} is too short`);
  return { name, id: bytes.subarray(0, keyIdBytes), bytes: bytes.subarray(keyIdBytes) };
}
