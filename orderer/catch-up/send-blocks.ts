/**
 * Answers a request for blocks. The blocks are read and encoded in one buffer of the pool: a new
 * buffer for each block and response kept the garbage collector busy.
 */
import type { Store } from '../../ledger/store/store.ts';
import type { BufferPool } from '../runtime/buffer-pool.ts';
import {
  type BlockRange,
  blocksPerResponseMax,
  encodeBlocksResponse,
  responseBytes,
} from './peer-source.ts';

export type SendBlocksDependencies = {
  readonly store: Pick<Store, 'blocksInto'>;
  readonly bufferPool: BufferPool;
};

/** Calls `send` with a frame `blocksResponse`, which is valid only during the call. */
export async function sendBlocks(
  { store, bufferPool }: SendBlocksDependencies,
  { from, to }: BlockRange,
  send: (frame: Uint8Array) => void,
): Promise<void> {
  const buffer = bufferPool.acquire(responseBytes);
  try {
    const blocks = await store.blocksInto(from, Math.min(to - from, blocksPerResponseMax), buffer);
    send(encodeBlocksResponse(from, blocks, buffer));
  } finally {
    bufferPool.release(buffer);
  }
}
