/**
 * Keeps b+1 signatures of each of the newest blocks, which prove its decision to an operator's restart (protocol.md
 * §9). A client is answered before the ledger has the block, and the journal has only a vote, which a liar can claim
 * to have, too.
 *
 * The file is written before the answer, and is never synced, because that would double the latency. So it outlives
 * the process, but not a loss of power. The restart verifies each signature, so the file needs no checksum.
 *
 *     for each block number mod W, b+1 entries of 128 bytes: replica u8 · length u8 · signature
 */
import type { DiskFile, Folder } from '../../base/io/disk.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { BlockSignature } from '../../ledger/types.ts';
import type { Log } from '../observability/log.ts';

const signatureFileName = 'signatures';
const entryBytes = 128;

export class SignatureFile {
  readonly #home: Folder;
  readonly #log: Log;
  #file: DiskFile | undefined;
  /** Empty in a channel that needs no signatures. */
  #content = new Uint8Array(0);
  #blockBytes = 0;
  /** The part of the content that the file lacks. */
  #from = 0;
  #to = 0;

  constructor({ home, log }: { readonly home: Folder; readonly log: Log }) {
    this.#home = home;
    this.#log = log;
  }

  /** Call before an epoch begins. */
  async open({ settings, faultModel: { b } }: ChannelConfig): Promise<void> {
    this.#blockBytes = settings.hardened && b > 0 ? (b + 1) * entryBytes : 0;
    this.#content = new Uint8Array(settings.window * this.#blockBytes);
    this.#from = this.#to = 0;
    if (this.#blockBytes === 0) return;
    try {
      this.#file ??= await this.#home
        .open(signatureFileName, 'r+')
        .catch(() => this.#home.open(signatureFileName, 'w+'));
      await this.#file.read(0, this.#content).catch(() => {});
      // This replaces unreadable pages, and takes the space before the disk is full.
      await this.#file.write(0, this.#content);
    } catch (error) {
      this.#giveUp(error as Error);
    }
  }

  /**
   * Call whenever a block has one more valid signature. Fewer than b+1 are not stored: after a start they would
   * replace those of the previous process.
   */
  add(block: number, replicas: readonly number[], signatures: readonly BlockSignature[]): void {
    if (signatures.length * entryBytes !== this.#blockBytes) return;
    const start = (block * this.#blockBytes) % this.#content.length;
    for (let index = 0, at = start; index < signatures.length; index++, at += entryBytes) {
      const { signature } = signatures[index]!;
      if (signature.length > entryBytes - 2) continue;
      this.#content[at] = replicas[index]!;
      this.#content[at + 1] = signature.length;
      this.#content.set(signature, at + 2);
    }
    this.#from = this.#to === 0 ? start : Math.min(this.#from, start);
    this.#to = Math.max(this.#to, start + this.#blockBytes);
  }

  /** Call before a client or reader learns that a block is certified. */
  flush(): void {
    if (this.#to === 0) return;
    try {
      this.#file?.writeToCache?.(this.#from, this.#content.subarray(this.#from, this.#to));
    } catch (error) {
      this.#giveUp(error as Error);
    }
    this.#to = 0;
  }

  /** They may be those of an earlier block, or damaged. */
  signaturesOf(block: number): { replica: number; signature: Uint8Array }[] {
    return Array.from({ length: this.#blockBytes / entryBytes }, (_, index) => {
      const at = ((block * this.#blockBytes) % this.#content.length) + index * entryBytes;
      const signature = this.#content.slice(at + 2, at + 2 + this.#content[at + 1]!);
      return { replica: this.#content[at]!, signature };
    });
  }

  /** Ordering does not depend on the file. The next epoch or start opens it again. */
  #giveUp({ message: why }: Error): void {
    this.#log({ level: 'warn', message: 'signatures of the newest blocks not stored', why });
    this.close().catch(() => {});
  }

  async close(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    await file?.close();
  }
}
