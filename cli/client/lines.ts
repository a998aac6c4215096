/**
 * Turns the lines of a text into the data of transactions. What is ordered cannot be taken back, so a line is refused
 * if its bytes show that it is not what its author has seen as one line.
 */
import { succeeds } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { utf16Encoding } from '../../orderer/files/text-file.ts';
import { describePacked } from './file-kinds.ts';

/** No orderer accepts a larger request. The rest of it is for the headers and the signature of the envelope. */
export const dataBytesMax = (32 << 20) - (16 << 10);

/** It has the exit code of the orderers' answer to data above the channel's own limit. */
export const tooLarge = (subject: string, advice = ''): Failure =>
  new Failure(
    'rejected',
    `No channel accepts ${subject}, because it has more than ${dataBytesMax} bytes (too-large).${advice}`,
  );

export const lineFeed = 0x0a;
const carriageReturn = 0x0d;
const byteOrderMark = Buffer.from('\ufeff');

/** Yields the data of each line, also of a last one without a line feed. `onUnfinished` gets the number of that one. */
export async function* readLines(
  source: AsyncIterable<Buffer>,
  name: string,
  onUnfinished: (line: number) => void,
): AsyncGenerator<Buffer> {
  let parts: Buffer[] = [];
  let length = 0;
  let number = 0;
  const takeLine = (): Buffer => {
    const line = Buffer.concat(parts);
    [parts, length] = [[], 0];
    return dataOfLine(line, ++number, name);
  };
  for await (const chunk of source) {
    if (number === 0 && length === 0) checkEncoding(chunk, name);
    for (const part of splitLines(chunk)) {
      parts.push(part);
      yield takeLine();
    }
    const at = chunk.lastIndexOf(lineFeed) + 1;
    if (at < chunk.length) parts.push(chunk.subarray(at));
    length += chunk.length - at;
    if (length > dataBytesMax) throw tooLarge(`line ${number + 1} of ${name}`);
  }
  if (length === 0) return;
  const last = takeLine();
  if (!isBlank(last)) onUnfinished(number);
  yield last;
}

/** The bytes before each line feed. */
export function splitLines(bytes: Buffer): Buffer[] {
  const lines: Buffer[] = [];
  let at = 0;
  for (let end = bytes.indexOf(lineFeed); end >= 0; end = bytes.indexOf(lineFeed, at)) {
    lines.push(bytes.subarray(at, end));
    at = end + 1;
  }
  return lines;
}

/** Throws a Failure if the first bytes of an input show that it is not text in lines of UTF-8 or a code page. */
export function checkEncoding(start: Buffer, name: string): void {
  const packed = describePacked(start);
  if (packed !== undefined) throw new Failure('usage', `${name} ${packed}.`);
  if (utf16Encoding(start) !== undefined)
    throw new Failure(
      'usage',
      `${name} is UTF-16 text. Convert it to UTF-8: iconv -f UTF-16 -t UTF-8.`,
    );
  // In UTF-16, a line feed has a zero byte beside it, which other characters may lack.
  if (start.includes('\0\n') || /\n\0(?!\0\0\0)/.test(start.toString('latin1')))
    throw zeroBytes(name);
}

const zeroBytes = (subject: string): Failure =>
  new Failure(
    'usage',
    `${subject} has zero bytes where a line begins or ends, as UTF-16 text and damaged files do. Convert UTF-16 with iconv -f UTF-16LE -t UTF-8, or UTF-16BE.`,
  );

/**
 * Removes the carriage returns at the end of a line, and the byte order marks that joined files have at the start
 * of one. The other bytes are not changed. Throws a Failure if the line is refused.
 */
export function dataOfLine(line: Buffer, number: number, name: string): Buffer {
  if (line.length > dataBytesMax) throw tooLarge(`line ${number} of ${name}`);
  let [start, end] = [0, line.length];
  while (byteOrderMark.equals(line.subarray(start, start + 3))) start += 3;
  while (end > start && line[end - 1] === carriageReturn) end--;
  const data = line.subarray(start, end);
  const subject = `Line ${number} of ${name}`;
  if (data[0] === 0 || data.at(-1) === 0) throw zeroBytes(subject);
  const [hasMark, hasReturn] = [data.includes(byteOrderMark), data.includes(carriageReturn)];
  if (!(hasMark || hasReturn) || isBlank(data) || isJson(data)) return data;
  if (hasMark)
    throw new Failure(
      'usage',
      `${subject} has a byte order mark inside, as when files are joined and one lacks its last line feed. Name each file after --file, or remove the mark.`,
    );
  if (number === 1)
    throw new Failure(
      'usage',
      `${subject} has a carriage return without a line feed. If that ends the lines, convert it: tr '\\r' '\\n'.`,
    );
  // The lines before it have ended with line feeds, so this is content, such as that of a progress bar.
  console.error(`${subject} has a carriage return inside, and is submitted as one line.`);
  return data;
}

export const isJson = (data: Buffer): boolean => succeeds(() => JSON.parse(data.toString()));

/** True if an editor shows nothing in the line. Old programs of Windows end a file with the byte 26. */
export const isBlank = (data: Buffer): boolean => ['', '\x1a'].includes(data.toString().trim());
