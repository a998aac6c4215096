import { randomBytes } from 'node:crypto';
import t from 'tap';
import { ByteReader, ByteWriter, fromHex } from '../../orderer/encoding/bytes.ts';

t.test('reader: a u64 that is not a safe integer is rejected (M45, B15)', async (t) => {
  const largest = new ByteReader(new ByteWriter(8).u64(Number.MAX_SAFE_INTEGER).finish());
  t.equal(largest.u64(), Number.MAX_SAFE_INTEGER);
  t.ok(largest.isComplete());
  for (const number of [2n ** 53n, 2n ** 63n, 2n ** 64n - 1n]) {
    const bytes = Buffer.alloc(8);
    bytes.writeBigUInt64LE(number);
    const reader = new ByteReader(bytes);
    reader.u64();
    t.notOk(reader.isComplete(), String(number));
  }
});

t.test('writer: integers are little-endian, and one that does not fit is an error', async (t) => {
  const bytes = new ByteWriter(1).u8(1).u16(0x0302).u32(0xf7060504).u64(0x0e0d0cfb0a0908).finish();
  t.equal(Buffer.from(bytes).toString('hex'), '010203040506f708090afb0c0d0e00');
  const reader = new ByteReader(bytes);
  t.strictSame(
    [reader.u8(), reader.u16(), reader.u32(), reader.u64(), reader.isComplete()],
    [1, 0x0302, 0xf7060504, 0x0e0d0cfb0a0908, true],
  );
  for (const [method, limit] of [
    ['u16', 2 ** 16],
    ['u32', 2 ** 32],
    ['u64', 2 ** 64],
  ] as const) {
    for (const value of [-1, limit]) t.throws(() => new ByteWriter()[method](value), RangeError);
  }
});

t.test('writer: messages that are written in turns do not change each other', async (t) => {
  const writers = Array.from({ length: 300 }, (_, capacity) => new ByteWriter(capacity));
  for (let round = 0; round < 200; round++)
    for (const [i, writer] of writers.entries()) writer.u8(i);
  t.ok(writers.every((writer, i) => Buffer.alloc(200, i % 256).equals(writer.finish())));
});

t.test('reader: digests that differ in one bit are told apart, in any order', async (t) => {
  const digests = [Buffer.alloc(32), randomBytes(32)].flatMap((first) =>
    Array.from({ length: 256 }, (_, bit) => {
      const second = Buffer.from(first);
      second[bit >> 3]! ^= 1 << (bit % 8);
      return [first, second, second];
    }).flat(),
  );
  const texts = digests.map((digest) => digest.toString('hex'));
  const bytes = Buffer.concat(digests);
  const reader = new ByteReader(bytes);
  t.strictSame(
    digests.map(() => reader.digest()),
    texts,
  );
  t.ok(
    bytes.equals(texts.reduce((writer, text) => writer.digest(text), new ByteWriter()).finish()),
  );
  t.ok(bytes.equals(fromHex(texts.join(''))));
});
