/**
 * Downloads blocks from several sources in parallel and appends them to the ledger in order
 * (pbft/protocol.md §9).
 *
 * The missing blocks are divided into pieces, and each source works on one piece at a time. The source
 * that has been idle for longest gets the first open piece. A late piece is requested from a second
 * source as well, and each response is used for the blocks that are still missing. Blocks are verified before they are appended.
 * A source of invalid blocks is not asked again for a long time, and its other pieces are requested
 * from other sources.
 */

import { parseBlockHeader } from '../../ledger/block.ts';
import type { Store } from '../../ledger/store/store.ts';
import type { VerifiedBlocks } from '../../ledger/verify/verify-blocks.ts';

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
   * The block of the config under which `verify` checks this number now; undefined while the ledger has
   * a config that is not in force yet. Required if other components append to the ledger, too.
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

/** Pieces that may be requested, or wait to be appended, at the same time. */
const piecesAheadMax = 8;
const pieceBlocksMax = 256;
/** Target size of a piece, estimated from the last blocks. A little less than one response holds. */
const pieceBytes = 15 << 17;
/** A source whose last response took this long gets pieces of half the size, which are not late. */
const slowResponseTicks = 10;
/** Limit of appended bytes that are not yet on disk. Above it, appending pauses. */
const waitingBytesMax = 8 << 20;
/** A response may exceed the largest valid block by this. */
const responseBytesExtra = 5 << 20;
/** Ticks after which a piece is late, and requested from another source, too. */
const pieceTimeoutTicks = 20;
/** Ticks after which a source is considered to have failed. */
const requestTimeoutTicks = 300;
/** Ticks for which a claimed height is credible without a response that bears it out. */
const unprovenTicksMax = 300;
/** Ticks for which a source is not asked again for a block that it has refused. */
const refusalTicks = 40;
/** Pause of a source after a failure or invalid blocks. Each consecutive one doubles it. */
const backoffTicks = {
  failed: { first: 10, max: 80 },
  invalid: { first: 3_000, max: 60_000 },
} as const;

/** A source, and the state of its requests. */
type Holder<S> = {
  readonly source: S;
  /** Number of blocks that the source claims to have. */
  height: number;
  requested: Piece<S> | undefined;
  /** Ticks since the last request. */
  requestTicks: number;
  /** The number of its last response among those of all sources. */
  lastResponse: number;
  isSlow: boolean;
  /** Ticks until the source may be asked again. */
  waitTicks: number;
  /** By block that it has refused: the tick from which on it is asked for that one again. */
  readonly refusals: Map<number, number>;
  /** Consecutive failures. */
  failures: number;
  /** Ticks in which its claim was ahead of the ledger, since a response last bore it out. */
  unprovenTicks: number;
};

/** The blocks from `from` to `to`, exclusive. */
type Piece<S> = {
  from: number;
  to: number;
  ticksSinceRequest: number;
  response: PieceResponse<S> | undefined;
};

type PieceResponse<S> = {
  readonly holder: Holder<S>;
  /** The block of the config under which it is verified. */
  readonly configBlock: number | undefined;
  /** Undefined until the blocks are verified. */
  run: VerifiedBlocks | undefined;
};

