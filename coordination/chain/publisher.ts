/**
 * Writes snapshots into the chain, if the orderers may prune. The blocks that every orderer must keep then
 * have a whole snapshot and all writes after it. So a backup has the tree, and a new gateway finds it
 * (`fetch-snapshot.ts`), although the orderers keep no tree.
 *
 *   1. When a snapshot is due, each gateway submits `snapshotStart`. The first one in the chain gets the turn.
 *   2. All gateways encode the state after that block. The one that has the turn submits it in pieces.
 *   3. The others compare its digest with their own. If it differs, they log an error and write a snapshot
 *      themselves, so that a new gateway sees the contradiction.
 *   4. Until the next one is due, they submit reminders, so that the orderers keep this one (`kept-blocks.ts`).
 */

import { exemptBytesOf } from '../../ledger/coordination/kept-blocks.ts';
import { empty } from '../../ledger/protobuf.ts';
import type { BlockContent } from '../state/apply.ts';
import { snapshotPieceHeaderBytes } from '../state/operations.ts';
import type { AppliedChain } from './applied-chain.ts';
import {
  allowsPruning,
  chainStart,
  dueShare,
  type Position,
  positionOf,
  reminderIndex,
  shareOfKeptBlocks,
} from './kept-blocks.ts';
import type { Log } from './log.ts';
import {
  hasSnapshotStart,
  isLastPiece,
  isSameSource,
  type PublishedSnapshot,
  PublishedSnapshots,
  piecesIn,
  type SnapshotSource,
} from './published-snapshots.ts';
import type { Lane, Sequencer } from './sequencer.ts';
import {
  type Credentials,
  computeDigest,
  type EncodedSnapshot,
  encodeSnapshot,
} from './snapshot-file.ts';

type PublisherPort = {
  readonly appliedChain: AppliedChain;
  readonly sequencer: Sequencer;
  readonly credentials: Credentials;
  readonly log: Log;
  /** Size of the operations that fit into an envelope. */
  bytesMax(): number;
};

/** The snapshot that a gateway is writing. */
type Turn = SnapshotSource & {
  readonly position: Position;
  /** Of this gateway's tree. Undefined if this gateway is the writer, or was catching up when the turn began. */
  readonly digest: Promise<string> | undefined;
  heardAtMs: number;
  /** Of its pieces so far. */
  bytes: number;
};

/** A snapshot in the chain: the position of its state, that of its last piece, and its size. */
type Newest = {
  readonly state: Position;
  readonly end: Position;
  readonly bytes: number;
  /** False if this gateway has neither written it nor compared it with its own tree. It then postpones no further one. */
  readonly isCompared: boolean;
  /** The position of its last piece or reminder. */
  reminded: Position;
};

/** Small, because the writes of clients share a bundle with a piece, and have to wait for it. */
const pieceBytesPreferred = 1 << 17;
/** A gateway that sends no piece for this long loses its turn. */
const silenceMsMax = 10_000;
/** Two gateways with different trees must not fill the chain with their snapshots. */
const correctionIntervalMs = 60_000;
const checkIntervalMs = 1_000;
/** Above `dueShare`, so that a small tree is written again before it needs a reminder. */
const reminderShare = 1 / 2;

export class Publisher {
  readonly #port: PublisherPort;
  readonly #published: PublishedSnapshots;
  readonly #lane: Lane = [];
  /** Where this gateway began. */
  readonly #first: Position;
  /** Undefined if this gateway began at a snapshot of its folder, and has seen none in the chain since. */
  #newest: Newest | undefined;
  #turn: Turn | undefined;
  #isStarting = false;
  #isReminding = false;
  #wasOutdated = false;
  #needsCorrection = false;
  #correctedAtMs = Number.NEGATIVE_INFINITY;
  #timer: NodeJS.Timeout | undefined;

