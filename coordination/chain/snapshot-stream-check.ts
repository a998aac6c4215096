/** Checks the position and the signature of a snapshot (`snapshot-file.ts`) as it passes, and keeps few of its bytes. */
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import type { ChainHead } from '../../ledger/verify/audit.ts';
import { JuteReader, JuteWriter } from '../wire/jute.ts';
import { type SnapshotDigests, SnapshotHash } from './snapshot-digests.ts';
import { isSnapshotSignature, magicBytes, magicPattern } from './snapshot-file.ts';

/** With its length. A signature of P-256 in DER is the longest. */
const signatureBytesMax = 4 + 72;

export class SnapshotStreamCheck {
  readonly #crypto: Crypto;
  readonly #head: ChainHead;
  readonly #creator: Uint8Array;
  /** The bytes between the last chunk and the signature. */
  readonly #separator: Uint8Array;
  readonly #hash = new SnapshotHash();
  #magic = '';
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
    const magic = bytes.subarray(0, magicBytes - this.#magic.length);
    this.#magic += String.fromCharCode(...magic);
    const unhashed = Buffer.concat([this.#end, bytes.subarray(magic.length)]);
    const endAt = Math.max(0, unhashed.length - this.#separator.length - signatureBytesMax);
    this.#hash.add(unhashed.subarray(0, endAt));
    this.#end = Buffer.from(unhashed.subarray(endAt));
  }

  /** Call once, after the last bytes. Returns undefined if the snapshot is invalid. */
  finish(): SnapshotDigests | undefined {
    const separatorAt = this.#end.lastIndexOf(this.#separator);
    if (separatorAt < 0 || !this.#hasPosition()) return undefined;
    this.#hash.add(this.#end.subarray(0, separatorAt));
    const { digests } = this.#hash;
    const signature = new JuteReader(this.#end.subarray(separatorAt + this.#separator.length));
    const isSigned = isSnapshotSignature(this.#crypto, this.#creator, digests, signature.buffer());
    return isSigned ? digests : undefined;
  }

  #hasPosition(): boolean {
    const reader = new JuteReader(this.#hash.position.subarray(4));
    const [_genesisHash, height, tip] = [reader.buffer(), reader.long(), reader.buffer()];
    return (
      magicPattern.test(this.#magic) &&
      height === this.#head.height &&
      equalBytes(tip, this.#head.tip)
    );
  }
}
