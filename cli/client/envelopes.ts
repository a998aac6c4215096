/** Creates signed envelopes from files or standard input, with the identity that the options of a command select. */
import { accessSync, constants, existsSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Failure } from '../../base/failure.ts';
import { createEnvelope, type EnvelopeOptions } from '../../client/sign/create-envelope.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import { defaultMsp } from '../network/card-file.ts';
import { clientMsp, findNetwork, keyFile, networkHome } from '../network/home.ts';
import { readingSettings } from '../terminal/file-errors.ts';
import { type CommandTexts, defineCommand, type FlagsOf } from '../terminal/output.ts';
import { findOwnAnchor, findPass } from './anchors.ts';
import { channelInUrls, channelOption } from './connection.ts';
import { openInput, readWholeInput, sizeOfInput } from './input-files.ts';
import { dataBytesMax, isBlank, readLines, tooLarge } from './lines.ts';

/**
 * Maximum size of one request: within the limits of the API, and large enough that its overhead is
 * negligible.
 */
const groupItemsMax = 1_000;
const groupBytesMax = 8 << 20;

type SignOptions = {
  /** Private key file. Default: the key of the local network's client. */
  readonly key?: string;
  /** Instead of `key` and `msp`: an identity of Hyperledger Fabric. */
  readonly identity?: Pick<Required<EnvelopeOptions>, 'msp' | 'certificate' | 'signer'>;
  /** Default: that of the local network's client. */
  readonly msp?: string;
  /** Default: the channel in `$VERBATIM_API`, or that of the local network. */
  readonly channel?: string;
};

/** Without a nonce, each envelope gets a new one, so the same data twice is two transactions. */
export type SignData = (data: Uint8Array, nonce?: Uint8Array) => Uint8Array;

export type WriterSigner = SignData & {
  readonly identity: { readonly msp: string; readonly pem: string };
};

/** Returns a function that creates envelopes of type MESSAGE. */
export function createEnvelopeSigner({
  key,
  identity,
  msp = defaultMsp(key),
  channel,
}: SignOptions): WriterSigner {
  const home = networkHome();
  const name =
    channel ??
    channelInUrls() ??
    (findPass()?.config ?? findNetwork(home) ?? findOwnAnchor(undefined, home))?.channel;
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
  const sign: SignData = (data, nonce) =>
    createEnvelope({ channel: name, ...signing, data, nonce });
  const pem = identity?.certificate ?? signing.signer.publicKeyPem;
  return Object.assign(sign, { identity: { msp: signing.msp, pem } });
}

/** The identity of Hyperledger Fabric that `--msp-folder` and `--msp` name. */
export async function loadMspIdentity(folder: string, msp: string | undefined) {
  if (msp === undefined)
    throw new Failure(
      'usage',
      'Name the organisation of --msp-folder: --msp Org1MSP, for example.',
    );
  // Loaded only here, so that other commands start sooner.
  const { loadLocalMsp } = await import('../../fabric/settings/local-msp.ts');
  const { certificate, signer } = readingSettings(
    '--msp-folder: ',
    () => loadLocalMsp({ id: msp, folder }).identity,
  );
  return { msp, certificate, signer };
}

export type InputOptions = {
  /** True if each line is a transaction, not each file. */
  readonly lines?: boolean | undefined;
  /** True if an empty file or a blank line is a transaction, too. Otherwise it is skipped. */
  readonly allowEmpty?: boolean | undefined;
  /** With a key, the input may be submitted again when it has grown. */
  readonly idempotencyKey?: string | undefined;
};

/** The data of one transaction, and where it comes from. */
export type Input = {
  readonly data: Uint8Array;
  /** The name of the file, or `standard input`. */
  readonly name: string;
  /** The position of the file among those of the command, or among the rotations of a log, from 0. */
  readonly fileIndex: number;
  /** From 1, with the empty lines counted. Undefined if the data is the whole file. */
  readonly line: number | undefined;
};

export const describeInput = ({ name, line }: Input): string =>
  line === undefined ? name : `line ${line} of ${name}`;

/**
 * Yields the data of each transaction: a whole file, or each of its lines. Without files, reads
 * standard input. Says on standard error what it skips. Throws a Failure if files have no data at
 * all: a command in a pipe may have failed.
 */
