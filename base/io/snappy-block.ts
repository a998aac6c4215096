/**
 * A block of Snappy, as in LevelDB's tables and ZooKeeper's snapshots. The package snappyjs is no
 * alternative: a damaged length can make it loop for ever.
 *
 *     block   expanded length varint · elements
 *
 * The lowest two bits of an element's first byte tell whether bytes follow literally, or are a copy of
 * earlier output with a distance of 11, 16 or 32 bits.
 */

/** The densest element copies 64 bytes, and takes 3. */
const expansionMax = 22;
/** Literals up to this length have it in their first byte. */
const shortLiteralMax = 60;

/** Throws an Error if the block is damaged, or expands to more than `bytesMax`. */
export function uncompressBlock(block: Buffer, bytesMax: number): Buffer {
  let at = 0;
  /** Little-endian. Throws at the end of the block. */
  const read = (count: number): number => {
    at += count;
    return block.readUIntLE(at - count, count);
  };
  let size = 0;
  for (let [byte, unit] = [0x80, 1]; byte >= 0x80 && at < 5; unit *= 0x80) {
    byte = read(1);
    size += (byte & 0x7f) * unit;
  }
  if (size > Math.min(bytesMax, expansionMax * block.length))
    throw new Error('a block of Snappy is too large');
  const output = Buffer.allocUnsafe(size);
  let filled = 0;
  while (at < block.length && filled <= size) {
    const tag = read(1);
    const kind = tag & 3;
    let length = kind === 1 ? ((tag >> 2) & 7) + 4 : (tag >> 2) + 1;
    if (kind === 0) {
      if (length > shortLiteralMax) length = read(length - shortLiteralMax) + 1;
      block.copy(output, filled, at, at + length);
      at += length;
    } else {
      const distance = kind === 1 ? (tag >> 5) * 256 + read(1) : read(kind === 2 ? 2 : 4);
      if (distance === 0 || distance > filled) throw new Error('a copy of Snappy has no source');
      // Byte by byte, since a copy may overlap its source.
      for (let to = filled; to < filled + length; to++) output[to] = output[to - distance]!;
    }
    filled += length;
  }
  if (filled !== size || at !== block.length) throw new Error('a block of Snappy has another size');
  return output;
}
