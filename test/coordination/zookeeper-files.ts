/** The test vectors of ZooKeeper 3.8.0, and logs that are made for a test. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { adler32 } from '../../coordination/import/checksums.ts';
import type { LogFile } from '../../coordination/import/zookeeper-log.ts';
import { bodyOf, type Request } from './comparison/request.ts';
import { jute } from './raw-client.ts';

export const vectors = join(import.meta.dirname, '../../../test/vectors/zookeeper');
export const lastZxid = 0x15;
export const snapshot = readFileSync(join(vectors, 'snapshot.15'));
export const snappySnapshot = readFileSync(join(vectors, 'snappy/snapshot.15.snappy'));
export const log = readFileSync(join(vectors, 'log.1'));

export const logFileOf = (bytes: Buffer): LogFile => ({
  length: bytes.length,
  read: (at, count) => bytes.subarray(at, at + count),
});

/** A record without a digest, of session 1. `transaction`: its type and fields. */
export function recordOf(zxid: number, transaction: Request): Buffer {
  const header = jute().long(1).int(0).long(zxid).long(1_000).int(transaction.opcode);
  const content = header.raw(bodyOf(transaction).finish()).finish();
  return jute().long(adler32(content)).buffer(content).byte(0x42).finish();
}

export const logOf = (...records: readonly Buffer[]): Buffer =>
  Buffer.concat([log.subarray(0, 16), ...records]);
