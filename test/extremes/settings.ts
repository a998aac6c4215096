/** Channel settings at the ends of their ranges, alone, in pairs, and in random combinations. */
import { type ChannelSettings, defaultSettings } from '../../ledger/config/settings.ts';
import { SeededRandom } from '../support/seeded-random.ts';

const mebibyte = 2 ** 20;

/** The highest values in `docs/settings.md`. That of `window` also depends on the number of orderers. */
const highest = {
  window: 16_384,
  checkpointInterval: 8_192,
  depth: 16_384,
  batchEnvelopesMax: 131_072,
  batchBytesMax: 7 * mebibyte,
  referencesMax: 1_024,
  blockEnvelopesMax: 131_072,
  blockBytesPreferred: 7 * mebibyte,
  blockBytesMax: 2 ** 32 - 1,
  envelopeBytesMax: 7 * mebibyte - 1_024,
  uncertifiedBytesMax: 2 ** 32,
  duplicateWindow: 2 ** 24,
};

export type NumberName = keyof typeof highest;
export const numberNames = Object.keys(highest) as NumberName[];

const choices = {
  verify: ['weak-quorum', 'all'],
  writers: ['listed', 'anyone'],
  fastPath: [true, false],
  strictBlocks: [true, false],
  hardened: [true, false],
  proofs: [true, false],
} as const;

/** For each number, its place in its range: 0 is the lowest value, and 1 the highest. The scale is logarithmic. */
export type Case = Partial<
  Record<NumberName, number> & Pick<ChannelSettings, keyof typeof choices>
>;

/** What the ranges depend on. `envelopeBytesMin` has room for the next config update. */
export type Bounds = { readonly orderers: number; readonly envelopeBytesMin: number };

/** Each row says that `factor` × `lower` + `gap` ≤ `upper`. A setting is an `upper` before it is a `lower`. */
const relations: readonly [lower: NumberName, upper: NumberName, factor?: number, gap?: number][] =
  [
    ['checkpointInterval', 'window', 2],
    ['depth', 'window'],
    ['batchEnvelopesMax', 'blockEnvelopesMax'],
    ['blockEnvelopesMax', 'duplicateWindow'],
    ['envelopeBytesMax', 'batchBytesMax', 1, 1_024],
    ['batchBytesMax', 'blockBytesMax'],
    ['blockBytesPreferred', 'blockBytesMax'],
  ];

const powerOfTwoUpTo = (value: number): number => 2 ** Math.floor(Math.log2(value));

function rangeOf(name: NumberName, { orderers, envelopeBytesMin }: Bounds): [number, number] {
  const window = powerOfTwoUpTo(65_536 / (orderers + 2));
  const batchBytesMin = envelopeBytesMin + 1_024;
  const ranges: Partial<Record<NumberName, [number, number]>> = {
    window: [8, window],
    checkpointInterval: [1, window / 2],
    depth: [1, window],
    envelopeBytesMax: [envelopeBytesMin, highest.envelopeBytesMax],
    batchBytesMax: [batchBytesMin, highest.batchBytesMax],
    blockBytesMax: [batchBytesMin, highest.blockBytesMax],
  };
  return ranges[name] ?? [1, highest[name]];
}

/** The settings of this case. Those that it does not name leave `usual` only to make room for the others. */
export function settingsOf(wanted: Case, usual: ChannelSettings, bounds: Bounds): ChannelSettings {
  const settings = { ...usual, ...wanted };
  for (const name of numberNames) {
    const [[min, max], place] = [rangeOf(name, bounds), wanted[name]];
    if (place !== undefined) settings[name] = Math.round(min * (max / min) ** place);
  }
  for (const [lower, upper, factor = 1, gap = 0] of relations)
    if (wanted[upper] === undefined)
      settings[upper] = Math.max(settings[upper], factor * settings[lower] + gap);
  settings.window = 2 ** Math.ceil(Math.log2(settings.window));
  for (const [lower, upper, factor = 1, gap = 0] of relations.toReversed())
    settings[lower] = Math.min(settings[lower], (settings[upper] - gap) / factor);
  return { ...settings, hardened: settings.hardened && settings.strictBlocks };
}

/** The settings of a new network, with a window after which a few blocks suffice for pruning. */
export const shortWindow = { ...defaultSettings, window: 8, checkpointInterval: 4, depth: 4 };

/** Each end of each range. */
export const singles = numberNames.flatMap((name) =>
  [0, 1].map((place): Case => ({ [name]: place })),
);

/** Each end of a range with each end of another one. */
export const pairs: readonly Case[] = singles.flatMap((first, index) =>
  singles.slice(index - (index % 2) + 2).map((second) => ({ ...first, ...second })),
);

const allEnds = (place: number): Case =>
  Object.fromEntries(numberNames.map((name) => [name, place]));
export const [allLowest, allHighest] = [allEnds(0), allEnds(1)];

/**
 * Eight cases that ask for every pair of the ends of two settings, including the choices. Each setting has its upper end
 * in the first case, and in a set of three further ones that is its own. Any two such sets overlap, differ, and leave a
 * case out.
 */
export const pairsTogether: readonly Case[] = (() => {
  const hasThree = (bits: number) => bits.toString(2).replaceAll('0', '').length === 3;
  const sets = Array.from({ length: 2 ** 7 }, (_, bits) => bits).filter(hasThree);
  const options = Object.entries({ ...allHighest, ...choices });
  return Array.from({ length: 8 }, (_, row) =>
    Object.fromEntries(
      options.map(([name, values], column) => {
        const side = ((2 * sets[column]! + 1) >> row) & 1;
        return [name, typeof values === 'number' ? side : values[1 - side]];
      }),
    ),
  );
})();

/** Half of the numbers are at an end of their range. */
export function randomCase(seed: number): Case {
  const random = new SeededRandom(BigInt(seed), 'settings');
  return Object.fromEntries([
    ...numberNames.map((name) => [name, random.chance(0.5) ? random.below(2) : random.next()]),
    ...Object.entries(choices).map(([name, values]) => [name, random.pick<unknown>(values)]),
  ]);
}
