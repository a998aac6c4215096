/** The events that the benchmark writes and reads, and the checks of what comes back. */

/** Its data follows from its key, so each answer can be checked without a copy of the chain. */
export type Event = { readonly key: string; readonly bytes: number };

/** The events with consecutive numbers at the end of a chain. */
export type Range = {
  readonly first: number;
  readonly count: number;
  readonly bytes: number;
  /** The block of the first event, or its revision in etcd. Absent if the range is the whole chain. */
  readonly from?: number | undefined;
};

export const keyPrefix = 'event-';

export const eventAt = (number: number, bytes: number): Event => ({
  key: `${keyPrefix}${number}`,
  bytes,
});

/** A string of JSON, so that it is also a line of NDJSON. */
export const dataOf = ({ key, bytes }: Event): string => `${`"${key}`.padEnd(bytes - 1)}"`;

/** Throws unless the answer is right, so that a failure is never counted as a call. */
export function check(isRight: boolean, answer: unknown): void {
  if (isRight) return;
  const text = typeof answer === 'string' ? answer : JSON.stringify(answer);
  throw new Error(`wrong answer: ${text?.slice(0, 300)}`);
}

export const checkData = (data: unknown, event: Event): void => check(data === dataOf(event), data);

/** The second line of a proof has the envelope. */
export function checkProof(proof: string, event: Event): void {
  const [, extra = ''] = /^c2sp\.org\/tlog-proof@v1\nextra (.*)\n/.exec(proof) ?? [];
  check(Buffer.from(extra, 'base64').includes(dataOf(event)), proof);
}

/** Checks that a reader gets each event of a range once. */
export class Tally {
  readonly #range: Range;
  readonly #seen: Uint8Array;
  #count = 0;

  constructor(range: Range) {
    this.#range = range;
    this.#seen = new Uint8Array(range.count);
  }

  get isComplete(): boolean {
    return this.#count === this.#range.count;
  }

  add(data: string): void {
    const { first, bytes } = this.#range;
    const index = Number.parseInt(data.slice(1 + keyPrefix.length), 10) - first;
    check(this.#seen[index] === 0 && data.length === bytes, data);
    this.#seen[index] = 1;
    this.#count++;
  }

  checkComplete(): void {
    check(this.isComplete, `${this.#count} of ${this.#range.count} events`);
  }
}
