/**
 * Finds ledgers on this machine that go on after the block at which a restart continues: those that a restore has
 * moved aside, and those of orderers that take no part. The restart abandons their later blocks.
 */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { lastConfigOf } from '../../fabric/participation/block-lookup.ts';
import { type ChannelConfig, channelConfig } from '../../ledger/config/config.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { openLedgerReader, readDurableHeight } from '../../ledger/store/ledger-reader.ts';
import type { RestartPoint } from '../../orderer/restart/operator/procedure.ts';

/** `config`: the one in force after its newest block. */
export type LaterLedger = {
  readonly folder: string;
  readonly height: number;
  readonly config: ChannelConfig;
};

/** These folders of a channel, and those into which `verbatim restore` has moved their earlier ledgers. */
export const withReplacedLedgers = (folders: readonly string[]): string[] =>
  folders.filter(existsSync).flatMap((folder) => {
    const replaced = readdirSync(folder).filter((name) => /^replaced-\d+$/.test(name));
    return [folder, ...replaced.map((name) => join(folder, name))];
  });

/** The longest of the ledgers in these folders, if one goes on after `point`. One that cannot be read is skipped. */
export async function findLaterLedger(
  folders: readonly string[],
  point: RestartPoint,
): Promise<LaterLedger | undefined> {
  let longest: LaterLedger | undefined;
  for (const folder of folders) {
    const height = longest?.height ?? point.height;
    longest = (await readLater(folder, { ...point, height }).catch(() => undefined)) ?? longest;
  }
  return longest;
}

async function readLater(folder: string, point: RestartPoint): Promise<LaterLedger | undefined> {
  if (((await readDurableHeight(folder)) ?? Number.POSITIVE_INFINITY) <= point.height)
    return undefined;
  const ledger = await openLedgerReader(folder);
  const configAt = async (number: number) => channelConfig(nodeCrypto, await ledger.block(number));
  try {
    const { height } = ledger;
    if (height <= point.height) return undefined;
    // A ledger that an earlier restart has abandoned lacks the config block of that restart.
    if (!equalBytes((await configAt(point.config.block)).hash, point.config.hash)) return undefined;
    return { folder, height, config: await configAt(lastConfigOf(await ledger.block(height - 1))) };
  } finally {
    await ledger.close();
  }
}
