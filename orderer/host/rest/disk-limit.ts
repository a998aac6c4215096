/**
 * Keeps all that the channels of an orderer store within `ledger.keepGigabytes`. It measures their files,
 * and lets the largest channel delete its oldest blocks. The pruner never deletes blocks that
 * the channel needs, so the limit has no influence on the blocks that an orderer builds. Where the limit does
 * not hold, the status, a metric and the log have the cause. They also say so in advance if the settings of a
 * channel do not fit the limit, because only the administrator can change those.
 */

import type { WarningJson } from '../../../api/formats/json-types.ts';
import { gauge, type Metric } from '../../../base/metrics/metric.ts';
import { sleep } from '../../../base/waits.ts';
import type { Log } from '../../observability/log.ts';
import { describeError } from '../../observability/log-output.ts';
import { fitsShare, headroomOf, type Sizing } from '../../pruning/disk-budget.ts';
import type { PruningResult } from '../../pruning/pruner.ts';
import { describeCauses, type LimitCause, type Obstacle } from './disk-limit-causes.ts';
import { DiskMeter, type DiskUse } from './disk-meter.ts';

type LimitedChannel = {
  readonly name: string;
  readonly folder: string;
  /** See `Pruner.pruneOldest`. Undefined while the channel does not run. */
  readonly pruneOldest: ((bytes: number) => Promise<PruningResult>) | undefined;
  /** From its config in force. Undefined while the channel does not run. */
  readonly readSizing?: (() => Promise<Sizing>) | undefined;
};

type DiskLimitOptions = {
  /** It may change. Infinite while there is no limit. */
  readonly limitBytes: () => number;
  readonly channels: () => readonly LimitedChannel[];
  /** Undefined if it cannot be read. */
  readonly readFreeBytes: () => number | undefined;
  readonly log: Log;
};

type MeasuredChannel = LimitedChannel & { readonly use: DiskUse };

/** The most that one step deletes of the files of blocks, so that the channel's own writes get their turn. */
const stepBytesMax = 256 << 20;
/**
 * The pause between two measurements, while the size changes and while it does not. With very many files, a pause
 * is `perMeasuringMs` times as long as the last measurement took, but no longer than `max`.
 */
const pauseMs = { changing: 100, still: 1_000, perMeasuringMs: 10, max: 5_000 } as const;
/** Closer to the limit than this, a burst could pass it within the longer pause. */
const nearBytes = 200e6;
const settingsCheckIntervalMs = 1_000;
/** A cause that comes and goes is logged once in this time. */
const logIntervalMs = 600_000;

export class DiskLimit {
  readonly #options: DiskLimitOptions;
  readonly #meter = new DiskMeter();
  readonly #stopping = new AbortController();
  readonly #loggedAtMs = new Map<LimitCause['kind'], number>();
  /** As of the last measurement. */
  #limitBytes: number;
  #usedBytes: number | undefined;
  #measuringMs = 0;
  /** Why the limit does not hold, by the last measurement; empty if it does. */
  #measuredCauses: readonly LimitCause[] = [];
  #unfitChannels: readonly LimitCause[] = [];
  /** Those of both lists that are reported. */
  #causes: readonly LimitCause[] = [];

  constructor(options: DiskLimitOptions) {
    this.#options = options;
    this.#limitBytes = options.limitBytes();
  }

  /** Calls `enforce` and `checkSettings` until `stop` is called. A slow channel delays only the checks. */
  async run(): Promise<void> {
    await Promise.all([this.#keepEnforcing(), this.#keepCheckingSettings()]);
  }

  async #keepCheckingSettings(): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      await this.checkSettings();
      await sleep(settingsCheckIntervalMs, signal);
    }
  }

