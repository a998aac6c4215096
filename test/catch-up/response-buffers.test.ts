import t from 'tap';
import { empty } from '../../ledger/protobuf.ts';
import type { VerifiedBlocks } from '../../ledger/verify/verify-blocks.ts';
import { responseBytes } from '../../orderer/catch-up/peer-source.ts';
import { ResponseBuffers } from '../../orderer/catch-up/response-buffers.ts';

const large = [Buffer.alloc(300_000, 1), Buffer.alloc(200_000, 2)];

function runOf(blocks: readonly Uint8Array[], configBlocks: Uint8Array[] = []): VerifiedBlocks {
  return {
    previousHash: empty,
    blocks: blocks.map((bytes, number) => ({
      number,
      headerHash: empty,
      parts: [bytes],
      envelopeIds: empty,
    })),
    configBlocks,
    error: undefined,
  };
}

t.test('response buffers: responses of any size are copied', async (t) => {
  for (const blocks of [[], [Buffer.from('small')], large, [Buffer.alloc(responseBytes + 1, 3)]]) {
    const copies = new ResponseBuffers(responseBytes).copy(blocks);
    t.equal(copies.length, blocks.length);
    t.ok(
      blocks.every((block, i) => block.equals(copies[i]!) && block.buffer !== copies[i]!.buffer),
    );
  }
});

t.test('response buffers: a buffer is used again only after its release, and once', async (t) => {
  const buffers = new ResponseBuffers(responseBytes);
  const first = buffers.copy(large);
  t.ok(buffers.copy(large)[0]!.buffer !== first[0]!.buffer);
  buffers.release(runOf(first));
  t.ok(buffers.copy(large)[0]!.buffer === first[0]!.buffer);
  t.ok(buffers.copy(large)[0]!.buffer !== first[0]!.buffer);
});

t.test('response buffers: the buffer of a config block is not used again', async (t) => {
  const buffers = new ResponseBuffers(responseBytes);
  const first = buffers.copy(large);
  buffers.release(runOf(first, [first[1]!]));
  t.ok(buffers.copy(large)[0]!.buffer !== first[0]!.buffer);
});
