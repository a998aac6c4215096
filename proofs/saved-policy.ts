/**
 * Restores the lines of a policy that was mailed or pasted. No signature covers a policy, so nothing is guessed: a
 * wrapped key must match its ID, and a wrapped group must go on with names that the policy defines. Text is left out only
 * before the first directive and in a footer, so a misspelled directive between them remains an error.
 */
import { tidyLines } from '../base/mailed-text.ts';
import { InvalidText } from './text-format.ts';

const directive = /^(log|witness|group|quorum)( |$)/;
/** A line that ends where its key should begin, or within it. */
const keyLine = /^(?:log|witness \S+)( \S+)?$/;
const wholeKey = /\+[\da-f]{8}\+[A-Za-z\d+/]{44}$/;
/** An empty line, a line of dashes, or the end of a block of code. */
const footerBeginning = /^[-_=`]*$/;
/** A line is joined from at most so many parts, which keeps the work linear. */
const partsMax = 64;

/** Each line keeps its number, for errors. Throws an `InvalidText`. */
export function restorePolicyLines(text: string): string[] {
  const lines = tidyLines(text);
  const first = lines.findIndex((line) => directive.test(line));
  const last = lines.findLastIndex((line) => directive.test(line));
  const endRow = lines.length - 1;
  if (first < 0) return lines;
  const footer = lines.findIndex((line, row) => row > last && footerBeginning.test(line));
  if (footer > 0) lines.length = footer;
  const names = new Set(lines.map((line) => /^(?:witness|group) (\S+)/.exec(line)?.[1]));
  // Without its line end, a cut-off `quorum board` could name the weaker group `b`.
  const [, quorum] = last === endRow ? (/^quorum (\S+)$/.exec(lines[last]!) ?? []) : [];
  if (quorum && [...names].some((name) => name !== quorum && name?.startsWith(quorum)))
    throw new InvalidText('the policy ends in the middle of a line');
  let continued = 0;
  for (const [row, line] of lines.entries()) {
    const isOwnLine = line === '' || line.startsWith('#') || directive.test(line);
    const mayContinue = !isOwnLine && row > continued && row - continued < partsMax;
    const joined = mayContinue ? join(lines[continued]!, line, row < first, names) : undefined;
    if (joined === undefined) continued = row;
    else lines[continued] = joined;
    if (joined !== undefined || (row < first && !isOwnLine)) lines[row] = '';
  }
  return lines;
}

/** Undefined unless `part` continues the line. */
function join(line: string, part: string, isHeading: boolean, names: ReadonlySet<unknown>) {
  if (isHeading) return line.startsWith('#') ? `${line} ${part}` : undefined;
  const words = part.split(' ');
  if (line.startsWith('group '))
    return words.every((word) => names.has(word)) ? `${line} ${part}` : undefined;
  const match = keyLine.exec(line);
  if (match === null || wholeKey.test(line)) return undefined;
  // In quoted-printable, an equals sign ends a line that goes on.
  return match[1] === undefined ? `${line} ${part}` : line.replace(/=$/, '') + part;
}
