/**
 * Snappy, in the stream format of the library snappy-java, in which ZooKeeper may write its snapshots.
 *
 *     stream  0x82 "SNAPPY" 0 · version int · lowest version that reads it int · blocks after their lengths
 */
import { uncompressBlock } from '../../base/io/snappy-block.ts';

const magic = Buffer.from('\x82SNAPPY\0', 'latin1');
const headerBytes = 16;

export const isSnappy = (bytes: Buffer): boolean => bytes.subarray(0, magic.length).equals(magic);

/** Throws an Error if the stream is damaged, or expands to more than `bytesMax`. */
export function uncompressSnappy(stream: Buffer, bytesMax: number): Buffer {
  const blocks: Buffer[] = [];
  let room = bytesMax;
  for (let at = headerBytes; at < stream.length; ) {
    const end = at + 4 + stream.readUInt32BE(at);
    if (end > stream.length) throw new Error('a block of Snappy is incomplete');
    const block = uncompressBlock(stream.subarray(at + 4, end), room);
    blocks.push(block);
    room -= block.length;
    at = end;
  }
  return Buffer.concat(blocks);
}
