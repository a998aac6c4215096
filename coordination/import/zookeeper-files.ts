/**
 * Reads the files of a ZooKeeper from 3.4 on: a snapshot, and the transaction logs beside it.
 *
 *     snapshot  "ZKSN" · version int · dbid long · sessions · ACLs · nodes · "/" · Adler-32 long · "/"
 *     log       "ZKLG" · version int · dbid long · records: Adler-32 long · buffer · "B"
 */
import { toAclBlob } from '../state/acl.ts';
import { containerTtl, type Node, newNode } from '../state/tree.ts';
import { JuteReader, toBuffer } from '../wire/jute.ts';
import { isValidPath, parentOf } from '../wire/paths.ts';
import { opcodes, openAcl, readAcl } from '../wire/protocol.ts';

const snapshotMagic = 0x5a4b534e;

export type ZooKeeperTree = {
  /** Each after its parent. Ephemeral nodes are left out. */
  readonly nodes: readonly Node[];
  readonly ephemeralCount: number;
};

/** Returns the reason as a text if the bytes are not a complete snapshot. */
export function parseSnapshot(bytes: Uint8Array): ZooKeeperTree | string {
  const reader = new JuteReader(bytes);
  if (reader.int() !== snapshotMagic) return 'this is not a snapshot of ZooKeeper';
  const [version] = [reader.int(), reader.long()];
  if (version !== 2) return `the snapshot has version ${version}, not 2`;
  reader.list(() => [reader.long(), reader.int()]); // sessions
  const acls = new Map(reader.list(() => [reader.long(), readAcl(reader)] as const));
  const blobs = new Map(
    [...acls].map(([id, acl]) => [id, toAclBlob(acl.length > 0 ? acl : openAcl)]),
  );
  blobs.set(-1, toAclBlob(openAcl));
  const nodes = new Map<string, Node>();
  let ephemeralCount = 0;
  let problem: string | undefined;
  for (let path = reader.text(); reader.isValid && path !== '/'; path = reader.text()) {
    const { node, aclId } = readNode(reader, path || '/');
    const acl = blobs.get(aclId);
    if (node.owner !== 0) ephemeralCount++;
    else if (!isValidPath(node.path))
      problem ??= `the path ${JSON.stringify(path)} is not valid here`;
    else if (path !== '' && !nodes.has(parentOf(path))) problem ??= `${path} has no parent`;
    else if (acl === undefined) problem ??= `the ACL of ${path} is missing`;
    else nodes.set(node.path, Object.assign(node, { acl }));
  }
  const checksum = adler32(bytes.subarray(0, bytes.length - reader.remaining));
  if (reader.long() !== checksum || !reader.isValid) return 'the snapshot is incomplete or damaged';
  return problem ?? { nodes: [...nodes.values()], ephemeralCount };
}

function readNode(reader: JuteReader, path: string) {
  const node = newNode(path, reader.blob(), 0, 0);
  const aclId = reader.long();
  node.czxid = reader.long();
  node.mzxid = reader.long();
  node.ctime = reader.long();
  node.mtime = reader.long();
  node.version = reader.int();
  node.creates = reader.int();
  node.aversion = reader.int();
  // The owner also encodes containers (the lowest number) and TTLs (0xff0000, then 40 bits).
  const [high, low] = [reader.int(), reader.int() >>> 0];
  if (high === -(2 ** 31) && low === 0) node.ttlMs = containerTtl;
  else if (high >>> 8 === 0xff0000) node.ttlMs = (high & 0xff) * 2 ** 32 + low;
  else node.owner = Number(high !== 0 || low !== 0);
  node.pzxid = reader.long();
  return { node, aclId };
}

function adler32(bytes: Uint8Array): number {
  let [a, b] = [1, 0];
  for (let at = 0; at < bytes.length; ) {
    // Both sums stay below 2³¹ for 3,800 bytes.
    for (const end = Math.min(bytes.length, at + 3_800); at < end; at++) {
      a += bytes[at]!;
      b += a;
    }
    [a, b] = [a % 65_521, b % 65_521];
  }
  return b * 65_536 + a;
}

const createSession = -10;
/** These change only sessions and their ephemeral nodes, or nothing. */
const harmlessTypes: readonly number[] = [createSession, opcodes.closeSession, opcodes.error];

const logHeaderBytes = 16;
/** The checksum and the length. */
const recordHeaderBytes = 12;
const recordEnd = 0x42;

/** The content of the record at this offset; undefined if no intact one begins there. */
function recordAt(log: Buffer, at: number): Buffer | undefined {
  const start = at + recordHeaderBytes;
  const end = start + log.readUInt32BE(at + 8);
  if (end === start || log[end] !== recordEnd || log.readUInt32BE(at) !== 0) return undefined;
  const record = log.subarray(start, end);
  return adler32(record) === log.readUInt32BE(at + 4) ? record : undefined;
}

/**
 * The zxid of the last write to the tree in a transaction log; 0 if it has none. The search goes on
 * after a damaged record, which would otherwise hide all later writes.
 */
export function lastWriteIn(bytes: Uint8Array): number {
  const log = toBuffer(bytes);
  let last = 0;
  for (let at = logHeaderBytes; at + recordHeaderBytes <= log.length; at++) {
    const record = recordAt(log, at);
    if (record === undefined) continue;
    at += recordHeaderBytes + record.length;
    const reader = new JuteReader(record);
    // The session, the client's number of the request, the zxid, the time.
    const [, , zxid] = [reader.long(), reader.int(), reader.long(), reader.long()];
    if (!harmlessTypes.includes(reader.int())) last = Math.max(last, zxid);
  }
  return last;
}
