import { createHash } from 'node:crypto';
import t from 'tap';
import { fullLinkSize } from '../../orderer/transport/memory-budget.ts';
import { RendezvousBuffer, rendezvousFrameKinds } from '../../orderer/transport/rendezvous.ts';
import { readBytesMax } from '../../rdma-binding/interface.ts';

const token = Buffer.alloc(24);
const tokens = { local: token, remote: token, bytes: fullLinkSize.rendezvousBytes };

/** One end of the protocol. The test plays the peer. */
function createEnd({ answer = 'RDMA_OK' } = {}) {
  const sent: { kind: number; bytes: Uint8Array }[] = [];
  const frames: typeof sent = [];
  const written: Uint8Array[] = [];
  const reads: [number, number][] = [];
  const device = {
    writeLocal: (_peer: number, _ours: Uint8Array, bytes: Uint8Array) => written.push(bytes) > 0,
    read(_peer: number, _theirs: Uint8Array, offset: number, bytes: number) {
      reads.push([offset, bytes]);
      return answer;
    },
  };
  const rendezvous = new RendezvousBuffer(device, 1, tokens, {
    send: (kind, bytes) => sent.push({ kind, bytes }) > 0,
    onFrame: (kind, bytes) => frames.push({ kind, bytes: Buffer.from(bytes) }),
  });
  return { rendezvous, sent, frames, written, reads };
}

const large = Buffer.alloc(readBytesMax + 5, 'large');

/** The `ready` frame by which a sender announces these bytes. */
function announcementOf(bytes: Uint8Array): Uint8Array {
  const { rendezvous, sent } = createEnd();
  rendezvous.trySend(16, bytes);
  return sent[0]!.bytes;
}

t.test('rendezvous: the buffer holds one large frame until the peer has read it', async (t) => {
  const { rendezvous, sent, written } = createEnd();
  t.notOk(rendezvous.trySend(16, Buffer.alloc(100)), 'a small frame goes through the ring');
  t.notOk(
    rendezvous.trySend(16, Buffer.alloc(fullLinkSize.rendezvousBytes + 1)),
    'a frame larger than the buffer goes through the ring',
  );
  t.ok(rendezvous.trySend(16, large));
  t.notOk(rendezvous.trySend(16, large), 'the buffer is in use');
  t.strictSame(written, [large]);
  t.strictSame(
    sent.map(({ kind }) => kind),
    [rendezvousFrameKinds.ready],
  );
  t.ok(rendezvous.onFrame(rendezvousFrameKinds.done, Buffer.alloc(0)));
  t.ok(rendezvous.trySend(16, large));
});

t.test('rendezvous: a frame is read in pieces and reported when it is complete', async (t) => {
  const { rendezvous, sent, frames, reads } = createEnd();
  t.ok(rendezvous.onFrame(rendezvousFrameKinds.ready, announcementOf(large)));
  t.ok(rendezvous.onReadComplete(large.subarray(0, readBytesMax)));
  t.strictSame(frames, []);
  t.ok(rendezvous.onReadComplete(large.subarray(readBytesMax)));
  t.strictSame(reads, [
    [0, readBytesMax],
    [readBytesMax, 5],
  ]);
  t.strictSame(frames, [{ kind: 16, bytes: large }]);
  t.strictSame(sent, [{ kind: rendezvousFrameKinds.done, bytes: new Uint8Array(0) }]);
  t.equal(rendezvous.onFrame(16, Buffer.alloc(3)), undefined, 'other frames are not handled');
});

t.test('rendezvous: protocol violations of the peer are detected (X12)', async (t) => {
  const announcement = Buffer.from(announcementOf(large));
  const lengths = [0, 100, fullLinkSize.rendezvousBytes + 1, 2 ** 32 - 1].map((length) => {
    const corrupted = Buffer.from(announcement);
    corrupted.writeUInt32LE(length, 4);
    return corrupted;
  });
  for (const bytes of [...lengths, announcement.subarray(1), Buffer.alloc(0)])
    t.equal(createEnd().rendezvous.onFrame(rendezvousFrameKinds.ready, bytes), false);

  const { rendezvous, frames } = createEnd();
  t.equal(
    rendezvous.onFrame(rendezvousFrameKinds.done, Buffer.alloc(0)),
    false,
    'no frame was announced',
  );
  t.ok(rendezvous.onFrame(rendezvousFrameKinds.ready, announcement));
  t.equal(
    rendezvous.onFrame(rendezvousFrameKinds.ready, announcement),
    false,
    'a second frame before the first was read',
  );
  t.ok(rendezvous.onReadComplete(large.subarray(0, readBytesMax)));
  t.equal(rendezvous.onReadComplete(Buffer.from('other')), false, 'a hash mismatch');
  t.strictSame(frames, []);
  t.equal(createEnd().rendezvous.onReadComplete(large), false, 'no read was requested');
  const { rendezvous: denied } = createEnd({ answer: 'RDMA_ACCESS_DENIED' });
  t.equal(denied.onFrame(rendezvousFrameKinds.ready, announcement), false, 'an invalid region');
});

t.test('rendezvous: the announcement contains the hash of the frame', async (t) => {
  const hash = createHash('sha256').update(large).digest();
  t.ok(Buffer.from(announcementOf(large)).subarray(8).equals(hash));
});

t.test('rendezvous: a frame without a hash is neither read nor answered', async (t) => {
  const { rendezvous, sent, reads } = createEnd();
  const header = announcementOf(large).subarray(0, 8);
  t.ok(rendezvous.onFrame(rendezvousFrameKinds.readyWithoutHash, header), 'its sender is correct');
  t.strictSame({ sent, reads }, { sent: [], reads: [] });
});
