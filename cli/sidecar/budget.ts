/** Counts all that the sidecar holds for its applications against one limit. `docs/sidecar.md` has the figures. */
import { type Problem, problem } from '../../api/http/errors.ts';
import { machine } from '../../base/limits/machine.ts';

const mebibyte = 1 << 20;

/** A quarter of the memory, because the garbage collector frees much of it only later. */
export const defaultBudgetBytes = Math.min(
  512 * mebibyte,
  Math.max(128 * mebibyte, Math.floor(machine.memoryBytes / 4)),
);

/** What each thing takes while the sidecar works on it, with all its copies. */
export const costs = {
  /** A request with its connection, and its call of the client. */
  requestBytes: 32 << 10,
  /** For each byte of a body: it is decoded, signed, sent to several orderers, and verified in its block. */
  bodyFactor: 6,
  /** An item of a list, besides its data. */
  itemBytes: 3 << 10,
  /** A read of one transaction, header or proof. */
  readBytes: 2 * mebibyte,
  /** A read of whole blocks. */
  pageBytes: 24 * mebibyte,
} as const;

/** Larger holders leave an eighth of the budget to the others, so that shippers cannot lock out single calls. */
const smallBytesMax = costs.readBytes + costs.requestBytes;

export class Budget {
  readonly bytesMax: number;
  /** The cache and the feeds of all streams. */
  readonly streamsBytes: number;
  /** Above it, the connections whose responses have been unread for the longest are closed. */
  readonly unreadBytesMax: number;
  readonly #holders = new Map<object, number>();
  readonly #countUnreadBytes: () => number;
  #heldBytes = 0;

  constructor(bytesMax: number, countUnreadBytes: () => number) {
    this.bytesMax = bytesMax;
    this.streamsBytes = Math.min(64 * mebibyte, bytesMax / 4);
    this.unreadBytesMax = bytesMax / 4;
    this.#countUnreadBytes = countUnreadBytes;
  }

  get bytes(): number {
    return this.#heldBytes + this.#countUnreadBytes();
  }

  /** Sets what this holder takes. If there is no room for that, it keeps what it had. */
  hold(holder: object, wantedBytes: number): Problem | undefined {
    // The largest request must have a chance under the smallest budget.
    const bytes = Math.min(wantedBytes, this.bytesMax / 2);
    const addedBytes = bytes - (this.#holders.get(holder) ?? 0);
    const limit = bytes > smallBytesMax ? (7 / 8) * this.bytesMax : this.bytesMax;
    if (addedBytes > 0 && this.bytes + addedBytes > limit) return this.fullProblem;
    this.#holders.set(holder, bytes);
    this.#heldBytes += addedBytes;
    return undefined;
  }

  release(holder: object): void {
    this.#heldBytes -= this.#holders.get(holder) ?? 0;
    this.#holders.delete(holder);
  }

  get fullProblem(): Problem {
    const mebibytes = Math.round(this.bytesMax / mebibyte);
    return problem('sidecar-full', `Other requests fill the budget of ${mebibytes} MiB.`);
  }
}
