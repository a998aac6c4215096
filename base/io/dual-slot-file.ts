/**
 * A small file for a height and a hash that must survive torn writes: the tip of the chain, or the
 * incarnation number of this orderer. It has two slots, 4 KiB apart, which are written alternately,
 * so that a torn write leaves the other one intact.
 *
 *     slot: magic u32 · 0 u32 · generation u64 · height u64 · hash 32 · CRC-32, little-endian
 */
import { crc32 } from 'node:zlib';
import { type DiskFile, type Folder, ignoreUnreadable, readUnlessDamaged } from './disk.ts';

const slotBytes = 60;
const slotDistance = 4096;
const magic = 0x314e5754; // "TWN1"

export type SlotValue = {
  readonly height: number;
  /** 32 bytes. */
  readonly hash: Uint8Array;
};

export class DualSlotFile {
  /**
   * True if one slot was neither valid nor empty: the last write was interrupted, or the slot is
   * damaged.
   */
  readonly isTorn: boolean;
  readonly #file: DiskFile;
  #generation: number;
  #value: SlotValue;

  private constructor(file: DiskFile, generation: number, value: SlotValue, isTorn = false) {
    this.isTorn = isTorn;
    this.#file = file;
    this.#generation = generation;
    this.#value = value;
  }

  /** Creates the file. Rejects if it exists. */
  static async create(folder: Folder, name: string, value: SlotValue): Promise<DualSlotFile> {
    const file = await folder.open(name, 'wx+');
    await file.write(0, new Uint8Array(2 * slotDistance));
    const dualSlotFile = new DualSlotFile(file, 0, value);
    await dualSlotFile.write(value);
    await folder.sync();
    return dualSlotFile;
  }

  /** Opens the file and reads the newest valid slot. Undefined if there is none. */
  static async open(folder: Folder, name: string): Promise<DualSlotFile | undefined> {
    const file = await folder.open(name, 'r+').catch(ignoreUnreadable);
    if (file === undefined) return undefined;
    const slots = [await readSlot(folder, file, 0), await readSlot(folder, file, slotDistance)];
    const validSlots = slots
      .map((slot) => slot && decode(slot))
      .filter((copy) => copy !== undefined);
    const [newest] = validSlots.sort((a, b) => b.generation - a.generation);
    if (newest === undefined) {
      await file.close();
      return undefined;
    }
    const writtenSlots = slots.filter((slot) => slot?.some((byte) => byte !== 0) ?? true);
    const isTorn = validSlots.length < writtenSlots.length;
    if (!slots.includes(undefined) || folder.isReadOnly)
      return new DualSlotFile(file, newest.generation, newest.value, isTorn);
    await file.close();
    return DualSlotFile.#replace(folder, name, newest.value);
  }

  /** Replaces a file with an unreadable slot: a write into that page could fail, too. */
  static async #replace(folder: Folder, name: string, value: SlotValue): Promise<DualSlotFile> {
    await folder.remove(`${name}.new`);
    const created = await DualSlotFile.create(folder, `${name}.new`, value);
    await folder.rename(`${name}.new`, name);
    await folder.sync();
    return new DualSlotFile(created.#file, created.#generation, value, true);
  }

  get value(): SlotValue {
    return this.#value;
  }

  /** See `DiskFile`. */
  birthTime(): Promise<bigint> {
    return this.#file.birthTime();
  }

  /**
   * Writes the value to the older slot; it is durable when the promise resolves. Wait for it before
   * the next call.
   */
  async write(value: SlotValue): Promise<void> {
    this.#generation += 1;
    await this.#file.write(slotDistance * (this.#generation % 2), encode(this.#generation, value));
    await this.#file.sync();
    this.#value = value;
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}

/** Undefined if the disk cannot read the slot. */
function readSlot(folder: Folder, file: DiskFile, at: number): Promise<Uint8Array | undefined> {
  return readUnlessDamaged(folder, () => file.read(at, new Uint8Array(slotBytes)));
}

function encode(generation: number, { height, hash }: SlotValue): Uint8Array {
  const bytes = new Uint8Array(slotBytes);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, magic, true);
  view.setBigUint64(8, BigInt(generation), true);
  view.setBigUint64(16, BigInt(height), true);
  bytes.set(hash, 24);
  view.setUint32(56, crc32(bytes.subarray(0, 56)), true);
  return bytes;
}

function decode(bytes: Uint8Array): { generation: number; value: SlotValue } | undefined {
  if (bytes.length < slotBytes) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, slotBytes);
  const isValid =
    view.getUint32(0, true) === magic && view.getUint32(56, true) === crc32(bytes.subarray(0, 56));
  if (!isValid) return undefined;
  return {
    generation: Number(view.getBigUint64(8, true)),
    value: { height: Number(view.getBigUint64(16, true)), hash: bytes.slice(24, 56) },
  };
}
