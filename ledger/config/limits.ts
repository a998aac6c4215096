/**
 * The limits of a channel. Validation keeps a config within them, and the parts that run it size their frames, tables and
 * files by them, so neither side has a number of its own. A limit must never fall, because old configs stay valid.
 */

import { blockEnvelopesLimit } from '../block.ts';

const mebibyte = 2 ** 20;

/** In one consortium, and at one orderer, however much memory it has: each takes about twenty descriptors. */
export const channelsMax = 1_000;

/** common.Consenter has 32 bits for it. */
export const consenterIdMax = 2 ** 32 - 1;

/** The envelopes of a batch or a block. Orderers forward either in one frame. */
export const contentBytesMax = 7 * mebibyte;
/** No block that these orderers make is larger, whatever `blockBytesMax` allows. */
export const blockBytesLimit = 16 * mebibyte;

/** The state of a channel has one bit for each number of the window, in whole bytes. */
export const windowMin = 8;

/** For each sequence of the window, a vote board has up to two registers, and one for each consenter. */
export const boardRegistersOf = (window: number, consenterCount: number): number =>
  window * (2 + consenterCount);
export const boardRegistersMax = 65_536;

/** The content of the summary of a pruned channel (`orderer/pruning/summary.ts`). */
export const summaryBytesMax = 1024 * mebibyte;

/** The settings that Verbatim adds to ConsensusType.metadata: name, field number, highest value. */
export const settingFields = [
  ['window', 1001, boardRegistersMax],
  ['checkpointInterval', 1002, boardRegistersMax / 2],
  ['depth', 1003, boardRegistersMax],
  ['batchEnvelopesMax', 1004, blockEnvelopesLimit],
  ['batchBytesMax', 1005, contentBytesMax],
  ['referencesMax', 1006, 1_024],
  ['envelopeBytesMax', 1007, contentBytesMax],
  ['uncertifiedBytesMax', 1008, 4_096 * mebibyte],
  ['duplicateWindow', 1009, 2 ** 24],
] as const;
