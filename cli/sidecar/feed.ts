/** Follows the chain for the streams of the sidecar: by pages while it is far behind, and then by the stream of an orderer. */

import type { Reader } from '../../client/ask/reader.ts';
import { AbandonedBlockError } from '../../client/follow/abandoned-blocks.ts';
import { readBacklog, toKnown } from '../../client/follow/backlog.ts';
import { followBlocks } from '../../client/follow/streams.ts';
import { readNamedBlock } from '../../client/read/chain-ends.ts';
import type { LinkedBlock } from '../../client/read/linked-blocks.ts';
import type { ProvedBlock } from '../../client/verify/current-chain.ts';

/** Names the block that a stream needs next. */
export type Link = { readonly number: number; readonly previousHash: string };

/** A block of the current chain. Its transactions need no more than this, and other events need its certificate. */
export type FeedBlock = {
  readonly header: LinkedBlock['header'];
  readonly envelopes: readonly Uint8Array[];
  readonly size: number;
  certify(): ProvedBlock | Promise<ProvedBlock>;
};

/** Yields the blocks from this one on, without end. No page goes beyond `until`. */
export async function* followFrom(
  reader: Reader,
  { number: first, previousHash }: Link,
  until: number,
  signal: AbortSignal,
): AsyncGenerator<FeedBlock, void, void> {
  let known = first === 0 ? undefined : { number: first - 1, hash: previousHash };
  for await (const block of readBacklog(reader, { first, until, known }, signal)) {
    known = toKnown(block);
    yield withLateCertificate(reader, block);
  }
  const start = { from: (known?.number ?? -1) + 1, known };
  for await (const block of followBlocks(reader, start, { signal })) {
    const { header, envelopes, bytes } = block;
    yield { header, envelopes, size: bytes.length, certify: () => block };
  }
}

function withLateCertificate(reader: Reader, linked: LinkedBlock): FeedBlock {
  const { header, envelopes, bytes } = linked;
  const { number, hash } = toKnown(linked);
  let certified: Promise<ProvedBlock> | undefined;
  const certify = async (): Promise<ProvedBlock> => {
    try {
      // The orderer of the page may have sent a false certificate.
      const block = await reader.trustedChain
        .verifyBlock(number, bytes)
        .catch(() => readNamedBlock(reader, number));
      if (block.header.hash === hash) return block;
      throw new AbandonedBlockError(number);
    } catch (error) {
      certified = undefined;
      throw error;
    }
  };
  return { header, envelopes, size: bytes.length, certify: () => (certified ??= certify()) };
}
