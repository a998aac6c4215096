/**
 * Divides the memory that all channels of the process have together (`base/limits/budget.ts`). Each channel gets an
 * equal *share*, so the shares shrink when a channel is joined. The buffers of a channel read their limits each
 * time that they are about to grow, in whatever thread they are.
 *
 * Orderers with different shares work together, because no origin relies on the room of a receiver. A receiver
 * always has room for one batch of each origin, fetches the others when it has room again, and stores every batch
 * that a proposal needs (`payload/batch-store.ts`).
 *
 * Some parts cannot shrink, such as the duplicate window, which must be equal at all orderers. They take memory
 * only as they are used. So a channel whose share is too small for them still runs, and the status has a warning.
 */
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';
import type { WarningJson } from '../../../api/formats/json-types.ts';
import { budget } from '../../../base/limits/budget.ts';
import { machine } from '../../../base/limits/machine.ts';
import type { ChannelSettings } from '../../../ledger/config/settings.ts';
import { linkSizes, totalBytesOf } from '../../transport/memory-budget.ts';

/** The parts of a config on which the memory of a channel depends. */
type SizedConfig = {
  readonly faultModel: { readonly n: number };
  readonly settings: Pick<ChannelSettings, 'duplicateWindow' | 'batchBytesMax'>;
};

const mebibyte = 2 ** 20;
/** What an idle channel takes, and the write buffers of its ledger and journal. */
const baseBytes = 8 * mebibyte;
/** For each transaction of the duplicate window: its entries in that window, and in the table of the pool. */
const windowBytesPerTransaction = 128;
/** The lowest value of the setting `poolBytes`. */
const poolBytesMin = 4 * mebibyte;
const recentBytes = { fraction: 1 / 16, min: 4 * mebibyte, max: 16 * mebibyte };
/** The minimum is more than the largest transaction that a config can allow. */
const queuedBytes = { fraction: 1 / 8, min: 8 * mebibyte, max: 256 * mebibyte };
const restFraction = 1 - recentBytes.fraction - queuedBytes.fraction;

const key = 'verbatim: number of channels';
/** Threads inherit it from the main thread, which alone changes it. */
const channelCount =
  (getEnvironmentData(key) as Int32Array | undefined) ??
  new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
setEnvironmentData(key, channelCount);

/** In the main thread: the smallest share that suffices for each channel; 0 until its config is known. */
const smallestShares = new Map<object, number>();

/** Counts a channel, or updates its smallest share. */
export function addChannel(
  channel: object,
  shareBytesMin = smallestShares.get(channel) ?? 0,
): void {
  smallestShares.set(channel, shareBytesMin);
  Atomics.store(channelCount, 0, smallestShares.size);
}

export function removeChannel(channel: object): void {
  smallestShares.delete(channel);
  Atomics.store(channelCount, 0, smallestShares.size);
}

const currentShare = (): number => budget.channelBytes / Math.max(1, Atomics.load(channelCount, 0));

const partOf = (share: number, { fraction, min, max }: typeof recentBytes): number =>
  Math.max(min, Math.min(max, Math.floor(fraction * share)));

/** The limit of the ledger's cache of the newest blocks. */
export const recentBytesMax = (share = currentShare()): number => partOf(share, recentBytes);

/** The limit for the transactions that are on their way from a server to the thread of the channel. */
export const queuedBytesMax = (share = currentShare()): number => partOf(share, queuedBytes);

/**
 * The highest `poolBytes` that fits. A channel takes up to that much for each of its orderers: half for the batches
 * of that orderer, and the rest for their copies in verifiers, journal and blocks. It takes it once more for the
 * lists of its clients, and for the batches that it keeps for lagging peers.
 */
export function fittingPoolBytes(config: SizedConfig, share = currentShare()): number {
  const rest = share - fixedBytesOf(config) - recentBytesMax(share) - queuedBytesMax(share);
  return Math.max(smallestPoolOf(config), Math.floor(rest / (config.faultModel.n + 1)));
}

const fixedBytesOf = ({ settings }: SizedConfig): number =>
  baseBytes + windowBytesPerTransaction * settings.duplicateWindow;

const smallestPoolOf = ({ settings }: SizedConfig): number =>
  Math.max(poolBytesMin, settings.batchBytesMax);

/** The share that a busy channel needs with its smallest buffers. Its rings have a budget of the same size. */
export function smallestShareOf(config: SizedConfig, registerCount: number): number {
  const { n } = config.faultModel;
  const rest = fixedBytesOf(config) + (n + 1) * smallestPoolOf(config);
  const buffers = Math.max(rest + recentBytes.min + queuedBytes.min, rest / restFraction);
  const rings = totalBytesOf(linkSizes.at(-1)!, [{ peerCount: n - 1, registerCount }]);
  return Math.ceil(Math.max(buffers, rings));
}

/** Empty if every channel fits into its share. */
export function memoryWarnings(): WarningJson[] {
  const [needed, share] = [Math.max(0, ...smallestShares.values()), currentShare()];
  if (needed <= share) return [];
  const toMebibytes = (bytes: number): number => Math.ceil(bytes / mebibyte);
  const memory = toMebibytes((machine.memoryBytes * needed) / share);
  const detail = `The share of a channel in the memory is ${toMebibytes(share)} MiB, and a busy channel can need ${toMebibytes(needed)} MiB. So the orderer can run out of memory under load: raise its limit to ${memory} MiB, remove channels, or lower the channel setting duplicateWindow.`;
  return [{ code: 'memory-limit', subject: 'memory', detail }];
}
