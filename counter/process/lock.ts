/**
 * Lets one process at a time use a counter's folder. Node has no file locks, so a lock is a socket in the
 * folder: it accepts connections exactly as long as its process lives, also for other containers.
 *
 * Each process first shows its own socket and then looks for others. Of two that start together, at least
 * one sees the other and gives up.
 */
import { randomBytes } from 'node:crypto';
import { readdirSync, renameSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { isListening, listenAt } from './socket-path.ts';

const prefix = 'lock-';

/** Returns the function that unlocks. Rejects if another process has the lock. */
export async function lockFolder(folder: string): Promise<() => void> {
  const name = prefix + randomBytes(8).toString('hex');
  const server = createServer((socket) => socket.destroy()).unref();
  const unlock = (): void => {
    rmSync(join(folder, name), { force: true });
    server.close();
  };
  // A socket has its file before it listens. Under its final name it would look abandoned until then.
  await listenAt(server, join(folder, `new-${name}`));
  try {
    renameSync(join(folder, `new-${name}`), join(folder, name));
    for (const other of readdirSync(folder)) {
      const isLock = other.startsWith(prefix);
      if (other === name || !(isLock || other.startsWith(`new-${prefix}`))) continue;
      if (!(await isListening(join(folder, other)))) rmSync(join(folder, other), { force: true });
      else if (isLock) throw new Error(`another process uses the counter in ${folder}`);
    }
    return unlock;
  } catch (error) {
    unlock();
    throw error;
  }
}
