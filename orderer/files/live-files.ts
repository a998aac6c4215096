/**
 * A value that is read from files, and read again when they change: settings, clients, certificates.
 * The files are checked when the value is used, so an idle orderer does nothing. Watching them would
 * miss the swap of a symbolic link, with which Kubernetes and certbot renew files.
 */
import { statSync } from 'node:fs';
import { attempt } from '../../base/attempt.ts';

const checkIntervalMs = 100;
/** The command line waits this long after it has changed a file. Orderers up to version 0.4 need two intervals. */
export const liveFilesAgeMaxMs = 2 * checkIntervalMs;
/** Rejected files are read again without a change: a certificate may have become valid meanwhile. */
const retryIntervalMs = 2_000;

type LiveFilesOptions<T> = {
  /** A function if their names can change. */
  readonly files: readonly string[] | (() => readonly string[]);
  /** Throws if a file is missing or invalid. `previous`: the value in use, if there is one. */
  read(previous?: T): T;
  onChange?(value: T): void;
  /** Called once for each reason. The previous value stays in use. */
  readonly onError: (why: string) => void;
};

export class LiveFiles<T> {
  readonly #options: LiveFilesOptions<T>;
  #value: T;
  /** Of the files from which `#value` was read. */
  #stamp: string | undefined;
  #checkedAtMs = Number.NEGATIVE_INFINITY;
  #rejected: { readonly stamp: string; readonly why: string; readonly atMs: number } | undefined;

  /** Without an initial value, it reads the files now, and throws as `read` does. */
  constructor(options: LiveFilesOptions<T>, initial?: T) {
    this.#options = options;
    this.#stamp = initial === undefined ? stampOf(options.files) : undefined;
    this.#value = initial ?? options.read();
  }

  /** The value in use, without a look at the files. */
  get current(): T {
    return this.#value;
  }

  get(): T {
    const nowMs = performance.now();
    if (nowMs - this.#checkedAtMs < checkIntervalMs) return this.#value;
    this.#checkedAtMs = nowMs;
    const stamp = stampOf(this.#options.files);
    const rejected = this.#rejected;
    // After a rejection, the previous files may be back, such as by the swap of a symbolic link.
    if (rejected === undefined && stamp === this.#stamp) return this.#value;
    if (stamp !== rejected?.stamp || nowMs - rejected.atMs >= retryIntervalMs) this.#read(stamp);
    return this.#value;
  }

  /** Reads the files now, whether they have changed or not. */
  reload(): void {
    this.#read(stampOf(this.#options.files));
  }

  /** `stamp` is taken before, so that a change during the read is noticed the next time. */
  #read(stamp: string): void {
    const { read, onChange, onError } = this.#options;
    const previousWhy = this.#rejected?.why;
    try {
      this.#value = read(this.#value);
    } catch (error) {
      const why = (error as Error).message;
      this.#rejected = { stamp, why, atMs: performance.now() };
      if (why !== previousWhy) onError(why);
      return;
    }
    this.#stamp = stamp;
    this.#rejected = undefined;
    onChange?.(this.#value);
  }

  /** Why the files are not used as they are now; undefined if they are. */
  get rejection(): string | undefined {
    this.get();
    return this.#rejected?.why;
  }
}

function stampOf(files: LiveFilesOptions<unknown>['files']): string {
  const stamps = (typeof files === 'function' ? files() : files).map((file) => {
    const stats = attempt(() => statSync(file));
    return stats ? `${stats.ino} ${stats.size} ${stats.ctimeMs}` : 'missing';
  });
  return stamps.join();
}
