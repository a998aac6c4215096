/**
 * The two digests of a snapshot (`snapshot-file.ts`). Each orderer puts other signatures into the certificate
 * of a config block, so the files of two correct gateways differ, although they have the same tree.
 */
import { createHash } from 'node:crypto';
import { JuteWriter } from '../../ledger/coordination/jute.ts';

/** Both in hex. */
export type SnapshotDigests = {
  /** SHA-256 of all chunks with their lengths. The writer signs it. Gateways up to version 0.4 show this one. */
  readonly signedDigest: string;
  /**
   * The same with an empty list of config blocks, so it is equal at all correct gateways. The hash of the
   * newest block still determines the configs.
   */
  readonly digest: string;
};

/** The start of the first chunk: its length, the hash of block 0, the height, and the hash of the newest block. */
const positionBytes = 4 + (4 + 32) + 8 + (4 + 32);

export class SnapshotHash {
  /** The first bytes that were added. */
  readonly position = Buffer.alloc(positionBytes);
  readonly #signed = createHash('sha256');
  readonly #compared = createHash('sha256');
  #length = 0;

  /** Takes the chunks with their lengths, divided at any places. */
  add(bytes: Uint8Array): void {
    const start = this.#length;
    this.#length += bytes.length;
    this.#signed.update(bytes);
    if (start < positionBytes) {
      this.position.set(bytes.subarray(0, positionBytes - start), start);
      if (this.#length < positionBytes) return;
      const withoutConfigs = new JuteWriter().raw(this.position.subarray(4)).int(0).finish();
      this.#compared.update(new JuteWriter().buffer(withoutConfigs).finish());
    }
    const firstChunkEnd = Math.max(positionBytes, 4 + this.position.readUInt32BE());
    this.#compared.update(bytes.subarray(Math.max(0, firstChunkEnd - start)));
  }

  get digests(): SnapshotDigests {
    return {
      signedDigest: this.#signed.copy().digest('hex'),
      digest: this.#compared.copy().digest('hex'),
    };
  }
}
