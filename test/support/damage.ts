/** Damages byte strings in a reproducible way, for tests of parsers. */
import type { SeededRandom } from './seeded-random.ts';

/** A copy with one to three bytes changed, inserted or removed at random places. */
export function damage(random: SeededRandom, original: Uint8Array): Uint8Array {
  const bytes = [...original];
  for (let changes = 1 + random.below(3); changes > 0; changes--) {
    const at = random.below(bytes.length);
    const byte = bytes[at] ?? 0;
    random.pick([
      () => bytes.splice(at, 1, byte ^ (1 << random.below(8))),
      () => bytes.splice(at, 1, (byte + 1) & 0xff),
      () => bytes.splice(at, 1),
      () => bytes.splice(at, 0, random.below(256)),
    ])();
  }
  return Uint8Array.from(bytes);
}
