/**
 * Creates signed envelopes from files or standard input, for `verbatim sign` and `verbatim submit`.
 */
import { accessSync, constants, createReadStream, existsSync } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { createEnvelope, type EnvelopeOptions } from '../../api/client/create-envelope.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import { utf16Encoding } from '../../orderer/files/text-file.ts';
import { clientMsp, findNetwork, keyFile, networkHome } from '../network/home.ts';
import { Failure } from '../terminal/failure.ts';
import { channelInUrls } from './connection.ts';

/**
 * Maximum size of one request: within the limits of the API, and large enough that its overhead is
 * negligible.
 */
const groupItemsMax = 1_000;
const groupBytesMax = 8 << 20;
/** Maximum size of one line: no orderer accepts a larger request. */
const lineBytesMax = 32 << 20;

export type SignOptions = {
  /** Private key file. Default: the key of the local network's client. */
  readonly key?: string;
  /** Instead of `key` and `msp`: an identity of Hyperledger Fabric. */
  readonly identity?: Pick<Required<EnvelopeOptions>, 'msp' | 'certificate' | 'signer'>;
  /** Default: that of the local network's client. */
  readonly msp?: string;
  /** Default: the channel in `$VERBATIM_API`, or that of the local network. */
  readonly channel?: string;
};

/**
 * Returns a function that creates envelopes of type MESSAGE. Each has a new nonce, so the same data
 * twice is two transactions.
 */
export function createEnvelopeSigner({
  key,
  identity,
  msp = clientMsp,
  channel,
}: SignOptions): (data: Uint8Array) => Uint8Array {
  const home = networkHome();
  const name = channel ?? channelInUrls() ?? findNetwork(home)?.channel;
  if (name === undefined) {
    throw new Failure(
      'configuration',
      `There is no network in ${home}. Specify --channel, and --key or --msp-folder.`,
    );
  }
  const isFabric = channelInUrls() !== undefined;
  if (isFabric && !identity && !key && !existsSync(keyFile(home, 'client'))) {
    throw new Failure(
      'configuration',
      'Name the identity that signs: --msp-folder <folder> --msp <id>.',
    );
  }
  const signing = identity ?? { msp, signer: loadIdentity(key ?? keyFile(home, 'client')) };
  return (data) => createEnvelope({ channel: name, ...signing, data });
}

export type InputOptions = {
  /** True if each line is a transaction, not each file. */
  readonly lines?: boolean | undefined;
  /** True if an empty file or line is a transaction, too. Otherwise it is skipped. */
  readonly allowEmpty?: boolean | undefined;
};

/**
 * Yields the data of each transaction: a whole file, or each of its lines. Without files, reads
 * standard input. Says on standard error what it skips. Throws a Failure if files have no data at
 * all: a command in a pipe may have failed.
 */
export async function* readInputs(
  files: readonly string[],
  { lines = false, allowEmpty = false }: InputOptions = {},
): AsyncGenerator<Uint8Array> {
  if (files.length === 0 && process.stdin.isTTY)
    console.error('Reading from the terminal; Ctrl-D ends the input.');
  // All of them first, so that a wrong name does not leave some submitted and others not.
  for (const file of files) accessSync(file, constants.R_OK);
  let count = 0;
  for (const file of files.length === 0 ? [undefined] : files) {
    const source = openInput(file);
    const name = file ?? 'standard input';
    let skipped = 0;
    for await (const data of lines ? readLines(source, name) : [await buffer(source)]) {
      const isSkipped = data.length === 0 && !allowEmpty;
      if (isSkipped) skipped++;
      else count++;
      if (!isSkipped) yield data;
    }
    if (skipped > 0 && lines) {
      console.error(`${name}: ${skipped} empty line${skipped === 1 ? '' : 's'} skipped.`);
    } else if (skipped > 0 && files.length > 1) console.error(`${name} is empty, and was skipped.`);
  }
  if (count > 0 || lines) return;
  throw new Failure(
    'failed',
    'The input is empty: no transaction was created. With --allow-empty, it is one without data.',
  );
}

/** Reads a file, or standard input. An error names the file. */
export async function* openInput(file: string | undefined): AsyncGenerator<Buffer> {
  try {
    yield* file === undefined ? process.stdin : createReadStream(file);
  } catch (error) {
    throw Object.assign(error as Error, { path: file ?? 'standard input' });
  }
}

/** Yields the lines of a text, without LF or CRLF. The bytes of a line are not changed. */
async function* readLines(
  source: AsyncIterable<Uint8Array>,
  name: string,
): AsyncGenerator<Uint8Array> {
  let parts: Uint8Array[] = [];
  let length = 0;
  let number = 0;
  const takeLine = (): Uint8Array => {
    const line = Buffer.concat(parts);
    [parts, length] = [[], 0];
    const start = number++ === 0 ? byteOrderMarkLength(line, name) : 0;
    return line.subarray(start, line.at(-1) === carriageReturn ? -1 : undefined);
  };
  for await (const chunk of source) {
    let at = 0;
    for (let end = chunk.indexOf(lineFeed); end >= 0; end = chunk.indexOf(lineFeed, at)) {
      parts.push(chunk.subarray(at, end));
      yield takeLine();
      at = end + 1;
    }
    if (at < chunk.length) parts.push(chunk.subarray(at));
    length += chunk.length - at;
    if (length > lineBytesMax) {
      throw new Failure(
        'usage',
        `${name}: line ${number + 1} is longer than ${lineBytesMax} bytes.`,
      );
    }
  }
  if (length > 0) yield takeLine();
}

const [lineFeed, carriageReturn] = [0x0a, 0x0d];

/** Editors may put a mark in front of a text, which is not part of its first line. */
function byteOrderMarkLength(line: Uint8Array, name: string): number {
  if (utf16Encoding(line) !== undefined) {
    throw new Failure(
      'usage',
      `${name} is UTF-16 text. Convert it to UTF-8: iconv -f UTF-16 -t UTF-8.`,
    );
  }
  return line[0] === 0xef && line[1] === 0xbb && line[2] === 0xbf ? 3 : 0;
}

/** Groups envelopes into requests. An envelope above the limit is alone in its group. */
export async function* groupEnvelopes(
  envelopes: AsyncIterable<Uint8Array>,
): AsyncGenerator<readonly Uint8Array[]> {
  let group: Uint8Array[] = [];
  let bytes = 0;
  for await (const envelope of envelopes) {
    const isFull = group.length === groupItemsMax || bytes + envelope.length > groupBytesMax;
    if (isFull && group.length > 0) {
      yield group;
      group = [];
      bytes = 0;
    }
    group.push(envelope);
    bytes += envelope.length;
  }
  if (group.length > 0) yield group;
}
