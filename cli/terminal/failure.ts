/** Exit codes and errors of the command line. */
import { FileError } from '../../orderer/files/stored-file.ts';
import { SettingsError } from '../../orderer/settings/settings-reader.ts';

/** Exit codes, as `verbatim --help` lists them. */
export const exitCodes = {
  /** Not found, not running, not ready, or another failure. */
  failed: 1,
  usage: 2,
  configuration: 3,
  unreachable: 4,
  /** Also a submission whose outcome is unknown. */
  timeout: 5,
  unverified: 6,
  /** Rejected by an orderer, or invalid for the channel. */
  rejected: 7,
} as const;

/** `unfinished`: the message lists steps for other machines. It goes to standard output. */
type FailureKind = keyof typeof exitCodes | 'unfinished';

/** Ends the command with a message and an exit code. */
export class Failure extends Error {
  override readonly name = 'Failure';
  readonly kind: FailureKind;
  readonly exitCode: number;

  constructor(kind: FailureKind, message: string) {
    super(message);
    this.kind = kind;
    this.exitCode = exitCodes[kind === 'unfinished' ? 'failed' : kind];
  }
}

/** The code of a system error, such as `ENOENT`. */
export function errorCode(error: unknown): string | undefined {
  const { code } = (error ?? {}) as { readonly code?: unknown };
  return typeof code === 'string' ? code : undefined;
}

/** Formats a file system error in the style of Unix tools: `key.pem: no such file or directory`. */
export function fileFailure(error: unknown): unknown {
  if (error instanceof FileError) return new Failure('configuration', `${error.message}.`);
  const { code, errno, path, message } = error as NodeJS.ErrnoException;
  if (code === 'ENOSPC') return new Failure('configuration', 'The disk is full.');
  if (errno === undefined) return error;
  const reason = message.replace(/^\w+: |, \w+( '.*')?$/g, '');
  return new Failure('configuration', path === undefined ? reason : `${path}: ${reason}`);
}

/** Calls `read`. Its SettingsError becomes a Failure whose message begins with `prefix`. */
export function readingSettings<T>(prefix: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof SettingsError)) throw error;
    throw new Failure('configuration', `${prefix}${error.message}.`);
  }
}

/** Throws one Failure with all messages and the exit code of the first, if there are any. */
export function throwFailures(failures: Iterable<Error>): void {
  const [first, ...others] = failures;
  if (first === undefined) return;
  const messages = new Set([first, ...others].map(({ message }) => message));
  throw new Failure(first instanceof Failure ? first.kind : 'failed', [...messages].join('\n'));
}
