/** The temporary folder of a benchmark. A separate process removes it, even if this one is killed. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { finishStart } from './closing.ts';

export type TemporaryHome = {
  readonly path: string;
  /** Makes `close` also kill the program that will have this pid file, which need not be Node. */
  addPidFile(file: string): void;
  /** Kills every process that uses the folder, and removes it unless it is to be kept. */
  close(): Promise<void>;
};

/** File system type of tmpfs in statfs(2). */
const tmpfsMagic = 0x01021994;

/** Prints a warning if temporary folders are not on a disk. */
export function warnIfInMemory(): void {
  if (statfsSync(tmpdir()).type !== tmpfsMagic) return;
  console.error(
    `${tmpdir()} is in memory, so durable writes take no time. Set TMPDIR to a folder on a disk.`,
  );
}

/** Calls `start` with a new folder. If it throws, the folder is closed; otherwise the caller must. */
export async function startInHome<T>(
  start: (home: TemporaryHome) => Promise<T>,
  keep = false,
): Promise<T> {
  const path = mkdtempSync(join(tmpdir(), 'verbatim-bench-'));
  const program = join(import.meta.dirname, 'cleanup.js');
  const cleanup = spawn(process.execPath, [program, path, keep ? 'keep' : 'remove'], {
    // A session of its own, so that Ctrl-C does not end it.
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  await once(cleanup, 'spawn');
  const exited = once(cleanup, 'exit');
  const home: TemporaryHome = {
    path,
    addPidFile: (file) => void cleanup.stdin.write(`${file}\n`),
    async close() {
      cleanup.stdin.end();
      await exited;
    },
  };
  return finishStart(home, () => start(home));
}

/** Calls `use` with a new folder, and closes the folder afterwards. */
export const withHome = <T>(use: (home: TemporaryHome) => Promise<T>): Promise<T> =>
  startInHome((home) => use(home).finally(home.close));
