/** The wait that comes before each answer that a block or a transaction does not exist. */
import { pollUntil } from '../base/waits.ts';
import type { CancelSignal, ChannelPort } from './port.ts';

/** Blocks that are under way take milliseconds. After this time the client may ask another orderer. */
export const denialWaitMs = 1_000;

/**
 * Resolves to true when the orderer has all blocks that were certified anywhere before this call, and to
 * false if it cannot confirm that in time. Every answer that something does not exist comes after it.
 */
export const confirmNewestBlocks = (
  port: Pick<ChannelPort, 'watchNewestBlocks'>,
  signal?: CancelSignal,
): Promise<boolean> => pollUntil(port.watchNewestBlocks(), denialWaitMs, signal);
