/** Finds the state of a stopped ZooKeeper in its data folder. */
import { readdir, readFile, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { importedZxidMax } from '../state/execute.ts';
import { lastWriteIn, parseSnapshot, type ZooKeeperTree } from './zookeeper-files.ts';

export type ZooKeeperState = ZooKeeperTree & {
  readonly file: string;
  /** No write of that ZooKeeper has a higher one. */
  readonly zxid: number;
  /** False if no transaction log was there, so that later writes cannot be ruled out. */
  readonly hasLogs: boolean;
};

/** The input cannot be imported. The message is for the user. */
export class ImportError extends Error {
  override readonly name = 'ImportError';
}

/** Of `snapshot.1a` and `log.1a`; undefined for other files. */
function zxidOf(file: string, kind: 'snapshot' | 'log'): number | undefined {
  const [, name, digits] =
    /^(snapshot|log)\.([\da-f]+)(\.gz|\.snappy)?$/.exec(basename(file)) ?? [];
  return name === kind ? Number.parseInt(digits!, 16) : undefined;
}

/** Files of this kind in the folder or in its `version-2`, oldest first. */
async function listFiles(folder: string, kind: 'snapshot' | 'log'): Promise<string[]> {
  const names = await readdir(folder);
  if (names.includes('version-2')) return listFiles(join(folder, 'version-2'), kind);
  return names
    .filter((name) => zxidOf(name, kind) !== undefined)
    .sort((a, b) => zxidOf(a, kind)! - zxidOf(b, kind)!)
    .map((name) => join(folder, name));
}

/**
 * `path`: a snapshot, or a data folder, of which the newest snapshot is read. `logFolder`: by default
 * that of the snapshot. Throws an ImportError if the logs have writes that the snapshot may lack.
 */
export async function readZooKeeper(path: string, logFolder?: string): Promise<ZooKeeperState> {
  const file = (await stat(path)).isDirectory() ? (await listFiles(path, 'snapshot')).at(-1) : path;
  if (file === undefined) throw new ImportError(`${path} has no snapshot of ZooKeeper`);
  const tree = parseSnapshot(decompress(file, await readFile(file)));
  if (typeof tree === 'string') throw new ImportError(`${file}: ${tree}`);
  const newest = tree.nodes.reduce((max, { mzxid, pzxid }) => Math.max(max, mzxid, pzxid), 0);
  // ZooKeeper goes on while it writes a snapshot: only the writes up to its name are certainly in it.
  const completeZxid = zxidOf(file, 'snapshot') ?? newest;
  const zxid = Math.max(newest, completeZxid);
  if (zxid > importedZxidMax) throw new ImportError(`${file}: its zxids are above 2^52`);
  const logs = await listFiles(logFolder ?? dirname(file), 'log');
  const first = logs.findLastIndex((log) => zxidOf(log, 'log')! <= completeZxid);
  for (const log of logs.slice(Math.max(0, first))) {
    if (lastWriteIn(await readFile(log)) <= completeZxid) continue;
    throw new ImportError(
      `${log} has writes after the snapshot. Stop the clients, restart that server so that it writes a snapshot, and stop it`,
    );
  }
  return { file, zxid, hasLogs: logs.length > 0, ...tree };
}

function decompress(file: string, bytes: Buffer): Buffer {
  if (file.endsWith('.snappy'))
    throw new ImportError(
      `${file}: Snappy is not supported. Restart that server without snapshot.compression.method`,
    );
  if (bytes[0] !== 0x1f || bytes[1] !== 0x8b) return bytes;
  try {
    return gunzipSync(bytes);
  } catch {
    throw new ImportError(`${file}: the snapshot is incomplete or damaged`);
  }
}
