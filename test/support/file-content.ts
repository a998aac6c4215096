export const sectorBytes = 512;
export const pageBytes = 4096;

/** The content of a file, independent of its name. */
export class FileContent {
  /** See `DiskFile`. */
  readonly birthTime: bigint;
  /** As processes see it, and as it is on the disk. */
  cached: Buffer = Buffer.alloc(0);
  durable: Buffer = Buffer.alloc(0);
  /** Sectors that differ from the disk until the next sync. */
  readonly dirtySectors = new Set<number>();
  /** Pages that cannot be read, until they are overwritten as a whole. */
  readonly unreadablePages = new Set<number>();

  /** Throws if a page in [from, to) cannot be read. */
  #checkReadable(from: number, to: number): void {
    for (const page of this.unreadablePages) {
      if (page * pageBytes < to && (page + 1) * pageBytes > from)
        throw Object.assign(new Error('EIO: a read'), { code: 'EIO', errno: -5 });
    }
  }

  read(offset: number, length: number): Buffer {
    this.#checkReadable(offset, Math.min(offset + length, this.cached.length));
    return this.cached.subarray(offset, offset + length);
  }

  constructor(birthTime: bigint) {
    this.birthTime = birthTime;
  }

  write(offset: number, bytes: Uint8Array): void {
    const end = offset + bytes.length;
    const first = Math.ceil(offset / pageBytes);
    const last =
      end >= this.cached.length ? Math.ceil(end / pageBytes) : Math.floor(end / pageBytes);
    for (let page = first; page < last; page++) this.unreadablePages.delete(page);
    // The system reads a page before it changes a part of it.
    this.#checkReadable(offset, end);
    if (end > this.cached.length) this.cached = grow(this.cached, end);
    this.cached.set(bytes, offset);
    for (let sector = Math.floor(offset / sectorBytes); sector * sectorBytes < end; sector++)
      this.dirtySectors.add(sector);
  }

  /**
   * Writes the dirty sectors in [from, to) for which `shouldPersist` is true. All of them are clean
   * afterwards.
   */
  flush(shouldPersist: (sector: number) => boolean, from = 0, to = Number.POSITIVE_INFINITY): void {
    const offsets: number[] = [];
    for (const sector of this.dirtySectors) {
      const offset = sector * sectorBytes;
      if (offset < from || offset >= to) continue;
      this.dirtySectors.delete(sector);
      if (shouldPersist(sector)) offsets.push(offset);
    }
    const end = Math.min(this.cached.length, Math.max(0, ...offsets) + sectorBytes);
    if (offsets.length > 0 && end > this.durable.length) this.durable = grow(this.durable, end);
    for (const at of offsets) this.cached.copy(this.durable, at, at, at + sectorBytes);
  }

  /** True if everything that was written is on the disk. */
  get isDurable(): boolean {
    for (const sector of this.dirtySectors) {
      const [from, to] = [sector * sectorBytes, (sector + 1) * sectorBytes];
      const durableSector = resize(this.durable.subarray(from, to), sectorBytes);
      if (!durableSector.equals(resize(this.cached.subarray(from, to), sectorBytes))) return false;
    }
    return true;
  }
}

/** The same bytes, padded with zeros. */
function resize(bytes: Buffer, length: number): Buffer {
  return bytes.length === length ? bytes : Buffer.concat([bytes], length);
}

/** The memory that `grow` has allocated. Each belongs to one version of one file. */
const grownMemory = new WeakSet<ArrayBufferLike>();

/** As `resize`, but leaves room behind the bytes, so that appending to a file takes linear time. */
function grow(bytes: Buffer, length: number): Buffer {
  if (grownMemory.has(bytes.buffer) && length <= bytes.buffer.byteLength)
    return Buffer.from(bytes.buffer, 0, length).fill(0, bytes.length);
  const memory = new ArrayBuffer(2 * length);
  grownMemory.add(memory);
  const grown = Buffer.from(memory, 0, length);
  grown.set(bytes);
  return grown;
}
