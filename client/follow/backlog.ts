/**
 * Reads the blocks by which a follower of transactions is behind, a page at a time.
 *
 * This only saves time. It ends in silence when the orderers send no valid page, and the stream then finds out why.
 */

import type { KnownBlock } from '../../api/formats/positions.ts';
import { anySignal, untilAborted } from '../../base/signals.ts';
import type { Reader } from '../ask/reader.ts';
import { type LinkedBlock, linkedBlocksMin, readLinkedBlocks } from '../read/linked-blocks.ts';

const pageBlocksMax = 1_000;

type Range = {
  readonly first: number;
  readonly until: number;
  readonly known: KnownBlock | undefined;
};

export const toKnown = ({ header }: LinkedBlock): KnownBlock => ({
  number: Number(header.number),
  hash: header.hash,
});

/** Yields the first blocks of the range, or none. */
export async function* readBacklog(
  reader: Reader,
  { first, until, known }: Range,
  signal: AbortSignal | undefined,
): AsyncGenerator<LinkedBlock, void, void> {
  const chain = reader.trustedChain;
  const ended = new AbortController();
  const limits = { signal: anySignal(signal, reader.signal, ended.signal), isBulk: true };
  const readFrom = async (from: number): Promise<readonly LinkedBlock[]> => {
    const { survey } = await chain.withConfigs(async (each) => each);
    const countMax = Math.min(pageBlocksMax, Math.min(until + 1, survey.height) - from);
    // A follower that lacks only the newest blocks begins with the stream.
    if (countMax < linkedBlocksMin) return [];
    const { answers } = await reader.scheduler.ask<readonly LinkedBlock[]>({
      ...limits,
      sources: reader.orderers,
      attempt: (turn) => readLinkedBlocks(reader, turn, from, countMax),
      judge: ({ answers, errors }) =>
        answers.size > 0 || errors.size >= reader.witnessCount ? 0 : Infinity,
    });
    return answers.values().next().value ?? [];
  };
  let last = known;
  try {
    for (let reading = readFrom(first).catch(() => []); ;) {
      const page = await untilAborted(reading, limits.signal);
      const head = page[0]?.header;
      if (head === undefined) return;
      // A stream that continues within a block reads that block again.
      const isSame = Number(head.number) === last?.number;
      if (last && last.hash !== (isSame ? head.hash : head.previousHash)) return;
      last = toKnown(page.at(-1)!);
      // The orderer reads the next page while the application works on this one.
      reading = readFrom(last.number + 1).catch(() => []);
      yield* page;
    }
  } finally {
    ended.abort();
  }
}
