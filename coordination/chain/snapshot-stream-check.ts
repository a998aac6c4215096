/** Checks the position and the signature of a snapshot (`snapshot-file.ts`) as it passes, and keeps few of its bytes. */
import { createHash } from 'node:crypto';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import type { ChainHead } from '../../ledger/verify/audit.ts';
import { JuteReader, JuteWriter } from '../wire/jute.ts';
import { isSnapshotSignature, magicBytes, magicPattern } from './snapshot-file.ts';

/** The magic number, the length of the first chunk, the hash of block 0, the height and the tip. */
const beginningBytes = magicBytes + 4 + (4 + 32) + 8 + (4 + 32);
/** With its length. A signature of P-256 in DER is the longest. */
const signatureBytesMax = 4 + 72;

export class SnapshotStreamCheck {
  readonly #crypto: Crypto;
  readonly #head: ChainHead;
  readonly #creator: Uint8Array;
  /** The bytes between the last chunk and the signature. */
  readonly #separator: Uint8Array;
  readonly #hash = createHash('sha256');
  #beginning = Buffer.alloc(0);
  /** The last bytes so far. They are not hashed yet, because they may be the separator and the signature. */
  #end = Buffer.alloc(0);

  /** `head` and `creator`: the position and the signer that the snapshot must have. */
  constructor(crypto: Crypto, head: ChainHead, creator: Uint8Array) {
    this.#crypto = crypto;
    this.#head = head;
    this.#creator = creator;
    this.#separator = new JuteWriter().int(0).buffer(creator).finish();
  }

  add(bytes: Uint8Array): void {
    const seen = this.#beginning.length;
    this.#beginning = Buffer.concat([this.#beginning, bytes.subarray(0, beginningBytes - seen)]);
    const unhashed = Buffer.concat([this.#end, bytes.subarray(Math.max(0, magicBytes - seen))]);
    const endAt = Math.max(0, unhashed.length - this.#separator.length - signatureBytesMax);
    this.#hash.update(unhashed.subarray(0, endAt));
    this.#end = Buffer.from(unhashed.subarray(endAt));
  }

  /** Call once, after the last bytes. Returns the digest in hex; undefined if the snapshot is invalid. */
  finish(): string | undefined {
    const separatorAt = this.#end.lastIndexOf(this.#separator);
    if (separatorAt < 0 || !this.#hasPosition()) return undefined;
    const digest = this.#hash.update(this.#end.subarray(0, separatorAt)).digest();
    const signature = new JuteReader(this.#end.subarray(separatorAt + this.#separator.length));
    const isSigned = isSnapshotSignature(this.#crypto, this.#creator, digest, signature.buffer());
    return isSigned ? digest.toString('hex') : undefined;
  }

  #hasPosition(): boolean {
    const reader = new JuteReader(this.#beginning.subarray(magicBytes + 4));
    const [_genesisHash, height, tip] = [reader.buffer(), reader.long(), reader.buffer()];
    return (
      magicPattern.test(this.#beginning.toString('latin1', 0, magicBytes)) &&
      height === this.#head.height &&
      equalBytes(tip, this.#head.tip)
    );
  }
}
