/** Names what a file is, for errors about a file of the wrong kind. Each result completes a sentence about the file. */
import { parseRawDataBlock } from '../../ledger/block.ts';
import { decodeText } from '../../orderer/files/text-file.ts';

/** By their first bytes, in Latin-1. */
const packedKinds: readonly (readonly [beginning: string, description: string])[] = [
  ['\x1f\x8b', 'is compressed. Pipe it through zcat'],
  ['BZh91AY&SY', 'is compressed. Pipe it through bzcat'],
  ['\xfd7zXZ\0', 'is compressed. Pipe it through xzcat'],
  ['\x28\xb5\x2f\xfd', 'is compressed. Pipe it through zstdcat'],
  [
    'PK\x03\x04',
    'is a ZIP archive, or a document of an office program. Unpack it, or save it as plain text',
  ],
  ['%PDF-', 'is a PDF document. Save it as plain text'],
  ['{\\rtf1', 'is a document in rich text (RTF). Save it as plain text'],
  ['\xff\xfe\0\0', 'is UTF-32 text. Convert it to UTF-8: iconv -f UTF-32 -t UTF-8'],
];

/** Undefined unless the first bytes show that a program must unpack the text of the file. */
export function describePacked(bytes: Buffer): string | undefined {
  // The digit is the level of bzip2.
  const start = bytes.toString('latin1', 0, 16).replace(/^BZh\d/, 'BZh9');
  return packedKinds.find(([beginning]) => start.startsWith(beginning))?.[1];
}

/** The forms in which a text passes through other programs. */
const wrappedKinds: readonly (readonly [RegExp, string])[] = [
  [
    /^Content-Transfer-Encoding: base64/im,
    'is a whole mail. Save its attachment, or copy its text',
  ],
  [/^\s*<(!doctype html|html)/i, 'is a web page. Copy its text, or download the file itself'],
  [/^"[^\n]*\\n/, 'is a string of JSON. Print it with jq -r'],
  [/^ *1\t.*\n *2\t/, 'has line numbers. Remove them'],
];

/** The texts of the verifiers, with what marks each, and what takes it. A proof has a checkpoint in it, and so comes first. */
const textKinds = [
  { kind: 'proof', mark: /c2sp\.org\/tlog-proof/, taker: '`verbatim verify proof`' },
  { kind: 'policy', mark: /^log verbatim\/log\//m, taker: '--policy' },
  {
    kind: 'checkpoint',
    mark: /^verbatim\/log\/\S+\s+\d+$/m,
    taker: '`verbatim verify chain --since`',
  },
  { kind: 'receipt', mark: /"genesisHash":/, taker: '`verbatim verify receipt`' },
  { kind: 'anchor', mark: /BEGIN VERBATIM ANCHOR/, taker: '`verbatim verify anchor`' },
];
const blockKind = { kind: 'block', taker: '`verbatim verify block`' };

/** Only so much of a file is searched. */
const searchedBytes = 16 << 10;

export const withArticle = (noun: string): string =>
  `${/^[aeiou]/.test(noun) ? 'an' : 'a'} ${noun}`;

/** Why a verifier may be unable to read a file. Undefined if it looks like one of the expected kinds, or like none. */
export function describeMisfit(bytes: Buffer, expected: readonly string[]): string | undefined {
  const isBlock = parseRawDataBlock(bytes) !== undefined;
  // The transactions in a block may have any text.
  const text = isBlock ? '' : decodeText(bytes.subarray(0, searchedBytes));
  const wrapped = describePacked(bytes) ?? wrappedKinds.find(([mark]) => mark.test(text))?.[1];
  if (wrapped !== undefined) return wrapped;
  const found = isBlock ? blockKind : textKinds.find(({ mark }) => mark.test(text));
  if (found === undefined || expected.includes(found.kind)) return undefined;
  return `is ${withArticle(found.kind)}, which ${found.taker} takes`;
}
