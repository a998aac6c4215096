/** One suite for both envelope ID tables, then a comparison of the two with random operations. */
import t from 'tap';
import { bytes, native, Random, reference } from './fixtures.ts';

const row = (value: number) => new Uint8Array(32).fill(value);
const rows = (...values: number[]) => Buffer.concat(values.map(row));

for (const bulk of [reference, native]) {
  t.test(`${bulk.name}: envelope ID table keeps the first place of an ID`, async (t) => {
    const table = bulk.envelopeIdTable(10);
    t.equal(table.add(rows(1, 2, 1, 3), 0, 4, 7, 100), 3);
    t.equal(table.add(rows(9, 2, 4), 1, 2, 8, 0), 1);
    t.strictSame([table.size, table.capacity], [4, 10]);
    const places = [1, 2, 3, 4, 9].map((value) => table.find(row(value)));
    t.same(places, [
      { high: 7, low: 100 },
      { high: 7, low: 101 },
      { high: 7, low: 103 },
      { high: 8, low: 1 },
      undefined,
    ]);
  });

  t.test(
    `${bulk.name}: envelope ID table reports which rows it contains, and removes rows`,
    async (t) => {
      const table = bulk.envelopeIdTable(10);
      table.add(rows(1, 2, 3), 0, 3, 0, 0);
      table.remove(rows(0, 2, 5, 3), 0, 3);
      const found = bytes(7, 7, 7, 7);
      t.equal(table.has(rows(0, 1, 2, 3), 1, 3, found), 2);
      t.same(found, bytes(1, 0, 1, 7));
      t.equal(table.size, 2);
    },
  );

  t.test(
    `${bulk.name}: envelope ID table distinguishes IDs that differ in the last bit`,
    async (t) => {
      const table = bulk.envelopeIdTable(2);
      t.equal(table.add(Buffer.concat([row(1), row(1).with(31, 0)]), 0, 2, 0, 0), 2);
    },
  );

  t.test(
    `${bulk.name}: envelope ID table adds none of the rows if they exceed the capacity`,
    async (t) => {
      const table = bulk.envelopeIdTable(3);
      table.add(rows(1, 2), 0, 2, 0, 0);
      t.equal(table.add(rows(2, 1, 2), 0, 3, 0, 0), 0, 'rows that it contains need no room');
      t.throws(() => table.add(rows(3, 1, 4), 0, 3, 0, 0), RangeError);
      t.equal(table.size, 2);
      t.equal(table.add(rows(4), 0, 1, 0, 0), 1, 'the free capacity is unchanged');
      t.strictSame(
        [1, 2, 3, 4].map((value) => table.find(row(value)) !== undefined),
        [true, true, false, true],
      );
    },
  );

  t.test(`${bulk.name}: envelope ID table rejects rows outside the given IDs`, async (t) => {
    const table = bulk.envelopeIdTable(3);
    for (const [from, count] of [
      [0, 3],
      [3, 0],
      [2, 1],
      [-1, 1],
    ] as const) {
      t.throws(() => table.has(rows(1, 2), from, count, bytes(0, 0, 0)), RangeError);
      t.throws(() => table.add(rows(1, 2), from, count, 0, 0), RangeError);
      t.throws(() => table.remove(rows(1, 2), from, count), RangeError);
    }
    t.throws(() => table.has(rows(1, 2), 0, 2, bytes(0)), RangeError);
    t.throws(() => table.find(bytes(1)), RangeError);
    t.equal(bulk.envelopeIdTable(2 ** 25 + 1).size, 0, 'it has room for the largest summary');
    for (const capacity of [0, -1, 1.5, 2 ** 30 + 1]) {
      t.throws(() => bulk.envelopeIdTable(capacity), RangeError);
    }
  });
}

t.test(
  'envelope ID table: both implementations agree after random operations, even when full',
  async (t) => {
    const random = new Random(1);
    const pool = random.bytes(32 * 300);
    for (const capacity of [1, 7, 64, 200]) {
      const tables = [reference, native].map((bulk) => bulk.envelopeIdTable(capacity));
      for (let step = 0; step < 3000; step++) {
        const count = random.below(9);
        const from = random.below(300 - count);
        const action = random.below(3);
        const answers = tables.map((table) => {
          if (action === 0) return table.remove(pool, from, count);
          if (action === 1) {
            const found = new Uint8Array(count);
            return [table.has(pool, from, count, found), ...found];
          }
          try {
            return table.add(pool, from, count, step, from);
          } catch (error) {
            return (error as Error).name;
          }
        });
        if (JSON.stringify(answers[0]) !== JSON.stringify(answers[1])) {
          t.same(answers[1], answers[0], `step ${step}`);
        }
      }
      const contents = tables.map((table) =>
        Array.from({ length: 300 }, (_, i) => table.find(pool.subarray(32 * i, 32 * i + 32))),
      );
      t.same(contents[1], contents[0], `capacity ${capacity}`);
      t.equal(tables[1]?.size, tables[0]?.size);
    }
  },
);
