/**
 * A folder of the virtual disk, as one process sees it. Implements the interfaces of
 * `base/io/disk.ts`.
 */
import type { DiskFile, Folder, OpenFlags } from '../../base/io/disk.ts';
import type { FileContent } from './file-content.ts';
import type { VirtualDisk } from './virtual-disk.ts';

export class VirtualFolder implements Folder {
  readonly path: string;
  readonly #disk: VirtualDisk;
  readonly #mountId: number;

  constructor(disk: VirtualDisk, mountId: number, path: string) {
    this.#disk = disk;
    this.#mountId = mountId;
    this.path = path;
  }

  folder(name: string): Folder {
    return new VirtualFolder(this.#disk, this.#mountId, `${this.path}/${name}`);
  }

  async make(): Promise<void> {}

  list(): Promise<string[]> {
    return this.#disk.list(this.#mountId, this.path);
  }

  async open(name: string, flags: OpenFlags): Promise<DiskFile> {
    const content = await this.#disk.open(this.#mountId, `${this.path}/${name}`, flags);
    return new VirtualFile(this.#disk, this.#mountId, content, false);
  }

  async openDurable(name: string): Promise<DiskFile> {
    const content = await this.#disk.open(this.#mountId, `${this.path}/${name}`, 'r+');
    return new VirtualFile(this.#disk, this.#mountId, content, true);
  }

  allocateAligned(bytes: number): Uint8Array {
    return Buffer.allocUnsafeSlow(bytes);
  }

  rename(from: string, to: string): Promise<void> {
    return this.#disk.rename(this.#mountId, `${this.path}/${from}`, `${this.path}/${to}`);
  }

  remove(name: string): Promise<void> {
    return this.#disk.remove(this.#mountId, `${this.path}/${name}`);
  }

  sync(): Promise<void> {
    return this.#disk.syncNames(this.#mountId);
  }
}

class VirtualFile implements DiskFile {
  readonly #disk: VirtualDisk;
  readonly #mountId: number;
  readonly #content: FileContent;
  readonly #isWriteDurable: boolean;

  constructor(disk: VirtualDisk, mountId: number, content: FileContent, isWriteDurable: boolean) {
    this.#disk = disk;
    this.#mountId = mountId;
    this.#content = content;
    this.#isWriteDurable = isWriteDurable;
  }

  async size(): Promise<number> {
    return this.#content.cached.length;
  }

  async birthTime(): Promise<bigint> {
    return this.#content.birthTime;
  }

  async read(offset: number, target: Uint8Array): Promise<Uint8Array> {
    const bytes = this.#disk.read(this.#content, offset, target.length);
    target.set(bytes);
    return target.subarray(0, bytes.length);
  }

  async write(offset: number, ...buffers: readonly Uint8Array[]): Promise<void> {
    if (this.#isWriteDurable) {
      await this.#disk.writeDurably(this.#mountId, { content: this.#content, offset, buffers });
      return;
    }
    let position = offset;
    for (const buffer of buffers) {
      this.writeToCache(position, buffer);
      position += buffer.length;
    }
  }

  writeToCache(offset: number, bytes: Uint8Array): void {
    this.#disk.write(this.#mountId, this.#content, offset, bytes);
  }

  sync(): Promise<void> {
    return this.#disk.sync(this.#mountId, this.#content);
  }

  async close(): Promise<void> {}
}
