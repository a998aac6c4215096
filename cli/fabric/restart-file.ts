/**
 * The file of `verbatim fabric network restart --block`. Where no operator reaches a quorum of the orderers, it goes
 * from one operator to the next and collects signatures: first for the voted blocks, then for the restart block.
 */
import { existsSync, readFileSync } from 'node:fs';
import { parseBlock } from '../../ledger/block.ts';
import { encodeList, splitList } from '../../ledger/envelope.ts';
import { empty } from '../../ledger/protobuf.ts';
import { certifyBlocks, withoutSignatures } from '../../orderer/restart/certify-blocks.ts';
import type { StoppedChannel } from '../../orderer/restart/restart-plan.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { refusalFailure } from '../restart/losses.ts';
import { Failure } from '../terminal/failure.ts';

/** What earlier operators have signed: voted blocks, as a list, or the restart block. */
export function readBlockFile(file: string | undefined) {
  const bytes = file !== undefined && existsSync(file) ? readFileSync(file) : empty;
  if (bytes.length > 0 && parseBlock(bytes) !== undefined)
    return { restartBlock: bytes, voted: [] };
  const voted = splitList(bytes);
  if (voted?.every((block) => withoutSignatures(block) !== undefined))
    return { restartBlock: empty, voted };
  throw new Failure('configuration', `${file} has no blocks of a restart.`);
}

/**
 * Returns the number of the first block in the file, or 0 if the file is missing or empty. The operator who
 * wrote the file had all blocks below that one, so this is also the height of that operator's ledgers.
 */
export function heightInBlockFile(file: string | undefined): number {
  const { restartBlock, voted } = readBlockFile(file);
  return parseBlock(voted[0] ?? restartBlock)?.header.number ?? 0;
}

/** Returns the voted blocks of the file from `height` on. The ledgers here have the earlier ones. */
export function readPassedOn(file: string | undefined, height: number): Uint8Array[] {
  return readBlockFile(file).voted.filter((block) => parseBlock(block)!.header.number >= height);
}

/** Adds signatures to the kept blocks. Returns what the next operator has to do; undefined if all are certified. */
export async function certifyInFile(
  stopped: StoppedChannel,
  kept: readonly Uint8Array[],
  blockFile: string,
): Promise<string | undefined> {
  const { channel } = stopped.config;
  const { number } = parseBlock(kept[0]!)!.header;
  if (readBlockFile(blockFile).restartBlock.length > 0) {
    throw new Failure(
      'failed',
      `The restart block in ${blockFile} would displace block ${number}, which a journal here has. Nothing was changed. Move the file to another place, let the operators who have signed it stop and start their orderers, and begin again here.`,
    );
  }
  const earlier = readPassedOn(blockFile, number);
  const { blocks, certified, refusals } = await certifyBlocks(stopped, kept, earlier);
  await writeDurably(blockFile, encodeList(blocks.slice(certified)));
  if (certified === kept.length) return undefined;
  if (refusals.length > 0) throw refusalFailure(channel, refusals, 'Run the same command again.');
  return `${blockFile} has the blocks of "${channel}" that only journals have, with too few signatures yet. The operator of the next orderer runs this command with that file, which comes back here for the restart block.`;
}
