/** Damages the files of a ledger on disk, and finds the blocks that were hit. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Level } from 'level';
import type { Test } from 'tap';
import { diskFolder } from '../../base/io/disk.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { openStore } from '../../ledger/store/disk-store.ts';
import type { NewBlock, Store } from '../../ledger/store-interface.ts';
import { envelopeIdOfName } from './unsigned-chain.ts';

export function openLedger(home: string): Promise<Store> {
  return openStore({ home: diskFolder(home), crypto: nodeCrypto });
}

/** All keys in the database of a closed ledger. */
export async function readKeys(home: string): Promise<string[]> {
  const level = new Level(join(home, 'ledger/database'));
  return level
    .keys()
    .all()
    .finally(() => level.close());
}

export async function changeFile(file: string, edit: (bytes: Buffer) => void): Promise<void> {
  const bytes = await readFile(file);
  edit(bytes);
  await writeFile(file, bytes);
}

/**
 * Reads everything and returns the numbers of damaged blocks. No block may have wrong contents, and
 * every transaction must be found; those of a damaged block only if their IDs are intact.
 */
export async function findDamagedBlocks(
  t: Test,
  store: Store,
  chain: readonly NewBlock[],
  areIdsIntact = true,
): Promise<number[]> {
  const damaged: number[] = [];
  for (const { number, parts, headerHash } of chain) {
    const found = await store.block(number);
    if (found.kind !== 'block') damaged.push(number);
    else if (!Buffer.concat(parts).equals(found.bytes))
      t.fail(`block ${number} has wrong contents`);
    if (found.kind !== 'block' && !areIdsIntact) continue;
    const place = await store.transaction(envelopeIdOfName(`${number}/1`));
    t.strictSame(place, { block: number, index: 1 });
    t.equal(await store.numberOf(Buffer.from(headerHash).toString('hex')), number);
  }
  return damaged;
}

/** Damages three blocks: an envelope of 20, a signature of 30, and the summary of 40. */
export function damageBlocks(bytes: Buffer, chain: readonly NewBlock[]): void {
  bytes[bytes.indexOf(chain[20]!.parts[1]!) + 5]! ^= 1;
  // The last slot of the metadata is the last byte of the block.
  const block = Buffer.concat(chain[30]!.parts);
  bytes[bytes.indexOf(block) + block.length - 1]! ^= 1;
  bytes[bytes.indexOf(chain[40]!.envelopeIds.subarray(0, 8))]! ^= 1;
}

/** Expects that exactly these blocks are damaged, and repairs them. */
export async function checkRepair(
  t: Test,
  home: string,
  chain: readonly NewBlock[],
  expected: readonly number[],
  areIdsIntact = true,
): Promise<void> {
  const store = await openLedger(home);
  const reported = new Set<number>();
  store.onDamage((number) => reported.add(number));
  const [first = 0] = expected;
  const blocks = await store.blocks(first - 5, 30, 2 ** 20);
  t.equal(blocks.length, 5, 'consecutive blocks end before a damaged one');
  t.strictSame(await findDamagedBlocks(t, store, chain, areIdsIntact), expected);
  t.strictSame([...reported], expected);
  for (const number of reported) await store.repair(chain[number]!);
  t.strictSame(await findDamagedBlocks(t, store, chain), []);
  t.equal((await store.blocks(first - 5, 30, 2 ** 20)).length, 30);
  await store.close();
  const again = await openLedger(home);
  t.strictSame(await findDamagedBlocks(t, again, chain), []);
  await again.close();
}
