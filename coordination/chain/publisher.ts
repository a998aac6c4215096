/**
 * Writes snapshots into the chain, if the orderers may prune. The blocks that every orderer must keep then
 * have a whole snapshot and all writes after it. So a backup has the tree, and a new gateway finds it
 * (`fetch-snapshot.ts`), although orderers know nothing of the service.
 *
 *   1. When a snapshot is due, each gateway submits `snapshotStart`. The first in the chain has its turn.
 *   2. All gateways encode the state after that block. That one submits it in pieces.
 *   3. The others compare the digest in the last piece with their own. If it differs, they log an error,
 *      and the next snapshot is due, which new gateways then prefer.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { toHex } from '../../base/text.ts';
import type { BlockContent } from '../state/apply.ts';
import { parseSnapshotOperation, snapshotPieceHeaderBytes } from '../state/operations.ts';
import type { AppliedChain } from './applied-chain.ts';
import {
  allowsPruning,
  chainStart,
  dueShare,
  type Position,
  positionOf,
  shareOfKeptBlocks,
} from './kept-blocks.ts';
import type { Log } from './log.ts';
import { isLastPiece, type PublishedPiece, PublishedPieces } from './published-pieces.ts';
import type { Lane, Sequencer } from './sequencer.ts';
import { type Credentials, type EncodedSnapshot, encodeSnapshot } from './snapshot-file.ts';

export type PublisherPort = {
  readonly appliedChain: AppliedChain;
  readonly sequencer: Sequencer;
  readonly credentials: Credentials;
  readonly log: Log;
  /** Size of the operations that fit into an envelope. */
  bytesMax(): number;
};

/** The snapshot that a gateway is writing. */
type Turn = {
  readonly gateway: number;
  readonly position: Position;
  /** Of the own state. Undefined if the snapshot is the own one, or began while this gateway caught up. */
  readonly digest: Promise<string> | undefined;
  heardAtMs: number;
};

/** The writes of clients share a bundle with one piece, and wait for it. */
const pieceBytesPreferred = 1 << 17;
/** A gateway that sends no piece for this long loses its turn. */
const silenceMsMax = 10_000;
/** Two gateways with different trees must not fill the chain with their snapshots. */
const correctionIntervalMs = 60_000;
const checkIntervalMs = 1_000;

export class Publisher {
  readonly #port: PublisherPort;
  readonly #pieces = new PublishedPieces();
  readonly #lane: Lane = [];
  /** Where this gateway began. */
  readonly #first: Position;
  /**
   * Where the newest snapshot in the chain has its state, and its last piece. Undefined if that is
   * unknown, because this gateway began at a snapshot of its folder.
   */
  #newest: { readonly state: Position; readonly end: Position } | undefined;
  #turn: Turn | undefined;
  #isStarting = false;
  #wasOutdated = false;
  #needsCorrection = false;
  #correctedAtMs = Number.NEGATIVE_INFINITY;
  #timer: NodeJS.Timeout | undefined;

  constructor(port: PublisherPort) {
    this.#port = port;
    this.#first = positionOf(port.appliedChain);
    if (this.#first.height === chainStart.height)
      this.#newest = { state: chainStart, end: chainStart };
  }

  /** True if the orderers may prune blocks that the newest snapshot in the chain needs. */
  get isOutdated(): boolean {
    const state = this.#newest?.state;
    return state !== undefined && shareOfKeptBlocks(this.#port.appliedChain, state) >= 1;
  }

  get #hasCaughtUp(): boolean {
    return this.#port.sequencer.confirmedAtMs > 0;
  }

  get #isTurnTaken(): boolean {
    return this.#turn !== undefined && performance.now() - this.#turn.heardAtMs < silenceMsMax;
  }

