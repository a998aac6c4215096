/** Credentials that a running command reads again when their files are renewed. */
import { existsSync, statSync } from 'node:fs';
import { attempt } from '../../base/attempt.ts';
import { LiveFiles } from '../../orderer/files/live-files.ts';

type RenewableOptions<Value> = {
  readonly files: readonly string[];
  /** Throws if the files cannot be used. */
  read(previous: Value | undefined): Value;
  /** True for files that nobody has named. The command does without them, and may remove them itself. */
  readonly isOptional?: boolean;
};

const isPipe = (file: string): boolean => attempt(() => statSync(file).isFIFO()) === true;

/**
 * Returns a function that gives the last valid value. It looks at the files at most ten times a second, and says once
 * if a renewal cannot be used. Throws if files that are not optional cannot be used now.
 */
export function readRenewable<Value>(options: RenewableOptions<Value>): () => Value | undefined {
  const { files, read, isOptional = false } = options;
  let [isStarted, isRejected] = [false, false];
  const onError = (why: string): void => {
    const kept = isStarted && live.current !== undefined ? ' The previous one stays in use.' : '';
    if (!isRejected) console.error(`Not used: ${why}.${kept}`);
    isRejected = true;
  };
  const live: LiveFiles<Value | undefined> = new LiveFiles({
    files,
    read(previous) {
      // A pipe can be read only once.
      if (isStarted && files.some(isPipe)) return previous;
      if (isOptional && !files.every(existsSync)) return previous;
      try {
        const value = read(previous);
        if (isRejected) console.error(`Now used: ${files.join(' and ')}.`);
        isRejected = false;
        return value;
      } catch (error) {
        // A damaged file must not prevent the commands that stop a network or replace the file.
        if (isStarted || !isOptional) throw error;
        onError((error as Error).message);
        return undefined;
      }
    },
    onError,
  });
  isStarted = true;
  return () => live.get();
}