export class Download<S extends BlockSource> {
  readonly #port: DownloadPort<S>;
  readonly #onAppended: (run: VerifiedBlocks) => void;
  readonly #holders = new Map<S, Holder<S>>();
  /** Contiguous, from the ledger's height on. */
  #pieces: Piece<S>[] = [];
  /** Mean size of the blocks that were appended last. */
  #blockBytes = 0;
  #responses = 0;
  #ticks = 0;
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
    return this.#targetHeight > this.#port.store.height;
  }

  get #targetHeight(): number {
    let end = 0;
    for (const { height } of this.#holders.values()) end = Math.max(end, height);
    return end;
  }

  /** Adds a source, or updates the number of blocks that it claims to have. */
  updateHeight(source: S, height: number): void {
    const holder = this.#holders.get(source);
    if (holder !== undefined) holder.height = height;
    else {
      const idle = {
        requested: undefined,
        requestTicks: 0,
        lastResponse: 0,
        waitTicks: 0,
        failures: 0,
        refusals: new Map(),
      };
      this.#holders.set(source, { source, height, isSlow: false, unprovenTicks: 0, ...idle });
    }
    this.#advance();
  }

  /** True if the source claims to have the next block, and has not refused it. */
  offersNext(source: S): boolean {
    const holder = this.#holders.get(source);
    const { height } = this.#port.store;
    return holder !== undefined && holder.height > height && !holder.refusals.has(height);
  }

  /** True if the source offers the next block, and its last request has not failed. */
  isDelivering(source: S): boolean {
    return this.offersNext(source) && this.#holders.get(source)!.failures === 0;
  }

  /** True if a source has refused a block that the ledger still lacks. It may have pruned that. */
  get hasRefusal(): boolean {
    return [...this.#holders.values()].some(({ refusals }) => refusals.size > 0);
  }

  /** False if the source has long failed to deliver the blocks that it claims to have. */
  isCredible(source: S): boolean {
    return (this.#holders.get(source)?.unprovenTicks ?? 0) < unprovenTicksMax;
  }

  tick(): void {
    if (this.#failure !== undefined) throw this.#failure;
    this.#ticks++;
    for (const piece of this.#pieces) piece.ticksSinceRequest++;
    for (const holder of this.#holders.values()) {
      holder.waitTicks--;
      holder.requestTicks++;
      for (const number of holder.refusals.keys())
        if (number < this.#port.store.height) holder.refusals.delete(number);
      if (holder.height > this.#port.store.height) holder.unprovenTicks++;
      if (holder.requested !== undefined && holder.requestTicks >= requestTimeoutTicks) {
        this.#port.onUnusedResponse?.(holder.source, 'no response', holder.requested.from);
        this.#onFailure(holder);
      }
    }
    this.#advance();
  }

  /** Stops all requests, and appends nothing more until `updateHeight` adds a source. */
  close(): void {
    this.#holders.clear();
    this.#pieces = [];
  }

  #advance(): void {
    this.#appendReady();
    this.#addPiece();
    const idle = [...this.#holders.values()].filter(
      ({ requested, waitTicks }) => requested === undefined && waitTicks <= 0,
    );
    // Otherwise a source that returns one block, just in time, would get the rest of its piece again and again.
    idle.sort((a, b) => a.lastResponse - b.lastResponse);
    for (const holder of idle) this.#request(holder);
  }

  /** Appends verified pieces up to the first one that is missing. */
  #appendReady(): void {
    const port = this.#port;
    for (let first = this.#pieces[0]; first !== undefined; first = this.#pieces[0]) {
      const { to, response } = first;
      // Other components may have appended these blocks meanwhile.
      if (port.store.height < to) {
        if (response === undefined) first.from = Math.max(first.from, port.store.height);
        if (response?.run === undefined || port.store.waitingBytes >= waitingBytesMax) return;
        if (!this.#confirmConfig(first.from, response)) return;
        const { run } = response;
        const why = port.append(run);
        // Blocks after a config block were verified under the previous config: request them again.
        if (run.configBlocks.length > 0) this.#discardResponses(() => true);
        if (why !== undefined) {
          this.#onInvalidBlocks(response.holder, why);
          return;
        }
        this.#onDelivered(response.holder, run);
      }
      this.#pieces.shift();
    }
  }

  #onDelivered(holder: Holder<S>, run: VerifiedBlocks): void {
    holder.failures = 0;
    this.#blockBytes = meanBlockBytes(run);
    // A few blocks prove no higher claim: a liar can pass on each new block of the chain.
    const { length } = run.blocks;
    const isLarge = length >= pieceBlocksMax / 4 || length * this.#blockBytes >= pieceBytes / 4;
    if (isLarge || this.#port.store.height >= holder.height) holder.unprovenTicks = 0;
    this.#onAppended(run);
  }

  /** True if a response was verified under the config in force. Discards it if that is another one. */
  #confirmConfig(from: number, response: PieceResponse<S>): boolean {
    if (this.#port.configBlockAt === undefined) return true;
    const configBlock = this.#port.configBlockAt(from);
    if (configBlock === undefined) return false;
    if (configBlock === response.configBlock) return true;
    this.#discardResponses((other) => other === response);
    return false;
  }

  /** Adds the blocks up to the target as one piece, which is split when it is requested. */
  #addPiece(): void {
    const from = this.#pieces.at(-1)?.to ?? this.#port.store.height;
    const to = this.#targetHeight;
    if (from < to)
      this.#pieces.push({ from, to, ticksSinceRequest: pieceTimeoutTicks, response: undefined });
  }

  /** Ends the piece at `to`, and adds a new piece for the rest. */
  #split(piece: Piece<S>, to: number): void {
    if (to >= piece.to) return;
    const rest = {
      from: to,
      to: piece.to,
      ticksSinceRequest: pieceTimeoutTicks,
      response: undefined,
    };
    piece.to = to;
    this.#pieces.splice(this.#pieces.indexOf(piece) + 1, 0, rest);
  }

  /** Requests the first piece that is not yet requested, or late. */
  #request(holder: Holder<S>): void {
    const piece = this.#pieces
      .slice(0, piecesAheadMax)
      .find(
        ({ from, ticksSinceRequest, response }) =>
          !response &&
          ticksSinceRequest >= pieceTimeoutTicks &&
          from < holder.height &&
          this.#ticks >= (holder.refusals.get(from) ?? 0),
      );
    if (piece === undefined) return;
    const bytes = holder.isSlow ? pieceBytes / 2 : pieceBytes;
    const expectedBlocks = Math.max(1, Math.floor(bytes / this.#blockBytes));
    this.#split(piece, piece.from + Math.min(expectedBlocks, pieceBlocksMax));
    piece.ticksSinceRequest = 0;
    holder.requested = piece;
    holder.requestTicks = 0;
    const { from, to } = piece;
    const bytesMax = responseBytesExtra + this.#port.blockBytesMax();
    holder.source
      .blocks(from, to - from, bytesMax)
      .then(
        (blocks) => this.#onResponse(holder, piece, from, blocks.slice(0, to - from)),
        () => this.#onResponse(holder, piece, from, undefined),
      )
      .catch(this.#fail);
  }

  /** `blocks` begin with the number `from`, and are undefined if the request failed. */
  #onResponse(
    holder: Holder<S>,
    requested: Piece<S>,
    from: number,
    blocks: readonly Uint8Array[] | undefined,
  ): void {
    const piece = this.#takeMissing(from, from + (blocks?.length ?? 0));
    const isRefusal = blocks?.length === 0;
    if (isRefusal) holder.refusals.set(from, this.#ticks + refusalTicks);
    holder.lastResponse = ++this.#responses;
    holder.isSlow = holder.requestTicks >= slowResponseTicks;
    // Otherwise the request had timed out, and the source may be working on another piece.
    if (holder.requested === requested) {
      const isLate = piece === undefined && holder.requestTicks >= pieceTimeoutTicks;
      if (isRefusal) requested.ticksSinceRequest = pieceTimeoutTicks;
      else if (blocks === undefined || isLate) this.#onFailure(holder);
      holder.requested = undefined;
    }
    if (piece !== undefined)
      this.#verify(holder, piece, blocks!.slice(piece.from - from)).catch(this.#fail);
    else {
      let reason = isRefusal ? 'the source has none' : 'another source was faster';
      if (blocks === undefined) reason = 'the request failed';
      this.#port.onUnusedResponse?.(holder.source, reason, from);
    }
    this.#advance();
  }

  /**
   * Makes one piece of these blocks, from the first that no other response has brought. Otherwise a liar could void each
   * response of a distant source, by sending its first block a moment earlier.
   */
  #takeMissing(from: number, to: number): Piece<S> | undefined {
    const covered = this.#pieces.filter((piece) => from <= piece.from && piece.from < to);
    const first = covered.find(({ response }) => response === undefined);
    if (first === undefined) return undefined;
    this.#split(covered.at(-1)!, to);
    first.to = to;
    this.#pieces = this.#pieces.filter((piece) => piece.from <= first.from || piece.from >= to);
    return first;
  }

  async #verify(holder: Holder<S>, piece: Piece<S>, blocks: readonly Uint8Array[]): Promise<void> {
    const configBlock = this.#port.configBlockAt?.(piece.from);
    const response: PieceResponse<S> = { holder, configBlock, run: undefined };
    piece.response = response;
    const run = await this.#port.verify(piece.from, blocks);
    const count = this.#port.confirm ? await this.#port.confirm(run) : run.blocks.length;
    if (count === run.blocks.length) response.run = run;
    else if (count > 0 && piece.response === response && this.#pieces.includes(piece)) {
      this.#split(piece, piece.from + count);
      const configBlocks = run.configBlocks.filter(
        (each) => parseBlockHeader(each)!.number < piece.to,
      );
      response.run = { ...run, blocks: run.blocks.slice(0, count), configBlocks, error: undefined };
    } else {
      this.#discardResponses((other) => other === response);
      this.#backOff(holder, 'failed');
    }
    this.#advance();
  }

  /** The source did not return blocks in time. Its piece is requested from another one at once. */
  #onFailure(holder: Holder<S>): void {
    if (holder.requested !== undefined) holder.requested.ticksSinceRequest = pieceTimeoutTicks;
    holder.requested = undefined;
    this.#backOff(holder, 'failed');
  }

  #onInvalidBlocks(holder: Holder<S>, why: string): void {
    this.#discardResponses(({ holder: by }) => by === holder);
    this.#backOff(holder, 'invalid');
    this.#port.onInvalidBlocks(holder.source, why);
  }

  #discardResponses(matches: (response: PieceResponse<S>) => boolean): void {
    for (const piece of this.#pieces) {
      if (piece.response === undefined || !matches(piece.response)) continue;
      piece.response = undefined;
      piece.ticksSinceRequest = pieceTimeoutTicks;
    }
  }

  #backOff(holder: Holder<S>, reason: keyof typeof backoffTicks): void {
    const { first, max } = backoffTicks[reason];
    holder.waitTicks = Math.min(first * 2 ** holder.failures, max);
    holder.failures++;
  }
}

function meanBlockBytes({ blocks }: VerifiedBlocks): number {
  let bytes = 0;
  for (const { parts } of blocks) for (const part of parts) bytes += part.length;
  return bytes / blocks.length;
}
