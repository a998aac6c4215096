/**
 * Positions in the chain, as text: the IDs of events, and what a follower stores. `7` stands for all of
 * block 7, `7:2` for its transactions up to index 2, and `-1` for no block. A position may end with `@`
 * and the hash of that block. The hash covers all earlier blocks, so it shows if history was replaced.
 */

/** A block that a follower has received, as a whole or in part. */
export type KnownBlock = { readonly number: number; readonly hash: string };

/** The next item of a stream: a block, and the index of a transaction in it. */
export type Cursor = {
  readonly block: number;
  readonly index: number;
  /** The block of the position, if that has a hash. */
  readonly known?: KnownBlock;
};

const positionPattern = /^(0|[1-9]\d{0,15})(?::(0|[1-9]\d{0,8}))?(?:@([0-9a-f]{64}))?$/;

/** Returns what follows a position. Undefined if the text is no position. */
export function parsePosition(text: string): Cursor | undefined {
  if (text === '-1') return { block: 0, index: 0 };
  const [, digits, index, hash] = positionPattern.exec(text) ?? [];
  if (digits === undefined) return undefined;
  const number = Number(digits);
  const cursor =
    index === undefined
      ? { block: number + 1, index: 0 }
      : { block: number, index: Number(index) + 1 };
  return hash === undefined ? cursor : { ...cursor, known: { number, hash } };
}

/** The position after a whole block, or after its transaction with this index. */
export function formatPosition(number: number, hash?: string, index?: number): string {
  return `${number}${index === undefined ? '' : `:${index}`}${hash === undefined ? '' : `@${hash}`}`;
}
