import t from 'tap';
import { diskFolder } from '../../base/io/disk.ts';
import { contentBytesMax } from '../../ledger/config/limits.ts';
import { createStore } from '../../ledger/store/disk-store.ts';
import type { NewBlock } from '../../ledger/store-interface.ts';
import { sendBlocks } from '../../orderer/catch-up/catch-up.ts';
import {
  blocksPerResponseMax,
  decodeBlocksResponse,
  encodeBlocksResponse,
  responseBytes,
} from '../../orderer/catch-up/peer-source.ts';
import { BufferPool } from '../../orderer/runtime/buffer-pool.ts';
import { frameBytesMax } from '../../orderer/transport/frames.ts';
import { openLedger } from '../support/damaged-ledger.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { makeChain, namedEnvelope, nextBlock } from '../support/unsigned-chain.ts';

const range = { from: 7, to: 2 ** 40 };

t.test('send blocks: the response has the blocks, also one larger than the buffer', async (t) => {
  const bufferPool = new BufferPool(2 * responseBytes);
  for (const sizes of [[], [5, 300, 0], [9, responseBytes]]) {
    const blocks = sizes.map((size, i) => Buffer.alloc(size, i + 1));
    const blocksInto = async (from: number, countMax: number, { length }: Uint8Array) => {
      t.strictSame([from, countMax, length], [7, blocksPerResponseMax, responseBytes]);
      return blocks;
    };
    const frames: Uint8Array[] = [];
    await sendBlocks({ store: { blocksInto }, bufferPool }, range, (frame) =>
      frames.push(frame.slice()),
    );
    const response = decodeBlocksResponse(frames[0]!)!;
    t.strictSame([frames.length, response.from, response.blocks.length], [1, 7, blocks.length]);
    t.ok(blocks.every((block, i) => block.equals(response.blocks[i]!)));
    t.equal(bufferPool.usedBytes, 0);
  }
});

t.test(
  'send blocks: blocks from the disk are encoded in the buffer that they were read into',
  async (t) => {
    const [home, chain] = [await makeTempFolder(t), makeChain(30)];
    await createStore(diskFolder(home));
    const written = await openLedger(home);
    for (const block of chain) written.append(block);
    await written.close();
    const store = await openLedger(home);
    const stored = chain.slice(range.from).map(({ parts }) => Buffer.concat(parts));
    await sendBlocks({ store, bufferPool: new BufferPool(0) }, range, (frame) => {
      t.equal(frame.buffer.byteLength, responseBytes);
      t.strictSame(frame, encodeBlocksResponse(range.from, stored));
    });
    await store.close();
  },
);

t.test('send blocks: the largest block fits into a frame, whatever precedes it', async (t) => {
  const home = await makeTempFolder(t);
  await createStore(diskFolder(home));
  const store = await openLedger(home);
  t.teardown(() => store.close());
  // The framing of many envelopes, and the signatures of many orderers, add to the content.
  const sizes = [1, responseBytes / 2 - 4_000, contentBytesMax + 200_000];
  let block: NewBlock | undefined;
  for (const bytes of sizes) {
    block = nextBlock(block, [namedEnvelope('', bytes)]);
    store.append(block);
  }
  const received: number[] = [];
  while (received.length < sizes.length) {
    const missing = { from: received.length, to: sizes.length };
    await sendBlocks({ store, bufferPool: new BufferPool(0) }, missing, (frame) => {
      t.ok(frame.length <= frameBytesMax, `${frame.length} bytes`);
      received.push(...decodeBlocksResponse(frame)!.blocks.map(({ length }) => length));
    });
  }
});

t.test('send blocks: the buffer is released after a failed read', async (t) => {
  const bufferPool = new BufferPool(0);
  const store = { blocksInto: () => Promise.reject(new Error('disk failure')) };
  await t.rejects(sendBlocks({ store, bufferPool }, range, () => t.fail('nothing is sent')));
  t.equal(bufferPool.usedBytes, 0);
});
