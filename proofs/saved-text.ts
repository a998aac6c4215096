/**
 * Restores a proof or a checkpoint as it was before it was mailed, pasted or saved in another encoding. That cannot
 * forge anything, because hashes and signatures are verified for the result.
 *
 * Lines may have been broken anywhere, so the fields are found by their lengths: a hash has 44 characters, and the last
 * is an equals sign. An Ed25519 signature ends with such a sign, too.
 */
import { attempt } from '../base/attempt.ts';
import { tidyLines } from '../base/mailed-text.ts';
import { fromBase64 } from '../base/text.ts';
import type { Note } from './signed-note.ts';
import { InvalidText, requireText } from './text-format.ts';

export const proofFirstLine = 'c2sp.org/tlog-proof@v1';
/** The names of the logs and of the orderers begin with this. */
export const namePrefix = 'verbatim/';

const hashLength = 44;
/** The shortest signature in base64. */
const signatureLengthMin = 88;
const checkpointAtEnd =
  /(verbatim\/log\/[a-z\d.-]{1,249}\/[\da-f]{64})(\d{1,15})([A-Za-z\d+/]{43}=)$/;
/** What encodings make of the dash before a signature, such as `?`, `--` or `â€”`. */
const dash = /^([^A-Za-z\d+/=]{1,8}|&mdash;|&#8212;)$/;

/** True if the text begins a proof, which may be damaged. */
export const isMeantAsProof = (text: string): boolean =>
  tidyLines(text).join('').replaceAll(' ', '').includes(proofFirstLine);

/** Returns a text that `parse` accepts, or throws an `InvalidText`. An undamaged text stays as it is. */
export function restoreText(
  kind: 'proof' | 'checkpoint',
  text: string,
  lengthMax: number,
  parse: (text: string) => { readonly origin: string; readonly note: Note },
): string {
  requireText(`the ${kind}`, text, lengthMax);
  const exact = attempt(() => parse(text));
  // An origin may be any text, so only the name of the log's signature shows that nothing was added to it.
  if (exact?.note.signatures.some(({ name }) => name === exact.origin)) return text;
  const tidy = tidyLines(text).join('\n');
  const found = findCheckpoint(kind, tidy.split(/\s/));
  if (kind === 'checkpoint' && isMeantAsProof(text))
    throw new InvalidText('the file has a proof, and not a checkpoint');
  const head = found && (kind === 'proof' ? restoreProofHead(found.before) : '');
  // Otherwise the file is cut off or of another kind, and the parser says how.
  const restored =
    head === undefined
      ? `${tidy.slice(Math.max(0, tidy.indexOf(proofFirstLine))).trim()}\n`
      : head + found!.checkpoint;
  parse(restored);
  return restored;
}

/** `before`: the words between the previous dash and the checkpoint, without spaces. */
function findCheckpoint(kind: string, words: readonly string[]) {
  const sections: string[][] = [[]];
  for (const word of words) {
    if (dash.test(word)) sections.push([]);
    else if (word !== '') sections.at(-1)!.push(word);
  }
  const heads = sections.flatMap((section, row) => {
    const match = checkpointAtEnd.exec(section.join(''));
    return match ? [{ match, row }] : [];
  });
  // A verdict on one of them would be taken for a verdict on all.
  if (heads.length > 1 || words.join('').split(`${proofFirstLine}extra`, 3).length > 2)
    throw new InvalidText(`the file has more than one ${kind}: save each in a file of its own`);
  if (heads[0] === undefined) return undefined;
  const { match, row } = heads[0];
  const [, origin = '', size, root] = match;
  const signatures = sections.slice(row + 1).map((section) => restoreSignature(section, origin));
  return {
    before: match.input.slice(0, match.index),
    checkpoint: `${origin}\n${size}\n${root}\n\n${signatures.join('')}`,
  };
}

/** The line for the words after a dash. It is empty if they are no signature, as in the footer of a mail. */
function restoreSignature(words: readonly string[], origin: string): string {
  let [name, start] = [words[0] ?? '', 1];
  while (start < words.length && origin.startsWith(name + words[start])) name += words[start++];
  const isPart = (row: number): boolean =>
    words[row - 1]!.endsWith('=') ? words[row] === '=' : /^[A-Za-z\d+/=]+$/.test(words[row]!);
  let end = start;
  while (end < words.length && isPart(end)) end++;
  const encoded = words.slice(start, end).join('');
  const isSignature =
    name.startsWith(namePrefix) || (encoded.length >= signatureLengthMin && fromBase64(encoded));
  return isSignature ? `— ${name} ${encoded}\n` : '';
}

/** The lines of a proof before its checkpoint, from a text without spaces. */
function restoreProofHead(text: string): string | undefined {
  const beginning = `${proofFirstLine}extra`;
  const [start, hashes] = [text.indexOf(beginning), [] as string[]];
  let end = text.length;
  for (; text[end - 1] === '=' && end >= hashLength; end -= hashLength)
    hashes.push(text.slice(end - hashLength, end));
  const index = /index(\d{1,15})$/.exec(text.slice(0, end));
  if (start < 0 || index === null) return undefined;
  const extra = text.slice(start + beginning.length, index.index);
  const lines = [proofFirstLine, `extra ${extra}`, `index ${index[1]}`, ...hashes.reverse()];
  return `${lines.join('\n')}\n\n`;
}
