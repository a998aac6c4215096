/** The newest statements of one kind that one orderer has signed, by their subject. */
import { equalBytes } from '../../ledger/protobuf.ts';
import type { SignedStatement, StatementLayout } from '../../ledger/verify/evidence.ts';
import { toHex } from '../encoding/bytes.ts';

/** A statement with the places of its subject and its content. */
export type Statement = SignedStatement & { readonly layout: StatementLayout };

const subjectOf = ({ signed, layout }: Statement): string =>
  toHex(signed.subarray(layout.subjectAt, layout.subjectEnd));
const contentOf = ({ signed, layout }: Statement): Uint8Array => signed.subarray(layout.contentAt);

export function haveSameContent(a: Statement, b: Statement): boolean {
  return equalBytes(contentOf(a), contentOf(b));
}

export class RecentStatements {
  readonly #countMax: number;
  /** Oldest first. */
  readonly #bySubject = new Map<string, Statement>();

  constructor(countMax: number) {
    this.#countMax = countMax;
  }

  /** The stored statement with the same subject as this one. */
  find(statement: Statement): Statement | undefined {
    return this.#bySubject.get(subjectOf(statement));
  }

  /** Stores a copy, and returns it. It replaces the statement with the same subject, or the oldest of too many. */
  store(statement: Statement): Statement {
    const { signed, signature, layout } = statement;
    const copy = { signed: new Uint8Array(signed), signature: new Uint8Array(signature), layout };
    this.#bySubject.set(subjectOf(statement), copy);
    if (this.#bySubject.size > this.#countMax)
      this.#bySubject.delete(this.#bySubject.keys().next().value!);
    return copy;
  }
}
