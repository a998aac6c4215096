/**
 * The blocks that a download still lacks, divided into *pieces*. The pieces follow each other without a gap, from the
 * height of the ledger on. They are split and joined to match the requests and the responses.
 */

/** The blocks from `from` to `to`, exclusive. */
export type Piece<Response> = {
  from: number;
  to: number;
  /** Ticks until the piece may be requested again. */
  waitTicks: number;
  response: Response | undefined;
};

/** Pieces that may be requested, or wait to be appended, at the same time. */
const piecesAheadMax = 8;

export class Pieces<Response> {
  all: Piece<Response>[] = [];

  /** Adds one piece with the blocks of this range that lie beyond the last piece. */
  extend(height: number, to: number): void {
    const from = this.all.at(-1)?.to ?? height;
    if (from < to) this.all.push({ from, to, waitTicks: 0, response: undefined });
  }

  /** Ends the piece at `to`, and adds a new piece for the rest. */
  split(piece: Piece<Response>, to: number): void {
    if (to >= piece.to) return;
    const rest = { from: to, to: piece.to, waitTicks: 0, response: undefined };
    piece.to = to;
    this.all.splice(this.all.indexOf(piece) + 1, 0, rest);
  }

  /** The pieces that may be requested now. */
  get open(): Piece<Response>[] {
    const ahead = this.all.slice(0, piecesAheadMax);
    return ahead.filter(({ response, waitTicks }) => response === undefined && waitTicks <= 0);
  }

  /** The pieces that begin in this range. */
  within(from: number, to: number): Piece<Response>[] {
    return this.all.filter((piece) => from <= piece.from && piece.from < to);
  }

  /**
   * Makes one piece of the blocks of a response, from the first that no other response has brought. If a response counted
   * only as a whole, a liar could void each one of a distant source by sending its first block a moment earlier.
   */
  takeMissing(from: number, to: number): Piece<Response> | undefined {
    const covered = this.within(from, to);
    const first = covered.find(({ response }) => response === undefined);
    if (first === undefined) return undefined;
    this.split(covered.at(-1)!, to);
    first.to = to;
    this.all = this.all.filter((piece) => piece.from <= first.from || piece.from >= to);
    return first;
  }

  /** Drops these responses, so that their pieces are requested again. */
  discard(matches: (response: Response) => boolean): void {
    for (const piece of this.all) {
      if (piece.response === undefined || !matches(piece.response)) continue;
      piece.response = undefined;
      piece.waitTicks = 0;
    }
  }
}
