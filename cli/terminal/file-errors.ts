/** Turns errors of files and settings into the Failure that ends a command. */
import { Failure } from '../../base/failure.ts';
import { FileError } from '../../orderer/files/stored-file.ts';
import { SettingsError } from '../../orderer/settings/settings-reader.ts';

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
