import t from 'tap';
import { EnvelopeList } from '../../../fabric/channels/pending-orders.ts';
import { encodeList } from '../../../ledger/envelope.ts';

t.test('envelope list: has the bytes of an encoded list, whatever was added before', async (t) => {
  const list = new EnvelopeList();
  const envelopesOf = (...lengths: readonly number[]) =>
    lengths.map((length, index) => new Uint8Array(length).fill(index + 1));
  for (const envelopes of [
    envelopesOf(1, 127, 128, 1300),
    envelopesOf(),
    envelopesOf(2_000_000, 5),
    envelopesOf(3),
  ]) {
    for (const envelope of envelopes) list.add(envelope);
    t.ok(Buffer.from(encodeList(envelopes)).equals(list.take()));
  }
});