  constructor(port: PublisherPort) {
    this.#port = port;
    this.#first = positionOf(port.appliedChain);
    this.#published = new PublishedSnapshots(port.credentials.crypto, port.credentials.creator);
    if (port.appliedChain.head.height === chainStart.height)
      this.#newest = {
        state: chainStart,
        end: chainStart,
        reminded: chainStart,
        bytes: 0,
        isCompared: false,
      };
  }

  /** True if the orderers may prune blocks that the newest snapshot in the chain needs. */
  get isOutdated(): boolean {
    const { appliedChain } = this.#port;
    const { hardened } = appliedChain.head.config.settings;
    const since = (hardened ? this.#newest?.reminded : this.#newest?.state) ?? this.#first;
    return shareOfKeptBlocks(appliedChain, since) >= 1 || this.#isBeyondLimits;
  }

  /** True if the chain has grown so much since the newest snapshot began that a limit of the disk may delete it. */
  get #isBeyondLimits(): boolean {
    const { head, byteCount } = this.#port.appliedChain;
    const [newest, { settings }] = [this.#newest, head.config];
    if (newest === undefined || !settings.hardened || settings.pruning !== 'allowed') return false;
    return byteCount - newest.state.byteCount >= exemptBytesOf(settings, newest.bytes);
  }

  get #isTurnTaken(): boolean {
    return this.#turn !== undefined && performance.now() - this.#turn.heardAtMs < silenceMsMax;
  }

  /** Gateways call this. Commands do not, so that they publish no snapshots. */
  start(): void {
    this.#timer = setInterval(() => {
      this.#askForTurn();
      this.#logIfOutdated();
    }, checkIntervalMs).unref();
  }

  #logIfOutdated(): void {
    const isOutdated = this.#port.sequencer.hasCaughtUp && this.isOutdated;
    if (isOutdated && !this.#wasOutdated) {
      const why =
        'the orderers may prune blocks that it needs, and a backup would then lack the tree. If this recurs, the channel gets too many transactions while a snapshot is written, or a faulty gateway keeps the turn to write one';
      this.#port.log({ level: 'warn', message: 'no recent snapshot in the chain', why });
    }
    this.#wasOutdated = isOutdated;
  }

  /** Call when a block has been applied. */
  onBlock(content: BlockContent): void {
    const { appliedChain } = this.#port;
    if (this.#timer === undefined || !allowsPruning(appliedChain)) return;
    // This leaves out old bundles that a Byzantine orderer has had ordered again.
    const bundles = content.bundles.filter(({ bundle }) => {
      const record = appliedChain.state.gateways.get(bundle.gateway);
      return record?.lastBlock === content.number && record.lastBundle === bundle.number;
    });
    let isTurnOver = false;
    for (const piece of piecesIn(bundles)) {
      if (piece.index === reminderIndex && piece.height === this.#newest?.state.height)
        this.#newest.reminded = positionOf(appliedChain);
      if (this.#turn === undefined || !isSameSource(piece, this.#turn)) continue;
      this.#turn.heardAtMs = performance.now();
      this.#turn.bytes += piece.bytes.length;
      isTurnOver ||= isLastPiece(piece);
    }
    for (const snapshot of this.#published.read(content, appliedChain.head))
      this.#onSnapshot(snapshot);
    if (isTurnOver) this.#turn = undefined;
    const starting = bundles.find(hasSnapshotStart);
    if (starting !== undefined) this.#onStart(starting.creator, starting.bundle.gateway);
    this.#askForTurn();
    this.#remind();
  }

  #remind(): void {
    const { appliedChain, sequencer } = this.#port;
    const newest = this.#newest;
    if (!sequencer.hasCaughtUp || this.#isReminding || !appliedChain.head.config.settings.hardened)
      return;
    if (!newest?.isCompared || shareOfKeptBlocks(appliedChain, newest.reminded) < reminderShare)
      return;
    const { height } = newest.state;
    const reminder = { session: 0, height, index: reminderIndex, digest: empty, bytes: empty };
    this.#isReminding = true;
    sequencer.submit(this.#lane, { kind: 'snapshotPiece', ...reminder }, () => {
      this.#isReminding = false;
    });
  }

  #askForTurn(): void {
    const { appliedChain, sequencer } = this.#port;
    if (!sequencer.hasCaughtUp || this.#isStarting || this.#isTurnTaken) return;
    const isWriting = this.#turn?.gateway === sequencer.gateway && sequencer.waitingMs > 0;
    if (isWriting || !allowsPruning(appliedChain)) return;
    const newest = this.#newest;
    const isDue =
      newest === undefined ||
      shareOfKeptBlocks(appliedChain, newest.end, newest.isCompared ? newest.bytes : 0) >=
        dueShare ||
      this.#isBeyondLimits ||
      (this.#needsCorrection && performance.now() - this.#correctedAtMs >= correctionIntervalMs);
    if (!isDue) return;
    if (this.#needsCorrection) this.#correctedAtMs = performance.now();
    this.#isStarting = true;
    sequencer.submit(this.#lane, { kind: 'snapshotStart', session: 0 }, () => {
      this.#isStarting = false;
    });
  }

  #onStart(creator: string, gateway: number): void {
    const { appliedChain, credentials, sequencer } = this.#port;
    // Old blocks do not show whether the previous turn had timed out, so each start in them begins a turn.
    if (sequencer.hasCaughtUp && this.#isTurnTaken) return;
    const snapshot = sequencer.hasCaughtUp ? encodeSnapshot(appliedChain, credentials) : undefined;
    const isOwn = gateway === sequencer.gateway;
    const digest = snapshot === undefined || isOwn ? undefined : computeDigest(snapshot);
    const position = positionOf(appliedChain);
    const { height } = position;
    this.#turn = {
      creator,
      gateway,
      height,
      position,
      digest,
      heardAtMs: performance.now(),
      bytes: 0,
    };
    if (snapshot !== undefined && isOwn) void this.#write(this.#turn, snapshot);
  }

  async #write(turn: Turn, snapshot: EncodedSnapshot): Promise<void> {
    const { sequencer, log } = this.#port;
    const { height } = turn;
    let index = 0;
    for (const { bytes, isLast } of cut(snapshot.parts, this.#pieceBytes())) {
      if (this.#turn !== turn) return;
      const digest = Buffer.from(isLast ? snapshot.digests().signedDigest : '', 'hex');
      const piece = { session: 0, height, index: index++, digest, bytes };
      await new Promise((resolve) =>
        sequencer.submit(this.#lane, { kind: 'snapshotPiece', ...piece }, resolve),
      );
    }
    log({
      level: 'info',
      message: 'snapshot published',
      height,
      digest: snapshot.digests().digest,
    });
  }

  /** Larger than preferred if the pieces would otherwise fill much of what the orderers keep. */
  #pieceBytes(): number {
    const { state, head } = this.#port.appliedChain;
    const piecesMax = (dueShare / 2) * head.config.settings.duplicateWindow;
    const wanted = Math.max(pieceBytesPreferred, Math.ceil(state.tree.bytes / piecesMax));
    return Math.max(1, Math.min(wanted, this.#port.bytesMax() - snapshotPieceHeaderBytes));
  }

  /** A complete snapshot with a valid signature is in the chain. */
  #onSnapshot(snapshot: PublishedSnapshot): void {
    const [turn, previous] = [this.#turn, this.#newest];
    // This gateway has no digest for a snapshot that was written out of turn, so it may be wrong.
    this.#needsCorrection = turn === undefined || !isSameSource(snapshot, turn);
    if (turn === undefined || this.#needsCorrection) return;
    const end = positionOf(this.#port.appliedChain);
    const isCompared = turn.digest !== undefined || turn.gateway === this.#port.sequencer.gateway;
    const newest = { state: turn.position, end, reminded: end, bytes: turn.bytes, isCompared };
    this.#newest = newest;
    const { gateway, height, digest } = snapshot;
    void turn.digest?.then((ownDigest) => {
      if (ownDigest === digest) return;
      if (this.#newest === newest) this.#newest = previous;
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