export async function* readInputs(
  files: readonly string[],
  { lines = false, allowEmpty = false, idempotencyKey }: InputOptions = {},
): AsyncGenerator<Input> {
  if (files.length === 0 && process.stdin.isTTY)
    console.error('Reading from the terminal; Ctrl-D ends the input.');
  // All of them first, so that a wrong name or size does not leave some submitted and others not.
  for (const file of files) {
    accessSync(file, constants.R_OK);
    if (!lines && sizeOfInput(file) > dataBytesMax) throw tooLarge(file, linesAdvice);
  }
  let count = 0;
  for (const [fileIndex, file] of (files.length === 0 ? [undefined] : files).entries()) {
    const name = file ?? 'standard input';
    let skipped = 0;
    let line = 0;
    const onUnfinished = (number: number): void => {
      if (idempotencyKey === undefined) return;
      console.error(
        `Line ${number} of ${name} has no line feed, and is submitted as it is. For a file that still grows, use --position.`,
      );
    };
    for await (const data of lines
      ? readLines(openInput(file), name, onUnfinished)
      : [await readData(file, name)]) {
      line++;
      const isSkipped = (lines ? isBlank(data) : data.length === 0) && !allowEmpty;
      if (isSkipped) skipped++;
      else count++;
      if (!isSkipped) yield { data, name, fileIndex, line: lines ? line : undefined };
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

const linesAdvice = ' With --lines, each line is a transaction. Or submit a hash of the data.';

async function readData(file: string | undefined, name: string): Promise<Buffer> {
  const data = await readWholeInput(file, () => dataBytesMax);
  if (data === undefined) throw tooLarge(name, linesAdvice);
  return data;
}

/**
 * Groups envelopes into requests, in their order. An envelope above the limit is alone in its group.
 * While the caller works on a group, the next one is read, and nothing beyond it. With `isEager`, a
 * group has what has arrived so far, and does not wait for more. An error of `items` is thrown after
 * all that came before it.
 */
export async function* groupEnvelopes<Item extends { readonly envelope: Uint8Array }>(
  items: AsyncIterable<Item>,
  { isEager }: { readonly isEager: boolean },
): AsyncGenerator<readonly Item[]> {
  let group: Item[] = [];
  let bytes = 0;
  let isFull = false;
  let hasEnded = false;
  let onChange = (): void => {};
  let onTaken = (): void => {};
  async function read(): Promise<void> {
    for await (const item of items) {
      const { length } = item.envelope;
      isFull =
        group.length === groupItemsMax || (group.length > 0 && bytes + length > groupBytesMax);
      onChange();
      if (isFull) await new Promise<void>((resolve) => (onTaken = resolve));
      group.push(item);
      bytes += length;
      onChange();
    }
  }
  const reading = read();
  const end = (): void => {
    hasEnded = true;
    onChange();
  };
  reading.then(end, end);
  for (;;) {
    while (!hasEnded && !isFull && !(isEager && group.length > 0))
      await new Promise<void>((resolve) => (onChange = resolve));
    // The lines of one chunk of input arrive in one turn of the event loop.
    await nextTurn();
    if (group.length === 0) return await reading;
    const taken = group;
    [group, bytes, isFull] = [[], 0, false];
    // Reading goes on when the caller has sent its request, which signing would otherwise delay.
    setImmediate(onTaken);
    yield taken;
  }
}

/** Creates a command with the options that select the signing identity. */
export function writerCommand(...texts: CommandTexts) {
  return defineCommand(...texts)
    .option('--key <file>', "private key in PEM (default: that of the network's client)")
    .option(
      '--msp-folder <folder>',
      'MSP folder with the certificate and the key of an identity of Hyperledger Fabric',
    )
    .option(
      '--msp <name>',
      `MSP id, the organisation of the key (default: "${clientMsp}", or the member's name)`,
    )
    .addOption(channelOption());
}

export async function createSigner(flags: FlagsOf<typeof writerCommand>): Promise<WriterSigner> {
  const { mspFolder, key, msp } = flags;
  if (mspFolder === undefined) return createEnvelopeSigner(flags);
  if (key !== undefined)
    throw new Failure('usage', 'Use either --key or --msp-folder, which contains a key.');
  return createEnvelopeSigner({ ...flags, identity: await loadMspIdentity(mspFolder, msp) });
}
