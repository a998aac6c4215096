/**
 * The newest statements of one kind that one orderer has signed, by subject. Several arrive for each
 * block and almost none is read again, so they are copied into memory that is used again.
 */
import { empty } from '../../ledger/protobuf.ts';
import type { SignedStatement, StatementLayout } from '../../ledger/verify/evidence.ts';

/** A statement with the places of its subject and its content. */
export type Statement = SignedStatement & { readonly layout: StatementLayout };

/** `bytes` begins with the signed bytes, which the signature follows. The offsets are those of its layout. */
class Entry {
  bytes = empty;
  signedLength = 0;
  length = 0;
  subjectAt = 0;
  contentAt = 0;
}

/** Subjects differ in their last bytes: a number, or the end of a hash. */
const hashedBytes = 16;
/** Statements of one kind differ by a few bytes in length. */
const spareBytes = 16;

function hashSubject({ signed, layout }: Statement): number {
  let hash = 0;
  for (let at = layout.subjectEnd - hashedBytes; at < layout.subjectEnd; at++)
    hash = (31 * hash + signed[at]!) & 0xff_ffff;
  return hash;
}

function areEqual(a: Uint8Array, aFrom: number, b: Uint8Array, bFrom: number, count: number) {
  for (let i = 0; i < count; i++) if (a[aFrom + i] !== b[bFrom + i]) return false;
  return true;
}

export class RecentStatements {
  readonly #countMax: number;
  readonly #entries: Entry[] = [];
  /** Of the subject of each entry. */
  readonly #hashes: number[] = [];
  /** The entry that the next new subject replaces. */
  #next = 0;

  constructor(countMax: number) {
    this.#countMax = countMax;
  }

  /** The position of the statement with the same subject, or −1. */
  indexOf(statement: Statement): number {
    const hashes = this.#hashes;
    const hash = hashSubject(statement);
    const { subjectAt, subjectEnd } = statement.layout;
    for (let index = hashes.indexOf(hash); index >= 0; index = hashes.indexOf(hash, index + 1)) {
      const entry = this.#entries[index]!;
      if (
        areEqual(entry.bytes, entry.subjectAt, statement.signed, subjectAt, subjectEnd - subjectAt)
      )
        return index;
    }
    return -1;
  }

  hasSameContent(index: number, { signed, layout: { contentAt } }: Statement): boolean {
    const entry = this.#entries[index]!;
    const count = signed.length - contentAt;
    return (
      entry.signedLength - entry.contentAt === count &&
      areEqual(entry.bytes, entry.contentAt, signed, contentAt, count)
    );
  }

  /** Returns a copy. */
  get(index: number): SignedStatement {
    const { bytes, signedLength, length } = this.#entries[index]!;
    return { signed: bytes.slice(0, signedLength), signature: bytes.slice(signedLength, length) };
  }

  /** Adds a statement with a new subject. If there are too many, it replaces the oldest. */
  add(statement: Statement): void {
    this.set(this.#next, statement);
    this.#next = (this.#next + 1) % this.#countMax;
  }

  set(index: number, statement: Statement): void {
    const { signed, signature, layout } = statement;
    const length = signed.length + signature.length;
    this.#entries[index] ??= new Entry();
    const entry = this.#entries[index];
    // A long statement does not leave its memory to the short ones after it.
    if (entry.bytes.length < length || entry.bytes.length > 2 * length)
      entry.bytes = new Uint8Array(length + spareBytes);
    entry.bytes.set(signed);
    entry.bytes.set(signature, signed.length);
    entry.signedLength = signed.length;
    entry.length = length;
    entry.subjectAt = layout.subjectAt;
    entry.contentAt = layout.contentAt;
    this.#hashes[index] = hashSubject(statement);
  }
}
