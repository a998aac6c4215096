/**
 * The file of `verbatim fabric network restart --block`. Where no operator reaches a quorum of the orderers, it goes
 * from one operator to the next and collects signatures: first for the voted blocks, then for the restart block.
 */
import { existsSync, readFileSync } from 'node:fs';
import { Failure } from '../../base/failure.ts';
import { toHex } from '../../base/text.ts';
import { parseBlock } from '../../ledger/block.ts';
import { encodeList, splitList } from '../../ledger/envelope.ts';
import { empty } from '../../ledger/protobuf.ts';
import { withoutSignatures } from '../../orderer/restart/certify-blocks.ts';
import type { ChannelOptions } from '../../orderer/restart/operator/channel-restart.ts';
import { writeDurably } from '../machine/durable-files.ts';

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

/** The chain that the first block in the file follows. The operator who wrote the file had all of it. */
export function endInBlockFile(file: string | undefined) {
  const { restartBlock, voted } = readBlockFile(file);
  const header = parseBlock(voted[0] ?? restartBlock)?.header;
  return header && { height: header.number, tip: toHex(header.previousHash) };
}

export const votedBlocksIn = (file: string): ChannelOptions['passedOn'] => ({
  // The ledgers here have the earlier ones.
  read: (height) =>
    readBlockFile(file).voted.filter((block) => parseBlock(block)!.header.number >= height),
  requireOpen(height) {
    if (readBlockFile(file).restartBlock.length === 0) return;
    throw new Failure(
      'failed',
      `The restart block in ${file} would displace block ${height}, which a journal here has. Nothing was changed. Move the file to another place, let the operators who have signed it stop and start their orderers, and begin again here.`,
    );
  },
  write: (blocks) => writeDurably(file, encodeList(blocks)),
});
