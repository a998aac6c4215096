/**
 * Checks the invariants of correct orderers. It observes which messages leave a process, which
 * records are durable, which blocks the ledger appends, and which transactions are reported as
 * certified. It parses bytes itself and shares no code with the product.
 *
 * Invariants: one block per number; no gap, no rewrite, no lost block; each block has a valid link
 * and certificate; one vote per position over all incarnations of an orderer; votes are sent after
 * their record is durable; blocks are signed after their sequence is decided; an envelope that was
 * reported as decided was decided by then, and keeps its place; a pruned ledger continues the chain.
 * `VoteChecker` has the rules of the protocol's votes, and `EnvelopeChecker` those of envelopes.
 */
import { hash, type ReadBlock, readBlock, signerOf } from '../support/block-reader.ts';
import { EnvelopeChecker } from './envelope-checker.ts';
import {
  type CheckedConfig,
  type CheckedEpoch,
  type CounterPosition,
  quorumOf,
  type VoteChecker,
  type VoteContext,
} from './vote-checker.ts';

export type CheckerOptions = {
  readonly genesis: Uint8Array;
  readonly orderers: number;
  readonly faulty: ReadonlySet<number>;
  /** True if Byzantine orderers may order envelopes that no client submitted. */
  readonly acceptsUnsent: boolean;
  /** The config of block 0. */
  readonly config: CheckedConfig;
};

type VoteOptions = {
  readonly createChecker: (context: VoteContext) => VoteChecker;
  readonly areDurable: boolean;
  /** Called once for each sequence, when the votes suffice to decide it. */
  readonly onDecidable: () => void;
  readonly countEvent: (event: string) => void;
};

type ChainBlock = ReadBlock & {
  readonly envelopeIds: readonly string[];
  readonly bytes: Uint8Array;
};
type SignedHeader = {
  readonly ordererId: number;
  readonly headerHash: string;
  readonly time: number;
};

/** An answer to a client that names the place of an envelope in its block. */
type ReportedPlace = {
  readonly ordererId: number;
  readonly envelopeId: string;
  readonly index: number;
  readonly time: number;
};

/** Kinds of journal records and of frames, as on disk and on the wire. */
const epochRecordKinds = [9, 10];
const blockSignatureFrame = 7;

export class InvariantChecker {
  readonly #options: CheckerOptions;
  readonly violations: string[] = [];
  readonly #chain: ChainBlock[] = [];
  readonly #epochs: CheckedEpoch[] = [];
  /** Configs of submitted config updates, by envelope hash. */
  readonly #configs = new Map<string, CheckedConfig>();
  /** The epoch of each orderer's journal. */
  readonly #journalEpochs: string[];
  readonly envelopeChecker: EnvelopeChecker;
  /** Height of each orderer's ledger. */
  readonly #heights: number[];
  readonly #statements = new Map<string, string>();
  /** Orderers that may have lost their votes, and the number of epochs that this concerns. */
  readonly #amnesiaEpochs = new Map<number, number>();
  /** By epoch and sequence: the time from which it could be decided. */
  readonly #decidableAt = new Map<string, number>();
  /** By sequence, the time at which all sequences up to it could be decided. */
  readonly #allDecidableAt: number[] = [0];
  /** Signed headers of blocks that no ledger has yet, by block number. */
  readonly #pendingSignatures = new Map<number, SignedHeader[]>();
  /** Places that clients were told in blocks that no ledger has yet, by block number. */
  readonly #pendingPlaces = new Map<number, ReportedPlace[]>();
  /** The first block that each orderer has not pruned. */
  readonly #oldest: number[];
  /** Each place that a correct orderer has told a client. */
  readonly answeredPlaces: { readonly envelopeId: string; readonly number: number }[] = [];
  /** The correct orderer that first answered, signed or stored the highest block so far. */
  #furthest = { ordererId: -1, number: 0 };
  /** Header hashes of the blocks that the administrator has signed. */
  readonly #restartBlocks = new Set<string>();
  readonly #voteOptions: VoteOptions | undefined;
  /** By epoch. */
  readonly #voteCheckers = new Map<string, VoteChecker>();
  #time = 0;

