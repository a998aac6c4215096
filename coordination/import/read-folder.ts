/**
 * Finds the state of a stopped ZooKeeper in its folders, as that server would at its next start: the
 * newest snapshot that can be read, and the transactions after it.
 */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { readdir, readFile, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { OperatorError } from '../chain/operator-error.ts';
import type { Node } from '../state/tree.ts';
import { Replay, type ReplayStart } from './replay.ts';
import { SourceTree } from './source-tree.ts';
import { parseSnapshot, snapshotBytesMax } from './zookeeper-snapshot.ts';

export type ZooKeeperState = Readonly<Awaited<ReturnType<typeof readZooKeeper>>>;

/** Of `snapshot.1a` and `log.1a`; undefined for other files. */
function zxidOf(file: string, kind: 'snapshot' | 'log'): number | undefined {
  const [, name, digits] =
    /^(snapshot|log)\.([\da-f]{1,16})(\.gz|\.snappy)?$/.exec(basename(file)) ?? [];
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
 * `path`: a data folder, or one snapshot. `logFolder`: by default that of the snapshots. Throws an
 * OperatorError if there is nothing to begin with.
 */
export async function readZooKeeper(path: string, logFolder?: string) {
  const isFolder = (await stat(path)).isDirectory();
  const snapshots = isFolder ? await listFiles(path, 'snapshot') : [path];
  const logs = await listFiles(logFolder ?? (isFolder ? path : dirname(path)), 'log');
  const { file, start, failures } = await readNewestSnapshot(snapshots);
  if (file === undefined && (!isFolder || logs.length === 0))
    throw new OperatorError(failures[0] ?? `${path} has no snapshot and no log of ZooKeeper`);
  const replay = new Replay(start);
  const first = logs.findLastIndex((log) => zxidOf(log, 'log')! <= start.zxid + 1);
  for (const log of logs.slice(Math.max(0, first))) applyLogFile(replay, log);
  const warnings = failures.map((failure) => `${failure}, and was passed over`);
  if (replay.tornAt !== undefined)
    warnings.push(`the server did not finish its last transaction, in ${replay.tornAt}`);
  const nodes = [...replay.tree.nodes.values()].filter(({ owner }) => owner === 0);
  return {
    /** Each after its parent. Ephemeral nodes are left out. */
    nodes: nodes.sort((a, b) => a.path.length - b.path.length) as readonly Node[],
    ephemeralCount: replay.tree.nodes.size - nodes.length,
    /** The snapshot; undefined if the logs have all transactions. */
    file,
    /** No write of that ZooKeeper has a higher one. */
    zxid: Math.max(replay.zxid, start.newestZxid),
    /** Number of transactions after the snapshot. */
    transactionCount: replay.transactionCount,
    /** False if no transaction log was there, so that later writes cannot be ruled out. */
    hasLogs: logs.length > 0,
    /** What was passed over, as ZooKeeper passes over it. */
    warnings,
    ...replay.conclude(),
  };
}

/** `files`: oldest first. If none can be read, the start is the tree of a new ZooKeeper. */
async function readNewestSnapshot(
  files: readonly string[],
): Promise<{ file: string | undefined; start: ReplayStart; failures: string[] }> {
  const failures: string[] = [];
  const requiredZxids: number[] = [];
  for (const file of files.toReversed()) {
    const named = zxidOf(file, 'snapshot');
    const snapshot =
      (await stat(file)).size > snapshotBytesMax
        ? 'the snapshot has more than 2 GiB'
        : parseSnapshot(await readFile(file));
    if (typeof snapshot !== 'string') {
      const zxid = named ?? snapshot.newestZxid;
      return { file, start: { ...snapshot, zxid, isInitial: false, requiredZxids }, failures };
    }
    failures.push(`${file}: ${snapshot}`);
    if (named !== undefined) requiredZxids.push(named);
  }
  const initial = { tree: SourceTree.initial(), zxid: 0, newestZxid: 0, digest: undefined };
  return { file: undefined, start: { ...initial, isInitial: true, requiredZxids }, failures };
}

function applyLogFile(replay: Replay, file: string): void {
  const descriptor = openSync(file, 'r');
  try {
    const length = fstatSync(descriptor).size;
    const read = (at: number, count: number): Buffer => {
      const bytes = Buffer.allocUnsafe(Math.max(0, Math.min(count, length - at)));
      if (readSync(descriptor, bytes, 0, bytes.length, at) === bytes.length) return bytes;
      throw new OperatorError(`${file} has become shorter while it was read. Stop that server`);
    };
    replay.applyLog(file, { length, read });
  } finally {
    closeSync(descriptor);
  }
}
