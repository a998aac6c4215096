/** Creates ledgers as stored formats 1 and 2 have them: with all blocks in LevelDB. */
import { diskFolder } from '../../ledger/io/disk.ts';
import { DualSlotFile } from '../../ledger/io/dual-slot-file.ts';
import { createBlockDatabase } from '../../ledger/store/level-block-database.ts';
import { ReadTrace } from '../../ledger/store/read-trace.ts';
import { encodeRecord } from '../../ledger/store/record.ts';
import type { NewBlock } from '../../ledger/store/store.ts';

export async function createEarlierLedger(path: string, chain: readonly NewBlock[]): Promise<void> {
  const home = diskFolder(path);
  const folder = home.folder('ledger');
  await folder.make();
  const reads = await ReadTrace.open(folder, 'reads');
  await (await createBlockDatabase(folder, 'repaired', reads)).close();
  const blocks = await createBlockDatabase(folder, 'blocks', reads);
  await blocks.write(
    chain.map(({ number, headerHash, parts, envelopeIds }) => {
      const bytes = Buffer.concat(parts);
      return { number, bytes, record: encodeRecord(number, headerHash, bytes, envelopeIds) };
    }),
  );
  await blocks.close();
  await reads.close();
  const { headerHash: hash } = chain.at(-1)!;
  await (await DualSlotFile.create(home, 'tip', { height: chain.length, hash })).close();
}
