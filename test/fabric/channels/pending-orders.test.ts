import t from 'tap';
import {
  type OrderCall,
  PendingOrders,
  toOrderCall,
} from '../../../fabric/channels/pending-orders.ts';
import { splitList } from '../../../ledger/envelope.ts';

t.test('pending orders: a large buffer is used again, and only after its result', async (t) => {
  const lists: Uint8Array[] = [];
  const answers: (() => void)[] = [];
  const call: OrderCall = toOrderCall((list) => {
    lists.push(list);
    return new Promise((resolve) => answers.push(() => resolve([undefined])));
  });
  const orders = new PendingOrders(call);
  const add = (envelope: Uint8Array) => new Promise((resolve) => orders.add(envelope, resolve));
  const envelopes = [30_000, 29_000, 20_000].map((bytes, index) =>
    new Uint8Array(bytes).fill(index),
  );
  const first = add(envelopes[0]!);
  await new Promise(setImmediate);
  void add(envelopes[1]!);
  await new Promise(setImmediate);
  t.ok(lists[1]!.buffer !== lists[0]!.buffer, 'the first list has no result yet');
  answers[0]!();
  t.strictSame(await first, { kind: 'accepted' });
  void add(envelopes[2]!);
  await new Promise(setImmediate);
  t.ok(lists[2]!.buffer === lists[0]!.buffer);
  t.ok(
    Buffer.concat(splitList(lists[2]!)!).equals(envelopes[2]!),
    'nothing of the first list is left',
  );
});
