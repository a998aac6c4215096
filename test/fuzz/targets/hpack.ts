/** Header compression of HTTP/2, with its table and the Huffman code. */
import { strict as assert } from 'node:assert';
import {
  encodeHeaders,
  HeaderDecoder,
  headerListBytesMax,
} from '../../../fabric/grpc/http2/headers.ts';
import { anyCount, repeated } from '../../support/fuzz-inputs.ts';
import type { SeededRandom } from '../../support/seeded-random.ts';
import type { Target } from '../target.ts';

/** A text with its length. In Huffman's code, five bytes of zeros are eight times the digit 0. */
function anyText(random: SeededRandom): Buffer {
  const isHuffman = random.chance(0.3);
  const value = isHuffman
    ? '\0'.repeat(5 * anyCount(random, 400))
    : 'a'.repeat(anyCount(random, 2_000));
  // Without the type of the header and the length of its empty name.
  const text = encodeHeaders({ '': value }).subarray(2);
  if (isHuffman) text[0] = (text[0] as number) | 0x80;
  return text;
}

/** Short fields that refer to the newest entry of the table, which may be long. */
const references = [Buffer.of(0xbe), Buffer.of(0x7e, 0), Buffer.of(0x0f, 0x2f, 0), Buffer.of(0x83)];

function anyField(random: SeededRandom): Buffer {
  if (random.chance(0.4)) return repeated(random, random.pick(references), 8_000);
  return Buffer.concat([Buffer.of(random.pick([0x40, 0, 0x10])), anyText(random), anyText(random)]);
}

export const target: Target = {
  generate: (random) =>
    Buffer.concat([
      random.chance(0.2) ? repeated(random, Buffer.of(0x20, 0x3f, 0xe1, 0x1f), 4_000) : Buffer.of(),
      Buffer.of(0x40),
      anyText(random),
      anyText(random),
      ...Array.from({ length: random.below(5) }, () => anyField(random)),
    ]),
  run(input) {
    const decoder = new HeaderDecoder();
    // The second time, the table has entries from the start.
    for (const headers of [decoder.decode(input), decoder.decode(input)]) {
      const entries = typeof headers === 'object' ? [...headers] : [];
      const bytes = entries.flat().reduce((sum, text) => sum + text.length, 32 * entries.length);
      assert(bytes <= headerListBytesMax, 'the headers stay within their limit');
    }
    // An entry has at least 32 bytes, and the table 4,096. So index 61 + 129 is never valid.
    assert.equal(decoder.decode(Buffer.of(0xff, 61 + 129 - 127)), undefined);
  },
  stepsPerByteMax: 200,
  stepsFixedMax: 200,
};
