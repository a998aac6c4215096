/**
 * Which blocks the orderers keep for gateways, so that a snapshot is written before it is needed.
 *
 * They keep the *remembered* blocks: the newest 2 × `window`, and `duplicateWindow` envelopes before them. With the setting
 * `hardened`, two rules make that fit both a small disk and a large tree (`orderer/pruning/gateway-blocks.ts`):
 *
 * - Of the remembered blocks before the newest complete snapshot, only those within `recentBytesOf` of the end stay.
 * - A snapshot stays whole, with the blocks after it, while one of the kept remembered blocks has a piece of it. An empty
 *   piece, the *reminder*, is enough. So a large tree need not be written again until the chain has grown by its size.
 *
 * Where the limit of a disk needs the room, only `exemptBytesOf` stay, so that reminders alone keep nothing.
 */
import type { ChannelSettings } from '../config/settings.ts';

/** The highest limit of the coordination service's tree. A tree of this size has fewer than 2²⁴ nodes, which is the most that a Map holds. */
export const treeBytesMax = 2 ** 32;

/** Half of what a limit of the disk reserves for the newest blocks. */
export const recentBytesOf = ({ window, blockBytesPreferred }: ChannelSettings): number =>
  window * blockBytesPreferred;

/** No piece keeps a block that is further from the end of the chain, so a faulty writer cannot keep all. */
export const snapshotDistanceBytesMax = 4 * treeBytesMax;

/**
 * How much of the end of the chain stays beyond the limit of a disk, if it has this many bytes in pieces of snapshots.
 * A tree needs about three times its size, and the factor leaves room for full blocks between the pieces.
 */
export const exemptBytesOf = (settings: ChannelSettings, pieceBytes: number): number =>
  2 * recentBytesOf(settings) + Math.min(32 * pieceBytes, snapshotDistanceBytesMax);
