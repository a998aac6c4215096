/**
 * Downloads blocks from several sources in parallel and appends them to the ledger in order
 * (pbft/protocol.md §9).
 *
 * The missing blocks are divided into pieces (`pieces.ts`), and each source works on one piece at a time
 * (`source-record.ts`). A late piece is requested from a second source as well. Each response is used for the blocks
 * that are still missing, once they are verified.
 */

import { parseBlockHeader } from '../../ledger/block.ts';
import type { Store } from '../../ledger/store-interface.ts';
import type { VerifiedBlocks } from '../../ledger/verify/verify-blocks.ts';
import { type Piece, Pieces } from './pieces.ts';
import { lateTicks, SourceRecord } from './source-record.ts';

/** A source of blocks. It is not trusted. */
export interface BlockSource {
  /**
   * Blocks from this number on, up to `countMax`, but possibly fewer; an empty list if the source
   * does not have block `from`. Rejects if the request fails or the response exceeds `bytesMax`.
   */
  blocks(from: number, countMax: number, bytesMax: number): Promise<readonly Uint8Array[]>;
}

export interface DownloadPort<S extends BlockSource> {
  readonly store: Pick<Store, 'height' | 'waitingBytes'>;
  /** Largest valid block. */
  blockBytesMax(): number;
  /**
   * Verifies consecutive blocks under the config that is in force now. May transfer the memory of
   * `blocks` to another thread.
   */
  verify(from: number, blocks: readonly Uint8Array[]): Promise<VerifiedBlocks>;
  /**
   * The block of the config under which `verify` checks this number now; undefined while the ledger may have
   * a config that is not known yet. Required if other components append to the ledger, too.
   */
  configBlockAt?(from: number): number | undefined;
  /** How many of these valid blocks may be appended. By default, all. */
  readonly confirm?: ((run: VerifiedBlocks) => Promise<number>) | undefined;
  /** Appends the valid blocks that the ledger lacks. Returns why the next one is invalid, if any. */
  append(run: VerifiedBlocks): string | undefined;
  onInvalidBlocks(source: S, reason: string): void;
  /** For the debug log: the blocks from `from` on come from another response. */
  onUnusedResponse?(source: S, reason: string, from: number): void;
}

/** Limit of appended bytes that are not yet on disk. Above it, appending pauses. */
const waitingBytesMax = 8 << 20;
/** A response may exceed the largest valid block by this. */
const responseBytesExtra = 5 << 20;

type Response<S> = {
  readonly sender: SourceRecord<S>;
  /** The block of the config under which it is verified. */
  readonly configBlock: number | undefined;
  /** Resolves when the response has its `run`, or is discarded. */
  verification?: Promise<void>;
  run?: VerifiedBlocks;
};

