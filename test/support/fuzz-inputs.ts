/** Makes inputs for targets, and changes them at random. */
import type { SeededRandom } from './seeded-random.ts';

/** Large enough for quadratic work to exceed every bound. */
export const inputBytesMax = 32_768;

const edgeBytes = [0, 1, 0x7f, 0x80, 0x81, 0xff, 0x0a, 0x0d, 0x20, 0x22];

/** From 1 to `max`, with small and large numbers equally often. */
export const anyCount = (random: SeededRandom, max: number): number =>
  Math.max(1, Math.floor(random.chance(0.25) ? max : max ** random.next()));

/** The same few bytes again and again, at most `bytesMax` in all. */
export function repeated(random: SeededRandom, unit: Uint8Array, bytesMax = inputBytesMax): Buffer {
  if (unit.length === 0) return Buffer.alloc(0);
  return Buffer.alloc(unit.length * anyCount(random, bytesMax / unit.length), unit);
}

/** One to four changes: a byte is replaced, or a part is removed, inserted or repeated. */
export function mutate(random: SeededRandom, original: Uint8Array): Buffer {
  let input = Buffer.from(original);
  for (let changes = 1 + random.below(4); changes > 0; changes--) {
    const from = random.below(input.length + 1);
    const to = Math.min(input.length, from + anyCount(random, 16));
    const [before, part, after] = [
      input.subarray(0, from),
      input.subarray(from, to),
      input.subarray(to),
    ];
    const replacement = random.pick([
      () => [Buffer.of(random.pick(edgeBytes)), part.subarray(1)],
      () => [random.bytes(1), part.subarray(1)],
      () => [],
      () => [random.bytes(anyCount(random, 8)), part],
      () => [repeated(random, part, inputBytesMax / 2)],
    ])();
    input = Buffer.concat([before, ...replacement, after]);
  }
  return input;
}

/** The input in the pieces in which a socket may deliver it: whole, byte by byte, or in between. */
export function inPieces(random: SeededRandom, input: Buffer): Buffer[] {
  const bytesMax = random.chance(0.1) ? 1 : random.pick([30, 1_400, input.length]);
  const pieces: Buffer[] = [];
  for (let at = 0; at < input.length; at += (pieces.at(-1) as Buffer).length)
    pieces.push(input.subarray(at, at + 1 + random.below(bytesMax)));
  return pieces;
}
