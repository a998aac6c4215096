/**
 * Notes which threads of the kernel an orderer has, because V8's profiles do not say so. Node's option
 * `--require` loads this file into each thread with JavaScript, before the orderer itself.
 */
import { readdirSync, readlinkSync, stat, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isMainThread, threadId } from 'node:worker_threads';

/** The folder for the notes. Each is named `<pid>.<Node's ID of the thread>.json`. */
export const folderVariable = 'BENCH_PROFILE_FOLDER';

export type ThreadNote = ReturnType<typeof identifyThreads>;

const listThreads = (): number[] => readdirSync('/proc/self/task').map(Number);

/**
 * This thread, and in the main thread also Node's pool and the helpers, in which V8 compiles and collects garbage.
 * Threads have no names in some versions of Node, but are started in a known order.
 */
function identifyThreads() {
  const tid = Number(readlinkSync('/proc/thread-self').split('/task/')[1]);
  if (!isMainThread) return { tid, helperTids: [], poolTids: [] };
  const before = listThreads();
  stat('/', () => {}); // starts the thread pool
  const poolTids = listThreads().filter((thread) => !before.includes(thread));
  return { tid, helperTids: before.filter((thread) => thread !== tid), poolTids };
}

const folder = process.env[folderVariable];
if (folder !== undefined)
  writeFileSync(join(folder, `${process.pid}.${threadId}.json`), JSON.stringify(identifyThreads()));
