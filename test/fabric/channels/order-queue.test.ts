import t from 'tap';
import type { ItemResult } from '../../../api/port.ts';
import { createOrderQueue } from '../../../fabric/channels/order-queue.ts';
import { encodeList, splitList } from '../../../ledger/envelope.ts';

/** A channel with room for two envelopes in each block. Each envelope is one letter; `x` is invalid. */
function createPool() {
  const listeners = new Set<(height: number) => void>();
  const pool = {
    admitted: '',
    room: 2,
    get isPoolFull() {
      return pool.room === 0;
    },
    onHeight(listener: (height: number) => void) {
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
    certify() {
      pool.room = 2;
      for (const listener of [...listeners]) listener(0);
    },
    async submit(list: Uint8Array) {
      const items = splitList(list)!.map((envelope): ItemResult => {
        const id = Buffer.from(envelope).toString();
        if (id === 'x') return { kind: 'rejected', id, code: 'bad-signature', detail: '' };
        if (pool.room === 0) return { kind: 'rejected', id, code: 'pool-full', detail: 'full' };
        pool.room--;
        pool.admitted += id;
        return { kind: 'admitted', id, duplicate: false, status: 'admitted', place: undefined };
      });
      const counts = { count: items.length, admittedCount: 0, rejectedCount: 0 };
      return { ...counts, isComplete: true, item: (index: number) => items[index]! };
    },
  };
  return pool;
}

const listOf = (letters: string) => encodeList([...letters].map((letter) => Buffer.from(letter)));

t.test('order queue: envelopes wait for room, and keep their order', async (t) => {
  const pool = createPool();
  const order = createOrderQueue(pool);
  const first = order(listOf('abcxde'));
  await new Promise(setImmediate);
  const second = order(listOf('fg'));
  const blocks = setInterval(() => pool.certify(), 1);
  t.teardown(() => clearInterval(blocks));
  const accepted = undefined;
  const unauthorised = { kind: 'unauthorised' };
  t.strictSame(await first, [accepted, accepted, accepted, unauthorised, accepted, accepted]);
  t.strictSame(await second, [accepted, accepted]);
  t.equal(pool.admitted, 'abcdefg');
});

t.test('order queue: refuses envelopes that have waited too long', async (t) => {
  const order = createOrderQueue(createPool(), 1);
  const refused = { kind: 'unavailable', why: 'full' };
  t.strictSame(await order(listOf('abc')), [undefined, undefined, refused]);
  t.strictSame(await order(listOf('d')), [refused]);
});