  /** Without this call, it does nothing. */
  start(): void {
    this.#timer = setInterval(() => {
      this.#askForTurn();
      this.#logIfOutdated();
    }, checkIntervalMs).unref();
  }

  #logIfOutdated(): void {
    const isOutdated = this.#hasCaughtUp && this.isOutdated;
    if (isOutdated && !this.#wasOutdated) {
      const why =
        'the orderers may prune blocks that it needs, and a backup would then lack the tree. If this recurs, the channel gets too many transactions while one is written';
      this.#port.log({ level: 'warn', message: 'no recent snapshot in the chain', why });
    }
    this.#wasOutdated = isOutdated;
  }

  /** Call when a block has been applied. */
  onBlock({ number, bundles: all }: BlockContent): void {
    const { appliedChain } = this.#port;
    if (this.#timer === undefined || !allowsPruning(appliedChain)) return;
    // Not the old bundles that a Byzantine orderer has had ordered again.
    const bundles = all.filter(({ bundle }) => {
      const record = appliedChain.state.gateways.get(bundle.gateway);
      return record?.lastBlock === number && record.lastBundle === bundle.number;
    });
    for (const piece of this.#pieces.read({ number, bundles })) this.#onPiece(piece);
    const starting = bundles.find(({ bundle }) => bundle.operations.some(isStart));
    if (starting !== undefined) this.#onStart(starting.bundle.gateway);
    this.#askForTurn();
  }

  #askForTurn(): void {
    const { appliedChain, sequencer } = this.#port;
    if (!this.#hasCaughtUp || this.#isStarting || this.#isTurnTaken) return;
    const isWriting = this.#turn?.gateway === sequencer.gateway && sequencer.waitingMs > 0;
    if (isWriting || !allowsPruning(appliedChain)) return;
    const isDue =
      this.#newest === undefined ||
      shareOfKeptBlocks(appliedChain, this.#newest.end) >= dueShare ||
      (this.#needsCorrection && performance.now() - this.#correctedAtMs >= correctionIntervalMs);
    if (!isDue) return;
    if (this.#needsCorrection) this.#correctedAtMs = performance.now();
    this.#isStarting = true;
    sequencer.submit(this.#lane, { kind: 'snapshotStart', session: 0 }, () => {
      this.#isStarting = false;
    });
  }

  #onStart(gateway: number): void {
    const { appliedChain, credentials, sequencer } = this.#port;
    // A gateway that catches up cannot tell how long the last one was silent.
    if (this.#hasCaughtUp && this.#isTurnTaken) return;
    const snapshot = this.#hasCaughtUp ? encodeSnapshot(appliedChain, credentials) : undefined;
    const isOwn = gateway === sequencer.gateway;
    const digest = snapshot === undefined || isOwn ? undefined : computeDigest(snapshot);
    const position = positionOf(appliedChain);
    this.#turn = { gateway, position, digest, heardAtMs: performance.now() };
    if (snapshot !== undefined && isOwn) void this.#write(this.#turn, snapshot);
  }

  async #write(turn: Turn, snapshot: EncodedSnapshot): Promise<void> {
    const { sequencer, log } = this.#port;
    const { height } = turn.position;
    let index = 0;
    for (const { bytes, isLast } of cut(snapshot.parts, this.#pieceBytes())) {
      if (this.#turn !== turn) return;
      const digest = Buffer.from(isLast ? snapshot.digest() : '', 'hex');
      const piece = { session: 0, height, index: index++, digest, bytes };
      await new Promise((resolve) =>
        sequencer.submit(this.#lane, { kind: 'snapshotPiece', ...piece }, resolve),
      );
    }
    log({ level: 'info', message: 'snapshot published', height, digest: snapshot.digest() });
  }

  /** Larger than preferred if the pieces would otherwise fill much of what the orderers keep. */
  #pieceBytes(): number {
    const { state, head } = this.#port.appliedChain;
    const piecesMax = (dueShare / 2) * head.config.settings.duplicateWindow;
    const wanted = Math.max(pieceBytesPreferred, Math.ceil(state.tree.bytes / piecesMax));
    return Math.max(1, Math.min(wanted, this.#port.bytesMax() - snapshotPieceHeaderBytes));
  }

  #onPiece(piece: PublishedPiece): void {
    // A gateway that has fetched this snapshot has not seen its start.
    if (piece.height === this.#first.height && !this.#hasCaughtUp)
      this.#turn ??= {
        gateway: piece.gateway,
        position: this.#first,
        digest: undefined,
        heardAtMs: 0,
      };
    const turn = this.#turn;
    if (turn?.gateway !== piece.gateway || turn.position.height !== piece.height) {
      // Nobody has compared this snapshot, and new gateways would take it.
      if (isLastPiece(piece)) this.#needsCorrection = true;
      return;
    }
    turn.heardAtMs = performance.now();
    if (!isLastPiece(piece)) return;
    this.#turn = undefined;
    this.#needsCorrection = false;
    this.#newest = { state: turn.position, end: positionOf(this.#port.appliedChain) };
    const { gateway, height } = piece;
    const digest = toHex(piece.digest);
    void turn.digest?.then((ownDigest) => {
      if (ownDigest === digest) return;
      this.#needsCorrection = true;
      const message = 'a snapshot in the chain differs from the own tree';
      const why = 'the gateway that published it is faulty, or this one is';
      this.#port.log({ level: 'error', message, gateway, height, digest, ownDigest, why });
    });
  }

  close(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
    this.#turn = undefined;
  }
}

const isStart = (operation: Uint8Array): boolean =>
  parseSnapshotOperation(operation)?.kind === 'snapshotStart';

/** Clients are served between the parts. */
async function computeDigest(snapshot: EncodedSnapshot): Promise<string> {
  for (const _ of snapshot.parts) await nextTurn();
  return snapshot.digest();
}

/** The same bytes in pieces of one size. The last piece follows the end of `parts`, and may be shorter. */
function* cut(parts: Iterable<Uint8Array>, pieceBytes: number) {
  let rest: Buffer = Buffer.alloc(0);
  for (const part of parts) {
    rest = Buffer.concat([rest, part]);
    for (; rest.length > pieceBytes; rest = rest.subarray(pieceBytes))
      yield { bytes: rest.subarray(0, pieceBytes), isLast: false };
  }
  yield { bytes: rest, isLast: true };
}
