import t from 'tap';
import {
  listOf,
  parseValue,
  put,
  putBlockValue,
  type StoredBlockValue,
  toBlockRecord,
} from '../../../ledger/store/record-keys.ts';
import { Random } from '../bulk/fixtures.ts';

t.test('record keys: the value of a block is read as it was put', async (t) => {
  const random = new Random(9);
  const bytes = (length: number): Uint8Array => Uint8Array.from(random.bytes(length));
  const place = { file: 'segment-0000000000000000-00112233aabbccdd', offset: 2 ** 33, length: 900 };
  for (const mspIds of [[], [''], ['Org1', 'a "quoted" \\ name\n']]) {
    const lists = mspIds.map((mspId) => listOf({ mspId }));
    const number = mspIds.length * 2 ** 40;
    const record = {
      number,
      hash: 'ab'.repeat(32),
      header: { number, previousHash: bytes(number === 0 ? 0 : 32), dataHash: bytes(32) },
      metadata: [400, 3, 0, 0, 0].map(bytes),
      timeMs: 1_800_000_000_000,
      count: 2,
      size: 800,
    };
    const change = putBlockValue(record, place, lists);
    const { crc: _, ...value } = parseValue<StoredBlockValue & { crc: number }>(
      change.key,
      change.value!,
    );
    t.strictSame(put(change.key, value), change);
    t.strictSame([toBlockRecord(value), value.place, value.lists], [record, place, lists]);
  }
});

t.test('record keys: the value of a block has the text of released versions', async (t) => {
  const header = { number: 7, previousHash: Uint8Array.of(1), dataHash: Uint8Array.of(2) };
  const metadata = [Uint8Array.of(3), Uint8Array.of(4), Uint8Array.of()];
  const record = { number: 7, hash: 'ab', header, metadata, timeMs: 5, count: 2, size: 800 };
  t.strictSame(putBlockValue(record, { file: 'segment', offset: 8, length: 9 }, ['msp/41']), {
    key: 'block/0000000000000007',
    value:
      '{"number":7,"hash":"ab","previousHash":"01","dataHash":"02","certificate":"Aw==","otherMetadata":["BA==",""],"timeMs":5,"count":2,"size":800,"place":{"file":"segment","offset":8,"length":9},"lists":["msp/41"],"crc":244483969}',
  });
});