  /** Without `votes`, only ledgers and clients are observed. */
  constructor(options: CheckerOptions, votes?: VoteOptions) {
    this.#options = options;
    this.#voteOptions = votes;
    const genesis = Buffer.from(options.genesis).toString('hex');
    this.#addEpoch({ ...options.config, configHash: genesis, block: 0, sequence: 0 });
    const perOrderer = <T>(createValue: () => T): T[] =>
      Array.from({ length: options.orderers }, createValue);
    this.#heights = perOrderer(() => 1);
    this.#oldest = perOrderer(() => 0);
    this.envelopeChecker = new EnvelopeChecker({
      acceptsUnsent: options.acceptsUnsent,
      isFaulty: (ordererId) => this.#isFaulty(ordererId),
      oldestOf: (ordererId) => this.#oldest[ordererId] as number,
      reportViolation: (ordererId, problem) => this.#reportViolation(ordererId, problem),
    });
    this.#journalEpochs = perOrderer(() => genesis);
  }

  #addEpoch(epoch: CheckedEpoch): void {
    const index = this.#epochs.push(epoch) - 1;
    const votes = this.#voteOptions;
    const checker = votes?.createChecker({
      epoch,
      areVotesDurable: votes.areDurable,
      isFaulty: (ordererId) => this.#isFaulty(ordererId),
      isFirstStatement: (ordererId, position, statement) =>
        this.#isFirstStatement(ordererId, `${epoch.configHash} ${position}`, statement),
      checkAmnesia: (ordererId, statement) => {
        if (index < (this.#amnesiaEpochs.get(ordererId) ?? 0))
          this.#reportViolation(ordererId, `${statement} sent after it may have lost its votes`);
      },
      onDecidable: (sequence) => {
        const position = `${epoch.configHash} ${sequence}`;
        if (this.#decidableAt.has(position)) return;
        this.#decidableAt.set(position, ++this.#time);
        votes.onDecidable();
      },
      countEvent: votes.countEvent,
      reportViolation: (ordererId, problem) => this.#reportViolation(ordererId, problem),
    });
    if (checker !== undefined) this.#voteCheckers.set(epoch.configHash, checker);
  }

  /** An orderer enters an epoch only after its config block. */
  #votesOf(ordererId: number, epoch: string): VoteChecker | undefined {
    const checker = this.#voteCheckers.get(epoch);
    if (checker === undefined && !this.#isFaulty(ordererId))
      this.#reportViolation(ordererId, `took part in the unknown epoch ${epoch}`);
    return checker;
  }

  /** Number of certified blocks, block 0 included. */
  get height(): number {
    return this.#chain.length + 1;
  }

  get envelopes(): number {
    return this.envelopeChecker.count;
  }

  #reportViolation(ordererId: number, problem: string): void {
    this.violations.push(`orderer ${ordererId}: ${problem}`);
  }

  #isFaulty(ordererId: number): boolean {
    return this.#options.faulty.has(ordererId);
  }

  // Clients.

  onEnvelopeSubmitted(envelope: Uint8Array, envelopeId: string): void {
    this.envelopeChecker.onSubmitted(envelope, envelopeId);
  }

  /** A config update was submitted. If it is ordered in time, this config will be in force. */
  onConfigUpdateSubmitted(envelope: Uint8Array, config: CheckedConfig): void {
    this.#configs.set(hash(envelope), config);
  }

  /** The administrator has signed this block, with which an operator's restart begins an epoch. */
  onRestartBlock(bytes: Uint8Array): void {
    this.#restartBlocks.add(readBlock(Buffer.from(bytes)).headerHash);
  }

  /** The administrator asks the orderers to certify this block, for which an orderer has voted, before a restart. */
  onVotedBlockKept(bytes: Uint8Array): void {
    this.#endSequencesUpTo(readBlock(Buffer.from(bytes)).sequence);
  }

  /** A restart ends these sequences now, whether they were decided or not. */
  #endSequencesUpTo(sequence: number): void {
    const times = Array.from({ length: sequence + 1 }, (_, each) => this.#allDecidableBy(each));
    this.#allDecidableAt.length = 0;
    for (const time of times) this.#allDecidableAt.push(Math.min(time, this.#time));
  }

  /** A correct orderer that has decided every block that was answered, signed or stored; −1 if there is none. */
  get furthestOrderer(): number {
    return this.#furthest.ordererId;
  }

  #onDecided(ordererId: number, number: number): void {
    if (number > this.#furthest.number) this.#furthest = { ordererId, number };
  }