export class Download<S extends BlockSource> {
  readonly #port: DownloadPort<S>;
  readonly #onAppended: (run: VerifiedBlocks) => void;
  readonly #records = new Map<S, SourceRecord<S>>();
  #pieces = new Pieces<Response<S>>();
  /** Mean size of the blocks that were appended last. */
  #blockBytes = 0;
  #responses = 0;
  /** An error between two ticks. The next tick throws it, so that it ends this channel only. */
  #failure: Error | undefined;
  readonly #fail = (error: Error): void => {
    this.#failure ??= error;
  };

  /** `onAppended`: all blocks of a response are in the ledger, and their memory is not used again. */
  constructor(port: DownloadPort<S>, onAppended: (run: VerifiedBlocks) => void = () => {}) {
    this.#port = port;
    this.#onAppended = onAppended;
  }

  /** True if a source claims to have more blocks than the ledger. */
  get isBusy(): boolean {
    return [...this.#records.values()].some(({ height }) => height > this.#port.store.height);
  }

  /** Adds a source, or updates the number of blocks that it claims to have. */
  updateHeight(source: S, height: number): void {
    if (!this.#records.has(source)) this.#records.set(source, new SourceRecord(source));
    this.#records.get(source)!.height = height;
    this.#advance();
  }

  /** True if the source claims to have the next block, and has not refused it. */
  offersNext(source: S): boolean {
    const record = this.#records.get(source);
    const { height } = this.#port.store;
    return record !== undefined && record.height > height && !record.refusals.has(height);
  }

  /** True if the source offers the next block, and its last request has not failed. */
  isDelivering(source: S): boolean {
    return this.offersNext(source) && this.#records.get(source)!.failures === 0;
  }

  /** True if a source has refused a block that the ledger still lacks. It may have pruned that. */
  get hasRefusal(): boolean {
    return [...this.#records.values()].some(({ refusals }) => refusals.size > 0);
  }

  /** False if the source has long failed to deliver the blocks that it claims to have. */
  isCredible(source: S): boolean {
    return this.#records.get(source)?.isCredible ?? true;
  }

  tick(): void {
    if (this.#failure !== undefined) throw this.#failure;
    for (const piece of this.#pieces.all) piece.waitTicks--;
    for (const record of this.#records.values()) {
      record.tick(this.#port.store.height);
      if (!record.hasTimedOut) continue;
      this.#port.onUnusedResponse?.(record.source, 'no response', record.requested!.from);
      record.giveUp();
    }
    this.#advance();
  }

  /** Stops all requests, and appends nothing more until `updateHeight` adds a source. */
  close(): void {
    this.#records.clear();
    this.#pieces = new Pieces();
  }

  #advance(): void {
    while (this.#appendFirstPiece()) this.#pieces.all.shift();
    const records = [...this.#records.values()];
    this.#pieces.extend(this.#port.store.height, Math.max(...records.map(({ height }) => height)));
    // The source that has been idle for longest chooses first. Otherwise one that returns a single block, just in time,
    // would get the rest of its piece again and again.
    for (const record of records.sort((a, b) => a.lastResponse - b.lastResponse)) {
      const piece = this.#pieces.open.find(
        (each) =>
          record.mayBeAskedFor(each.from) &&
          records.every((other) => other.requested !== each || record.mayRelieve(other)),
      );
      if (piece !== undefined) this.#request(record, piece).catch(this.#fail);
    }
  }

  /** True if all blocks of the first piece are in the ledger now. Other components may have appended them. */
  #appendFirstPiece(): boolean {
    const port = this.#port;
    const [piece] = this.#pieces.all;
    if (piece === undefined) return false;
    if (port.store.height >= piece.to) return true;
    const { response } = piece;
    if (response === undefined) piece.from = Math.max(piece.from, port.store.height);
    if (response?.run === undefined || port.store.waitingBytes >= waitingBytesMax) return false;
    const configBlock = port.configBlockAt?.(piece.from);
    if (port.configBlockAt !== undefined && configBlock === undefined) return false;
    if (configBlock !== response.configBlock) {
      this.#pieces.discard((other) => other === response);
      return false;
    }

    const { sender, run } = response;
    const why = port.append(run);
    // Blocks after a config block were verified under the previous config: request them again.
    if (run.configBlocks.length > 0) this.#pieces.discard(() => true);
    if (why !== undefined) {
      this.#pieces.discard((other) => other.sender === sender);
      sender.backOff('invalid');
      port.onInvalidBlocks(sender.source, why);
      return false;
    }
    const bytes = run.blocks
      .flatMap(({ parts }) => parts)
      .reduce((sum, { length }) => sum + length, 0);
    this.#blockBytes = bytes / run.blocks.length;
    sender.onAppended(run.blocks.length, bytes, port.store.height);
    this.#onAppended(run);
    return true;
  }

  async #request(record: SourceRecord<S>, piece: Piece<Response<S>>): Promise<void> {
    this.#pieces.split(piece, piece.from + record.countBlocks(this.#blockBytes));
    piece.waitTicks = lateTicks;
    record.requested = piece;
    record.requestTicks = 0;
    const number = ++record.requestCount;
    const { from, to } = piece;
    const bytesMax = responseBytesExtra + this.#port.blockBytesMax();
    const blocks = await record.source.blocks(from, to - from, bytesMax).then(
      (all) => all.slice(0, to - from),
      () => undefined,
    );
    record.onResponse(from, blocks?.length);
    record.lastResponse = ++this.#responses;

    // An earlier response with these numbers may still be discarded. If it counted now, a liar could void each response
    // of a slow source by blocks that wait in vain for their confirmation.
    const end = from + (blocks?.length ?? 0);
    const findRival = () =>
      this.#pieces.within(from, end).find(({ response }) => !response?.run)?.response;
    for (let rival = findRival(); rival !== undefined; rival = findRival())
      await rival.verification;
    const missing = this.#pieces.takeMissing(from, end);

    const isRefusal = blocks?.length === 0;
    // After a timeout, the source may be working on a later request, even for the same piece. That one stays open.
    if (record.requested !== undefined && number === record.requestCount) {
      const isTooLate = missing === undefined && record.requestTicks >= lateTicks;
      if (isRefusal) piece.waitTicks = 0;
      else if (blocks === undefined || isTooLate) record.giveUp();
      record.requested = undefined;
    }
    if (missing !== undefined) {
      missing.response = { sender: record, configBlock: this.#port.configBlockAt?.(missing.from) };
      missing.response.verification = this.#verify(missing, blocks!.slice(missing.from - from));
      missing.response.verification.catch(this.#fail);
    } else {
      let reason = isRefusal ? 'the source has none' : 'another source was faster';
      if (blocks === undefined) reason = 'the request failed';
      this.#port.onUnusedResponse?.(record.source, reason, from);
    }
    this.#advance();
  }

  /** If only the first blocks of the piece are confirmed, the others become a new piece. */
  async #verify(piece: Piece<Response<S>>, blocks: readonly Uint8Array[]): Promise<void> {
    const response = piece.response!;
    const run = await this.#port.verify(piece.from, blocks);
    const count = this.#port.confirm ? await this.#port.confirm(run) : run.blocks.length;
    if (count === run.blocks.length) response.run = run;
    else if (count > 0 && piece.response === response && this.#pieces.all.includes(piece)) {
      this.#pieces.split(piece, piece.from + count);
      const configBlocks = run.configBlocks.filter(
        (each) => parseBlockHeader(each)!.number < piece.to,
      );
      response.run = { ...run, blocks: run.blocks.slice(0, count), configBlocks, error: undefined };
    } else {
      this.#pieces.discard((other) => other === response);
      response.sender.backOff('failed');
    }
    this.#advance();
  }
}
