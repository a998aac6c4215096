/**
 * Remembers which block had the lines of a followed file up to some offsets, so that the command can go back after a
 * restore. It may go back further than the restore did, because a line that is sent again is not ordered twice.
 */
import { parsePosition } from '../../api/formats/positions.ts';

/** A place between two lines. */
export type Place = {
  /** The lines before this offset are certified, and `line` is their number. */
  readonly offset: number;
  readonly line: number;
  /** In base64, the beginning of the next line, which is the end of the previous file. */
  readonly carried: string;
};

/** A chain with this block has all lines before the place. The first mark of a file is its start, and has no block. */
export type Mark = Place & { readonly block?: string | undefined };

/** A pruned block can no longer be compared. */
export type BlockState = 'kept' | 'abandoned' | 'pruned';

/** With so many, the command goes back about three times as far as the restore in a file of a gigabyte. */
const marksMax = 16;

const numberOf = (block: string | undefined): number =>
  parsePosition(block ?? '')?.known?.number ?? -1;

export const newestOf = (blocks: readonly (string | undefined)[]): string | undefined =>
  blocks.reduce((a, b) => (numberOf(b) > numberOf(a) ? b : a), undefined);

/** `block`: the newest one with the lines since the previous place, if it is known. */
export function addMark(marks: readonly Mark[], place: Place, block: string | undefined): Mark[] {
  if (block === undefined) return [...marks];
  return thinMarks([...marks, { ...place, block: newestOf([marks.at(-1)?.block, block]) }]);
}

/** Keeps the start, the first block and the last. The further back the others lie, the wider are their gaps. */
export function thinMarks(marks: readonly Mark[], countMax = marksMax): Mark[] {
  if (marks.length <= countMax) return [...marks];
  const behind = marks.map(({ offset }) => marks.at(-1)!.offset - offset + 1);
  const gaps = behind.slice(2, -1).map((_, at) => behind[at + 1]! / behind[at + 3]!);
  return thinMarks(marks.toSpliced(2 + gaps.indexOf(Math.min(...gaps)), 1), countMax);
}

/**
 * The place from which a file is read again, with the marks up to it. Undefined if the chain has all its lines.
 * Orderers forget the IDs of pruned blocks, so lines that may be in one are not sent again. `passed` is their range.
 */
export async function findKeptPlace(
  marks: readonly Mark[],
  stateOf: (block: string) => Promise<BlockState>,
): Promise<
  { readonly place: Place; readonly marks: Mark[]; readonly passed?: string } | undefined
> {
  for (let at = marks.length - 1; at >= 0; at--) {
    const { block, ...place } = marks[at]!;
    const state = block === undefined ? 'kept' : await stateOf(block);
    if (state === 'abandoned') continue;
    if (at === marks.length - 1) return undefined;
    if (state === 'kept') return { place, marks: marks.slice(0, at + 1) };
    const { block: _, ...next } = marks[at + 1]!;
    const passed = `lines ${place.line + 1} to ${next.line}`;
    return { place: next, marks: [...marks.slice(0, at + 1), next], passed };
  }
  return undefined;
}
