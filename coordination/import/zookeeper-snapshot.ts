/**
 * Reads a snapshot of ZooKeeper 3.4 to 3.9:
 *
 *     "ZKSN" · version int · dbid long · sessions · ACLs · nodes · "/" · seal
 *     from 3.6 on, unless digests are off: zxid long · version int · digest long · seal
 *     seal: Adler-32 of all bytes before it long · "/"
 */
import { gunzipSync } from 'node:zlib';
import { uncompressBlock } from '../../base/io/snappy-block.ts';
import { JuteReader } from '../../ledger/coordination/jute.ts';
import { openAclBlob } from '../state/acl.ts';
import { newNode } from '../state/tree.ts';
import { adler32, digestVersion } from './checksums.ts';
import {
  missingAcl,
  readOwner,
  readSourceAcl,
  type SourceNode,
  SourceTree,
  withOwner,
} from './source-tree.ts';

export type ZooKeeperSnapshot = {
  readonly tree: SourceTree;
  /** The last transaction of which the snapshot is known to have a part. */
  readonly newestZxid: number;
  /** Of the tree after `newestZxid`. */
  readonly digest: number | undefined;
};

const snapshotMagic = 0x5a4b534e;
/** The most that Node reads from a file at once. It also bounds what a compressed file expands to. */
export const snapshotBytesMax = 2 ** 31 - 1;
const damaged = 'the snapshot is incomplete or damaged';
const openAclId = -1;

/** Returns the reason as a text if the file, which may be compressed, is no complete snapshot. */
export function parseSnapshot(file: Buffer): ZooKeeperSnapshot | string {
  const bytes = uncompress(file);
  if (typeof bytes === 'string') return bytes;
  const reader = new JuteReader(bytes);
  const [magic, version] = [reader.int(), reader.int(), reader.long()];
  if (!reader.isValid) return damaged;
  if (magic !== snapshotMagic) return 'this is not a snapshot of ZooKeeper';
  if (version !== 2) return `the snapshot has version ${version}, not 2`;
  for (let count = reader.int(); count > 0 && reader.isValid; count--) skipSession(reader);
  const acls = new Map(reader.list(() => [reader.long(), readSourceAcl(reader)] as const));
  acls.set(openAclId, openAclBlob);
  const tree = new SourceTree();
  let newestZxid = 0;
  for (let path = reader.text(); reader.isValid && path !== '/'; path = reader.text()) {
    const node = readNode(reader, path || '/', acls);
    newestZxid = Math.max(newestZxid, node.mzxid, node.pzxid);
    tree.add(node);
  }
  const readSeal = createSealReader(bytes, reader);
  if (!readSeal()) return damaged;
  const [zxid, versionOfDigest, digest] = [reader.long(), reader.int(), reader.long()];
  const hasDigest = readSeal() && versionOfDigest === digestVersion && zxid > 0;
  if (!hasDigest || zxid < newestZxid) return { tree, newestZxid, digest: undefined };
  return { tree, newestZxid: zxid, digest };
}

function skipSession(reader: JuteReader): void {
  reader.long(); // its ID
  reader.int(); // its timeout
}

/** The returned function reads the next seal, and is true if that is intact. */
function createSealReader(bytes: Buffer, reader: JuteReader): () => boolean {
  let [checksum, checkedBytes] = [1, 0];
  return () => {
    const end = bytes.length - reader.remaining;
    checksum = adler32(bytes.subarray(checkedBytes, end), checksum);
    checkedBytes = end;
    const isIntact = reader.long() === checksum && reader.isValid;
    reader.buffer();
    return isIntact;
  };
}

function readNode(reader: JuteReader, path: string, acls: ReadonlyMap<number, string>): SourceNode {
  const node = newNode(path, reader.blob(), 0, 0);
  // The lists are written before the nodes, so that a list that was added meanwhile is only in the log.
  node.acl = acls.get(reader.long()) ?? missingAcl;
  node.czxid = reader.long();
  node.mzxid = reader.long();
  node.ctime = reader.long();
  node.mtime = reader.long();
  node.version = reader.int();
  node.creates = reader.int();
  node.aversion = reader.int();
  const storedOwner = readOwner(reader);
  node.pzxid = reader.long();
  return withOwner(node, storedOwner);
}

function uncompress(file: Buffer): Buffer | string {
  const isGzip = file[0] === 0x1f && file[1] === 0x8b;
  try {
    if (isGzip) return gunzipSync(file, { maxOutputLength: snapshotBytesMax });
    return isSnappy(file) ? uncompressSnappy(file, snapshotBytesMax) : file;
  } catch {
    return `${damaged}, or expands to more than 2 GiB`;
  }
}

const snappyMagic = Buffer.from('\x82SNAPPY\0', 'latin1');
const snappyHeaderBytes = 16;

export const isSnappy = (bytes: Buffer): boolean =>
  bytes.subarray(0, snappyMagic.length).equals(snappyMagic);

/**
 * Reads the stream format of the library snappy-java, in which ZooKeeper may write its snapshots. Throws an Error
 * if the stream is damaged, or expands to more than `bytesMax`.
 *
 *     stream  0x82 "SNAPPY" 0 · version int · lowest version that reads it int · blocks after their lengths
 */
export function uncompressSnappy(stream: Buffer, bytesMax: number): Buffer {
  const blocks: Buffer[] = [];
  let room = bytesMax;
  for (let at = snappyHeaderBytes; at < stream.length;) {
    const end = at + 4 + stream.readUInt32BE(at);
    if (end > stream.length) throw new Error('a block of Snappy is incomplete');
    const block = uncompressBlock(stream.subarray(at + 4, end), room);
    blocks.push(block);
    room -= block.length;
    at = end;
  }
  return Buffer.concat(blocks);
}
