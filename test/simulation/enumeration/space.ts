/**
 * A numbered set of choices that is too large to be listed. Its order is fair: consecutive numbers take the branches
 * of each choice in turn, however unequal their sizes. So the first thousand runs try a message that was sent once as
 * often as one that was sent a hundred times.
 */

export type Space<T> = {
  readonly size: number;
  /** With any one seed, the numbers from 0 to `size` − 1 give each item once. */
  at(number: number, seed: number): T;
};

/** A prime above the length of any list, so that its multiples visit each position once. */
const stride = 1_000_003;

/** The seed of one branch. */
function mix(seed: number, branch: number): number {
  const once = Math.imul(seed ^ (seed >>> 16), 0x21f0aaad) + Math.imul(branch + 1, 0x9e3779b9);
  const twice = Math.imul(once ^ (once >>> 15), 0x735a2d97);
  return (twice ^ (twice >>> 15)) >>> 0;
}

const shuffled = (number: number, size: number, seed: number): number =>
  (mix(seed, -1) + number * stride) % size;

/** The integers in [from, to). */
export function range(from: number, to: number): Space<number> {
  const size = Math.max(0, to - from);
  return { size, at: (number, seed) => from + shuffled(number, size, seed) };
}

export function map<T, U>(space: Space<T>, convert: (item: T) => U): Space<U> {
  return { size: space.size, at: (number, seed) => convert(space.at(number, seed)) };
}

export function oneOf<const T>(items: readonly T[]): Space<T> {
  return map(range(0, items.length), (index) => items[index] as T);
}

/** The branches take turns. One that is exhausted leaves its turns to the others. */
export function union<T>(branches: readonly Space<T>[]): Space<T> {
  const at = (number: number, seed: number): T => {
    for (let rest = number, turns = 0; ;) {
      const open = branches.filter(({ size }) => size > turns);
      const commonTurns = Math.min(...open.map(({ size }) => size)) - turns;
      if (open.length === 0) throw new RangeError(`the space has no item ${number}`);
      if (rest < commonTurns * open.length) {
        const branch = open[shuffled(rest % open.length, open.length, seed)] as Space<T>;
        const turn = turns + Math.floor(rest / open.length);
        return branch.at(turn, mix(seed, branches.indexOf(branch)));
      }
      rest -= commonTurns * open.length;
      turns += commonTurns;
    }
  };
  return { size: branches.reduce((sum, { size }) => sum + size, 0), at };
}

/** Each item of `first` with each of `second`. All of `first` have had a turn before any has its second. */
export function product<A, B, T>(
  first: Space<A>,
  second: Space<B>,
  combine: (a: A, b: B) => T,
): Space<T> {
  const at = (number: number, seed: number): T => {
    const [index, turn] = [number % first.size, Math.floor(number / first.size)];
    return combine(first.at(index, seed), second.at(turn, mix(~seed, index)));
  };
  return { size: first.size * second.size, at };
}

/** All subsets but the empty one. */
export function subsetsOf<T>(items: readonly T[]): Space<T[]> {
  return map(range(1, 2 ** items.length), (bits) => items.filter((_, i) => (bits >> i) & 1));
}