  /** The current consenters. */
  get members(): readonly number[] {
    return (this.#epochs.at(-1) as CheckedEpoch).members;
  }

  /** The quorum of the current config. */
  get quorum(): number {
    return quorumOf(this.#epochs.at(-1) as CheckedEpoch);
  }

  /** The blocks that were certified under each config. The last of them is the next config. */
  blocksByEpoch(): { faultModel: string; blocks: Uint8Array[] }[] {
    return this.#epochs.map(({ faultModel, block }, i) => ({
      faultModel,
      blocks: this.#chain.slice(block, this.#epochs[i + 1]?.block).map(({ bytes }) => bytes),
    }));
  }

  isCertified(envelopeId: string): boolean {
    return this.envelopeChecker.isOrdered(envelopeId);
  }

  /**
   * An orderer reported to a client that this envelope is certified. The answer may come before any
   * ledger has the block. It names the block's `number`, unless that has left the duplicate window.
   */
  onCertifiedReported(ordererId: number, envelopeId: string, number: number | undefined): void {
    if (this.#isFaulty(ordererId) || this.isCertified(envelopeId)) return;
    if (!this.#couldCertify(ordererId, number ?? this.height))
      this.#reportViolation(
        ordererId,
        `reported ${envelopeId} as certified, but no quorum has signed a block with it`,
      );
  }

  /** True if this orderer may have the signatures of a quorum for this block or one that links to it. */
  #couldCertify(ordererId: number, number: number): boolean {
    const { members, quorum } = this;
    // In `hybrid` its own signature and those of Byzantine orderers can be a quorum.
    const candidates = [[number, []] as const, ...this.#pendingSignatures];
    return candidates.some(([signedNumber, headers]) => {
      const senders = new Set([ordererId, ...headers.map((header) => header.ordererId)]);
      const signers = members.filter((member) => senders.has(member) || this.#isFaulty(member));
      return signedNumber >= number && signers.length >= quorum;
    });
  }

  /** An orderer reported to a client that this envelope is decided at this place, or certified. */
  onPlaceReported(ordererId: number, envelopeId: string, number: number, index: number): void {
    if (this.#isFaulty(ordererId)) return;
    this.answeredPlaces.push({ envelopeId, number });
    this.#onDecided(ordererId, number);
    const place = { ordererId, envelopeId, index, time: this.#time };
    const known = this.#chain[number - 1];
    if (known !== undefined) this.#checkPlace(place, known);
    else this.#pendingPlaces.set(number, [...(this.#pendingPlaces.get(number) ?? []), place]);
  }

  #checkPlace({ ordererId, envelopeId, index, time }: ReportedPlace, block: ChainBlock): void {
    const { number, sequence, envelopeIds } = block;
    const report = `reported ${envelopeId} as decided in block ${number}`;
    if (envelopeIds[index] !== envelopeId)
      this.#reportViolation(ordererId, `${report}, but its place has another envelope`);
    else if (this.#allDecidableBy(sequence) > time)
      this.#reportViolation(ordererId, `${report} before sequence ${sequence} was decided`);
  }

  /** Number of blocks that clients were told of as decided, and that no ledger has yet. */
  get promisedBlocks(): number {
    return this.#pendingPlaces.size;
  }

  /** Number of blocks that a correct orderer has signed, and that no ledger has yet. */
  get signedBlocks(): number {
    return this.#pendingSignatures.size;
  }

  // Ledgers.

  /** An orderer started and found a ledger of this height. */
  onLedgerOpened(ordererId: number, height: number): void {
    const known = Math.max(this.#heights[ordererId] as number, this.#oldest[ordererId] as number);
    if (!this.#isFaulty(ordererId) && height > known)
      this.#reportViolation(ordererId, 'opened a ledger with blocks that it never appended');
    this.#heights[ordererId] = height;
  }

  /** A ledger begins at `oldest` from now on. If it ended before that block, it continues there. */
  onPruned(ordererId: number, oldest: number, previousHash: Uint8Array): void {
    this.#oldest[ordererId] = oldest;
    const isOnChain = Buffer.from(previousHash).toString('hex') === this.#hashOf(oldest - 1);
    if (!this.#isFaulty(ordererId) && !isOnChain)
      this.#reportViolation(ordererId, `continues its ledger on another chain at block ${oldest}`);
  }

  /** A ledger stores a copy of a block: to repair it, or to keep it while older ones are pruned. */
  onBlockCopied(ordererId: number, bytes: Uint8Array): void {
    if (this.#isFaulty(ordererId)) return;
    const { number, headerHash } = readBlock(Buffer.from(bytes));
    if (headerHash !== this.#hashOf(number))
      this.#reportViolation(ordererId, `stored a block ${number} that is not in the chain`);
  }

  #hashOf(number: number): string | undefined {
    return number === 0 ? this.#epochs[0]?.configHash : this.#chain[number - 1]?.headerHash;
  }

  onBlockAppended(ordererId: number, bytes: Uint8Array): void {
    this.#time++;
    if (this.#isFaulty(ordererId)) return;
    try {
      this.#checkBlock(ordererId, bytes);
    } catch (error) {
      this.#reportViolation(ordererId, `appended an invalid block: ${(error as Error).message}`);
    }
  }

  #checkBlock(ordererId: number, bytes: Uint8Array): void {
    const block = readBlock(Buffer.from(bytes));
    const { number } = block;
    const height = this.#heights[ordererId] as number;
    const isAfterGap = number > height && number === this.#oldest[ordererId];
    if (number !== height && !isAfterGap) {
      this.#reportViolation(
        ordererId,
        `appended block ${number} at height ${this.#heights[ordererId]}`,
      );
      return;
    }
    this.#heights[ordererId] = number + 1;
    this.#onDecided(ordererId, number);
    if (!this.#restartBlocks.has(block.headerHash)) this.#checkCertificate(ordererId, block);
    const known = this.#chain[number - 1];
    if (known === undefined) this.#extendChain(ordererId, block, bytes);
    else if (known.content !== block.content)
      this.#reportViolation(ordererId, `forked at block ${number}`);
    else if (Buffer.compare(known.bytes, bytes) !== 0)
      this.#voteOptions?.countEvent('certificates differ');
  }

  #checkCertificate(ordererId: number, { number, value, der, signatures }: ReadBlock): void {
    const epoch = this.#epochs.findLast(({ block }) => block < number) as CheckedEpoch;
    const { members, isSignedBy } = epoch;
    const signers = new Set<number>();
    for (const { identifier, signature } of signatures) {
      const consenter = signerOf(identifier) - 1;
      if (isSignedBy(consenter, Buffer.concat([value, identifier, der]), signature))
        signers.add(consenter);
    }
    if (signers.size < quorumOf(epoch) || signatures.length !== signers.size)
      this.#reportViolation(
        ordererId,
        `block ${number} has ${signers.size} valid signatures of ${members.length}`,
      );
  }

  /** Adds a block to the chain. `ordererId` is the first orderer that has it. */
  #extendChain(ordererId: number, block: ReadBlock, bytes: Uint8Array): void {
    const { number } = block;
    if (block.previousHash !== this.#hashOf(number - 1))
      this.#reportViolation(ordererId, `block ${number} does not link to its predecessor`);
    const epoch = this.#epochs.at(-1) as CheckedEpoch;
    const envelopeIds = this.envelopeChecker.onBlock(ordererId, block, epoch);
    const chainBlock = { ...block, envelopeIds, bytes };
    this.#chain.push(chainBlock);
    if (block.lastConfig === number) {
      const { headerHash: configHash, sequence, envelopes } = block;
      // A config block without a submitted update is an operator's restart, which keeps the
      // consenters.
      const config = this.#configs.get(hash(...envelopes)) ?? epoch;
      this.#addEpoch({ ...config, configHash, block: number, sequence });
      if (this.#restartBlocks.has(configHash)) this.#endSequencesUpTo(sequence);
    }
    for (const signed of this.#pendingSignatures.get(number) ?? [])
      this.#checkSignedHeader(signed, block);
    this.#pendingSignatures.delete(number);
    for (const place of this.#pendingPlaces.get(number) ?? []) this.#checkPlace(place, chainBlock);
    this.#pendingPlaces.delete(number);
  }

  // Journals and messages.

  /** A journal record is durable. */
  onRecordDurable(
    ordererId: number,
    kind: number,
    sequence: number,
    view: number,
    bytes: Uint8Array,
  ): void {
    if (epochRecordKinds.includes(kind))
      this.#journalEpochs[ordererId] = readBlock(Buffer.from(bytes)).headerHash;
    const epoch = this.#journalEpochs[ordererId] as string;
    this.#votesOf(ordererId, epoch)?.onRecordDurable(ordererId, { kind, sequence, view, bytes });
  }

  /** The trusted counter of an orderer has written a position to its disk. */
  onCounterWritten(ordererId: number, epoch: string, position: CounterPosition): void {
    this.#votesOf(ordererId, epoch)?.onCounterWritten?.(ordererId, position);
  }

  /** An orderer may have lost everything that it sent so far. */
  onAmnesia(ordererId: number): void {
    this.#amnesiaEpochs.set(ordererId, this.#epochs.length);
  }

  /** An orderer writes a register of the vote board. */
  onRegisterWritten(ordererId: number, epoch: string, bytes: Uint8Array): void {
    if (!this.#isFaulty(ordererId))
      this.#votesOf(ordererId, epoch)?.onRegisterWritten?.(ordererId, bytes);
  }

  /** An orderer writes to the proposal ring. */
  onProposalSent(ordererId: number, epoch: string, bytes: Uint8Array): void {
    if (!this.#isFaulty(ordererId))
      this.#votesOf(ordererId, epoch)?.onProposalSent?.(ordererId, bytes);
  }

  /** An orderer sends a frame. */
  onFrameSent(ordererId: number, epoch: string, kind: number, bytes: Uint8Array): void {
    this.#time++;
    if (this.#isFaulty(ordererId)) return;
    if (kind === blockSignatureFrame) this.#checkBlockSignature(ordererId, Buffer.from(bytes));
    else this.#votesOf(ordererId, epoch)?.onFrameSent(ordererId, kind, bytes);
  }

  /**
   * Format: number u64 · request flag u8 · then, each after its length: identifier, signature,
   * metadata value, header.
   */
  #checkBlockSignature(ordererId: number, bytes: Buffer): void {
    const number = Number(bytes.readBigUInt64LE(0));
    const fields: Buffer[] = [];
    for (let at = 9; at < bytes.length; at += 4 + bytes.readUInt32LE(at))
      fields.push(bytes.subarray(at + 4, at + 4 + bytes.readUInt32LE(at)));
    const [identifier = bytes, , , header = bytes] = fields;
    // Orderers forward signatures of others to peers that miss them.
    if (signerOf(identifier) !== ordererId + 1) return;
    const headerHash = hash(header);
    if (!this.#isFirstStatement(ordererId, `signature ${number}`, headerHash)) return;
    this.#onDecided(ordererId, number);
    const signedHeader = { ordererId, headerHash, time: this.#time };
    const known = this.#chain[number - 1];
    if (known !== undefined) this.#checkSignedHeader(signedHeader, known);
    else
      this.#pendingSignatures.set(number, [
        ...(this.#pendingSignatures.get(number) ?? []),
        signedHeader,
      ]);
  }

  /**
   * A correct orderer signs a block only after its sequence, and all before it, can be decided, and
   * never signs a conflicting block.
   */
  #checkSignedHeader({ ordererId, headerHash, time }: SignedHeader, block: ReadBlock): void {
    const { number, sequence } = block;
    if (headerHash !== block.headerHash)
      this.#reportViolation(ordererId, `signed a conflicting block ${number}`);
    if (this.#allDecidableBy(sequence) > time)
      this.#reportViolation(
        ordererId,
        `signed block ${number} before sequence ${sequence} was decided`,
      );
  }

  /** The time at which all sequences up to this one could be decided; infinite if some cannot. */
  #allDecidableBy(sequence: number): number {
    const times = this.#allDecidableAt;
    for (let next = times.length; next <= sequence; next++) {
      const epoch = this.#epochs.findLast((candidate) => candidate.sequence < next) as CheckedEpoch;
      const decidedAt = this.#decidableAt.get(`${epoch.configHash} ${next}`);
      if (decidedAt === undefined) return Number.POSITIVE_INFINITY;
      times.push(Math.max(decidedAt, times[next - 1] as number));
    }
    return times[sequence] as number;
  }

  /** True for the first statement at this position. A different second statement is a violation. */
  #isFirstStatement(ordererId: number, position: string, statement: string): boolean {
    const earlier = this.#statements.get(`${ordererId} ${position}`);
    this.#statements.set(`${ordererId} ${position}`, earlier ?? statement);
    if (earlier !== undefined && earlier !== statement)
      this.#reportViolation(ordererId, `sent conflicting statements: ${position}`);
    return earlier === undefined;
  }

  /** An orderer reports a peer as faulty or bans it. */
  onAccusation(accuserId: number, accusedId: number, reason: string): void {
    if (!this.#isFaulty(accuserId) && !this.#isFaulty(accusedId))
      this.#reportViolation(accuserId, `reported correct orderer ${accusedId}: ${reason}`);
  }
}
