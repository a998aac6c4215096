/** The checksums in ZooKeeper's files. */
import { crc32 } from 'node:zlib';
import { JuteWriter } from '../../ledger/coordination/jute.ts';
import type { SourceNode } from './source-tree.ts';

/** `previous`: the checksum of the bytes before these. */
export function adler32(bytes: Uint8Array, previous = 1): number {
  let [a, b] = [previous % 65_536, Math.floor(previous / 65_536)];
  for (let at = 0; at < bytes.length;) {
    // Both sums stay below 2³¹ for 3,800 bytes.
    for (const end = Math.min(bytes.length, at + 3_800); at < end; at++) {
      a += bytes[at]!;
      b += a;
    }
    [a, b] = [a % 65_521, b % 65_521];
  }
  return b * 65_536 + a;
}

/** The only version of the digest that a released ZooKeeper writes. */
export const digestVersion = 2;

/** ZooKeeper hashes paths in the default character set of its JVM, which the files do not name. */
const pathEncoders: readonly ((path: string) => Buffer)[] = [
  (path) => Buffer.from(path),
  (path) => Buffer.from(path.replace(/[^ -~]/g, '?')),
  (path) => Buffer.from(path.replace(/[^ -\xff]/g, '?'), 'latin1'),
];

/**
 * True if the nodes have this digest. From 3.6 on, ZooKeeper logs one with each transaction: the sum
 * of a CRC-32 of each node that is not below /zookeeper.
 */
export function hasDigest(nodes: ReadonlyMap<string, SourceNode>, digest: number): boolean {
  const writer = new JuteWriter();
  return pathEncoders.some((encodePath) => {
    let sum = 0;
    for (const node of nodes.values()) {
      if (node.path.startsWith('/zookeeper/')) continue;
      writer.length = 0;
      writer.raw(encodePath(node.path === '/' ? '' : node.path)).rawBlob(node.data ?? '');
      writer.long(node.czxid).long(node.mzxid).long(node.pzxid).long(node.ctime).long(node.mtime);
      writer.int(node.version).int(node.creates).int(node.aversion);
      writer.int(Number(node.storedOwner >> 32n)).int(Number(node.storedOwner & 0xffff_ffffn));
      sum += crc32(writer.finish());
    }
    return sum === digest;
  });
}
