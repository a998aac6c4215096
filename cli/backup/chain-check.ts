/**
 * Verifies the blocks of one channel of a backup in their order: hashes, links and certificates, from
 * block 0 on. The same check runs when the backup is written and when it is read.
 */

import { toHex } from '../../base/text.ts';
import { verifyChainStart } from '../../client/light/chain-start.ts';
import { lastConfigOf } from '../../client/light/configs.ts';
import { parseRawDataBlock } from '../../ledger/block.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { fastestCrypto as crypto } from '../../ledger/crypto/sodium.ts';
import type { ChainStart, NewBlock } from '../../ledger/store-interface.ts';
import { auditNextBlock, type Genesis, readGenesis } from '../../ledger/verify/audit.ts';
import type { ChannelEntry, ContentCheck } from './archive.ts';

/** What a ledger has to do for a block: continue at `start`, and then append `block`. */
type CheckedBlock = {
  readonly start?: ChainStart | undefined;
  readonly block: NewBlock;
  /** The config that is in force after it. */
  readonly config: ChannelConfig;
};

/**
 * Yields block 0 and all blocks from the oldest on. `read` returns the next block of the backup. Throws
 * the `failure` of the first error. `checks` get the verified blocks.
 */
export async function* checkChain(
  channel: ChannelEntry,
  read: () => Promise<Uint8Array>,
  failure: (why: string) => Error,
  checks: readonly ContentCheck[],
): AsyncGenerator<CheckedBlock> {
  const valid = <T extends object>(result: T | string): T => {
    if (typeof result === 'string') throw failure(result);
    return result;
  };
  const { oldest, height } = channel;
  let { head, newBlock: genesis } = valid(checkGenesis(channel, await read()));
  yield { block: genesis, config: head.config };
  const audit = (bytes: Uint8Array): CheckedBlock => {
    const next = valid(auditNextBlock(crypto, head, bytes));
    head = next.head;
    for (const check of checks) check.add(next);
    return { block: next.newBlock, config: head.config };
  };
  if (oldest > 1) {
    const kept = valid(await readKeptBlocks(oldest, read));
    const context = { crypto, config: head.config };
    const listConfigs = async (after: number) =>
      [...kept].flatMap(([n, bytes]) => (n > after && lastConfigOf(bytes) === n ? [bytes] : []));
    const start = valid(
      await verifyChainStart(context, 1, oldest, async (n) => kept.get(n), listConfigs),
    );
    head = start.head;
    yield { start: { ...start, kept: [genesis, ...start.kept] }, ...audit(kept.get(oldest)!) };
  }
  while (head.height < height) yield audit(await read());
}

function checkGenesis({ name, genesis }: ChannelEntry, bytes: Uint8Array): Genesis | string {
  try {
    const found = readGenesis(crypto, bytes);
    const isSame = found.config.channel === name && toHex(found.hash) === genesis;
    return isSame ? found : 'block 0 is of another chain';
  } catch (error) {
    return `block 0 is invalid (${(error as Error).message})`;
  }
}

/** The blocks of a pruned chain up to the oldest, by their numbers. They are verified together. */
async function readKeptBlocks(oldest: number, read: () => Promise<Uint8Array>) {
  const kept = new Map<number, Uint8Array>();
  for (let last = 0; last < oldest;) {
    const bytes = await read();
    const number = parseRawDataBlock(bytes)?.header.number ?? -1;
    if (number <= last || number > oldest) return `block ${oldest} is missing`;
    kept.set(number, bytes);
    last = number;
  }
  return kept;
}