  async #keepEnforcing(): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      const before = this.#usedBytes;
      if (await this.enforce()) continue;
      const isNear = this.#limitBytes - (this.#usedBytes ?? Number.NEGATIVE_INFINITY) < nearBytes;
      const usualMs = this.#usedBytes === before && !isNear ? pauseMs.still : pauseMs.changing;
      const ms = Math.max(usualMs, pauseMs.perMeasuringMs * this.#measuringMs);
      await sleep(Math.min(ms, pauseMs.max), signal);
    }
  }

  stop(): void {
    this.#stopping.abort();
  }

  /** Finds the channels with whose settings the limit can be exceeded later. */
  async checkSettings(): Promise<void> {
    const limitBytes = this.#options.limitBytes();
    const channels = Number.isFinite(limitBytes) ? this.#options.channels() : [];
    const check = async ({ name, readSizing }: LimitedChannel): Promise<LimitCause[]> => {
      const sizing = await readSizing?.().catch(() => undefined);
      if (sizing === undefined) return [];
      // If the only channel forbids pruning, the limit is reported as a setting without effect.
      const isUnfit =
        sizing.settings.pruning === 'forbidden'
          ? channels.length > 1
          : !fitsShare(sizing, limitBytes / channels.length);
      return isUnfit ? [{ kind: 'settings-unfit', name, sizing }] : [];
    };
    this.#unfitChannels = (await Promise.all(channels.map(check))).flat();
    this.#limitBytes = limitBytes;
    this.#report(this.#measuredCauses);
  }

  /** Measures, and prunes one channel if that is due. True if it has deleted blocks. */
  async enforce(): Promise<boolean> {
    const limitBytes = this.#options.limitBytes();
    this.#limitBytes = limitBytes;
    if (!Number.isFinite(limitBytes)) {
      [this.#usedBytes, this.#unfitChannels] = [undefined, []];
      this.#report([]);
      return false;
    }
    let channels: MeasuredChannel[];
    try {
      channels = await this.#measure();
    } catch (error) {
      this.#usedBytes = undefined;
      this.#report([{ kind: 'not-measured', why: describeError(error) }]);
      return false;
    }
    const usedBytes = channels.reduce((sum, { use }) => sum + use.total, 0);
    const freeBytes = this.#options.readFreeBytes() ?? Number.POSITIVE_INFINITY;
    this.#usedBytes = usedBytes;
    const excess = usedBytes - limitBytes + headroomOf(limitBytes);
    const obstacles = excess > 0 ? await pruneLargest(channels, excess) : [];
    const causes: LimitCause[] = [];
    if (usedBytes > limitBytes) {
      // A channel that keeps only what it needs still deletes a file now and then. The earlier cause stays true.
      const earlier = this.#measuredCauses.filter((cause) => 'channel' in cause);
      causes.push(...(obstacles ?? earlier));
      if (causes.length === 0) causes.push({ kind: 'pruning-behind' });
    } else if (usedBytes + freeBytes < limitBytes) causes.push({ kind: 'small-disk', freeBytes });
    this.#report(causes);
    return obstacles === undefined;
  }

  /** The largest channel first. */
  async #measure(): Promise<MeasuredChannel[]> {
    const channels = this.#options.channels();
    const startMs = performance.now();
    const uses = await this.#meter.measure(channels.map(({ folder }) => folder));
    this.#measuringMs = performance.now() - startMs;
    return channels
      .map((channel, index) => ({ ...channel, use: uses[index]! }))
      .sort((a, b) => b.use.total - a.use.total);
  }

  #report(measured: readonly LimitCause[]): void {
    if (this.#stopping.signal.aborted) return;
    this.#measuredCauses = measured;
    // What a channel is found to keep already names the remedy.
    const causes = measured.some((cause) => 'channel' in cause)
      ? measured
      : [...measured, ...this.#unfitChannels];
    const nowMs = performance.now();
    const isNew = ({ kind }: LimitCause): boolean =>
      !this.#causes.some((cause) => cause.kind === kind) &&
      nowMs >= (this.#loggedAtMs.get(kind) ?? Number.NEGATIVE_INFINITY) + logIntervalMs;
    const added = causes.filter(isNew);
    this.#causes = causes;
    if (added.length === 0) return;
    for (const { kind } of added) this.#loggedAtMs.set(kind, nowMs);
    const why = this.warnings[0]!.detail;
    this.#options.log({ level: 'warn', message: 'the limit of the disk does not hold', why });
  }

  get warnings(): WarningJson[] {
    if (this.#causes.length === 0 || !Number.isFinite(this.#limitBytes)) return [];
    const channelCount = this.#options.channels().length;
    const limit = { bytes: this.#limitBytes, channelCount };
    const detail = describeCauses(this.#causes, limit, this.#usedBytes);
    return [{ code: 'disk-limit', subject: 'ledger.keepGigabytes', detail }];
  }

  get metrics(): Metric[] {
    if (!Number.isFinite(this.#limitBytes)) return [];
    const kinds = new Set(this.#causes.map(({ kind }) => kind));
    return [
      gauge('verbatim_disk_limit_bytes', 'The setting ledger.keepGigabytes.', this.#limitBytes),
      gauge(
        'verbatim_disk_used_bytes',
        'What counts against that limit: ledgers, journals, evidence and log.',
        this.#usedBytes,
      ),
      gauge(
        'verbatim_disk_limit_unmet',
        '1 for each cause for which that limit does not hold.',
        [...kinds].map((cause) => ({ labels: { cause }, value: 1 })),
      ),
    ];
  }
}

/**
 * Lets the largest channel that can do so delete blocks. Returns why none can; undefined if one has.
 * If a larger channel has stopped or failed, smaller ones delete nothing, because that cause may pass.
 */
async function pruneLargest(
  channels: readonly MeasuredChannel[],
  excess: number,
): Promise<Obstacle[] | undefined> {
  const obstacles: Obstacle[] = [];
  for (const [index, channel] of channels.entries()) {
    // With the files of blocks, their records and index entries go, too. Those of tiny blocks take more than the files.
    const shareOfFiles = channel.use.blocks / Math.max(1, channel.use.ledger);
    const bytes = Math.min(
      shareOfFiles * partOfExcess(channels.slice(index), excess),
      stepBytesMax,
    );
    const obstacle = await pruneChannel(channel, bytes);
    if (obstacle === undefined) return undefined;
    obstacles.push(obstacle);
    if (obstacle.kind !== 'blocks-needed' && obstacle.kind !== 'pruning-forbidden') break;
  }
  return obstacles;
}

/**
 * What the first of these channels must delete, so that the largest ones end at the same size and the excess is gone.
 * Deleting only its lead over the next one would take many steps, in which busy channels outgrow the limit.
 */
function partOfExcess(channels: readonly MeasuredChannel[], excess: number): number {
  const sizes = channels.map(({ use }) => use.total);
  let [sum, level] = [0, 0];
  for (const [index, size] of sizes.entries()) {
    sum += size;
    level = (sum - excess) / (index + 1);
    if (level >= (sizes[index + 1] ?? 0)) break;
  }
  return sizes[0]! - level;
}

async function pruneChannel(
  channel: MeasuredChannel,
  bytes: number,
): Promise<Obstacle | undefined> {
  if (channel.pruneOldest === undefined) return { kind: 'channel-stopped', channel };
  try {
    const result = await channel.pruneOldest(bytes);
    if (result.kind === 'needed') return { kind: 'blocks-needed', need: result, channel };
    if (result.kind === 'pruned') return undefined;
    if (result.kind === 'unsigned')
      return { kind: 'pruning-failed', channel, why: `it has no summary of them: ${result.why}` };
    return { kind: result.kind === 'damaged' ? 'damaged-block' : 'pruning-forbidden', channel };
  } catch (error) {
    return { kind: 'pruning-failed', channel, why: describeError(error) };
  }
}
