/** Creates ledgers as stored formats 1 and 2 have them: with all blocks in LevelDB. */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { Level } from 'level';
import { diskFolder } from '../../base/io/disk.ts';
import { DualSlotFile } from '../../base/io/dual-slot-file.ts';
import { encodeSummary } from '../../ledger/store/segment-entry.ts';
import type { NewBlock } from '../../ledger/store-interface.ts';

/** `repaired`: the blocks in the database of replacements. */
export async function createEarlierLedger(
  home: string,
  chain: readonly NewBlock[],
  repaired: readonly NewBlock[] = [],
): Promise<void> {
  await mkdir(join(home, 'ledger'), { recursive: true });
  await writeDatabase(join(home, 'ledger/repaired'), repaired);
  await writeDatabase(join(home, 'ledger/blocks'), chain);
  const tip = { height: chain.length, hash: chain.at(-1)!.headerHash };
  await (await DualSlotFile.create(diskFolder(home), 'tip', tip)).close();
}

async function writeDatabase(path: string, blocks: readonly NewBlock[]): Promise<void> {
  const options = { keyEncoding: 'view', valueEncoding: 'view', compression: false };
  const level = new Level<Uint8Array, Uint8Array>(path, options);
  const puts = blocks.flatMap(({ number, headerHash, parts, envelopeIds }) => {
    const bytes = Buffer.concat(parts);
    return [bytes, encodeSummary(number, headerHash, bytes, envelopeIds)].map((value, suffix) => {
      const key = Buffer.alloc(9, suffix);
      key.writeBigUInt64BE(BigInt(number));
      return { type: 'put', key, value } as const;
    });
  });
  await level.open();
  await level.batch(puts, { sync: true });
  // At the next opening, LevelDB moves the blocks from its log into a table.
  await level.close();
  await level.open();
  await level.close();
}
