import t from 'tap';
import { referenceBulk } from '../../ledger/bulk/reference.ts';
import { batchIn, readBatch, signatureOf } from '../../orderer/payload/batch.ts';
import { sealBatch } from '../support/seal-batch.ts';

const epoch = new Uint8Array(32).fill(9);
const limits = { n: 4, batchEnvelopesMax: 10, batchBytesMax: 1000 };
const header = { origin: 2, incarnation: 3, number: 4, configSequence: 0 };
const envelopes = new TextEncoder().encode('abcdefgh');

function createBatch() {
  const unsealed = {
    count: 2,
    envelopes,
    lengths: Uint32Array.of(3, 5),
    envelopeIds: new Uint8Array(64).fill(1),
  };
  const signature = new Uint8Array(64).fill(7);
  const acquire = (bytes: number) => new Uint8Array(bytes + 100);
  return sealBatch(referenceBulk, epoch, header, unsealed, acquire, () => signature);
}

t.test('batch: a sealed batch is parsed with the same contents', async (t) => {
  const batch = createBatch();
  t.match(batch.reference, { origin: 2, incarnation: 3, number: 4, count: 2, bytes: 8 });
  const received = readBatch(referenceBulk, epoch, batch.bytes, limits);
  t.strictSame(received?.reference, batch.reference);
  t.strictSame(signatureOf(batch), new Uint8Array(64).fill(7));
  t.equal(received?.split, batch.split);
  if (received === undefined) return;
  const copy = batchIn(Uint8Array.from(batch.bytes), received);
  t.strictSame(Buffer.from(copy.envelopes).toString(), 'abcdefgh');
  t.strictSame(copy.lengths, batch.lengths);
});

t.test('batch: the digest covers every byte except the signature', async (t) => {
  const { bytes, split, reference } = createBatch();
  const changed: number[] = [];
  for (let at = 0; at < bytes.length; at++) {
    const other = Uint8Array.from(bytes);
    other[at] = (other[at] as number) ^ 1;
    const received = readBatch(referenceBulk, epoch, other, limits);
    if (received?.reference.digest === reference.digest) changed.push(at);
  }
  t.ok(changed.every((at) => at >= split - 80 && at < split));
  t.ok(changed.length > 60);
});

t.test('batch: malformed batches are rejected', async (t) => {
  const { bytes } = createBatch();
  const read = (bytes: Uint8Array, other = limits) => readBatch(referenceBulk, epoch, bytes, other);
  t.equal(read(bytes.subarray(0, 100)), undefined, 'too short');
  t.equal(read(bytes, { ...limits, n: 2 }), undefined, 'an origin that is not a consenter');
  t.equal(read(bytes, { ...limits, batchEnvelopesMax: 1 }), undefined, 'too many envelopes');
  t.equal(read(bytes, { ...limits, batchBytesMax: 7 }), undefined, 'too many bytes');
  const otherEpoch = Uint8Array.from(bytes);
  otherEpoch[0] = 1;
  t.equal(read(otherEpoch), undefined, 'another epoch');
  for (let length = 0; length < bytes.length; length++) read(bytes.subarray(0, length));
});
