/** The temporary folder of a bench. A separate process removes it, even if this one is killed. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export type TemporaryHome = {
  readonly home: string;
  /**
   * Makes `cleanUp` also kill the program with this pid file, which need not be Node. To be called
   * before the program is started.
   */
  addPidFile(file: string): void;
  /** Kills every process that uses the folder, and removes it unless it is to be kept. */
  cleanUp(): Promise<void>;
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

export async function createTemporaryHome(keep: boolean): Promise<TemporaryHome> {
  const home = mkdtempSync(join(tmpdir(), 'verbatim-bench-'));
  const program = join(import.meta.dirname, 'cleanup.js');
  const cleanupProcess = spawn(process.execPath, [program, home, keep ? 'keep' : 'remove'], {
    // A session of its own, so that Ctrl-C does not end it.
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  await once(cleanupProcess, 'spawn');
  const cleanupExit = once(cleanupProcess, 'exit');
  const cleanUp = async (): Promise<void> => {
    cleanupProcess.stdin.end();
    await cleanupExit;
  };
  const addPidFile = (file: string): void => void cleanupProcess.stdin.write(`${file}\n`);
  return { home, addPidFile, cleanUp };
}
