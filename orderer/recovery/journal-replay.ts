/**
 * Turns the records of a journal into the state from which an orderer continues after a start
 * (protocol.md §9): the newest stable checkpoint, and the votes and batches above it.
 * Decisions above it are not in the journal; they are learned again from the other orderers.
 * Records of earlier epochs are ignored.
 */

import type { CodecContext, RecordCodec, Tagged } from '../consensus/interface.ts';
import { versionGates } from '../encoding/protocol-versions.ts';
import { recordKinds } from '../encoding/record-kinds.ts';
import type { JournalRecord } from '../journal/journal.ts';

export type ReplayedState = {
  /** The channel state at the newest stable checkpoint; undefined at the start of the epoch. */
  readonly stableState: Uint8Array | undefined;
  /** By sequence: that state, and those of later checkpoints that this replica may have signed. */
  readonly states?: ReadonlyMap<number, Uint8Array>;
  /** The records of the protocol. */
  readonly core: readonly Tagged[];
  readonly batches: readonly { readonly bytes: Uint8Array; readonly sequence: number }[];
};

/**
 * The replayed state. `amnesiaCause`: why votes may have been lost; undefined if they are complete.
 * `isCheckingChains`: see `Start`.
 */
export type RecoveredState = ReplayedState & {
  readonly amnesiaCause: string | undefined;
  readonly isCheckingChains?: boolean;
};

/**
 * Collects the records of a journal, and drops those that a later checkpoint or epoch makes
 * obsolete.
 */
export class JournalReplay {
  /** Config block that began the epoch; undefined if that is block 0. */
  epochBlock: Uint8Array | undefined;
  /** The blocks that this orderer has signed for a restart in that epoch. */
  keptBlocks: Uint8Array[] = [];
  #states = new Map<number, Uint8Array>();
  #stable: JournalRecord | undefined;
  #core: JournalRecord[] = [];
  /** How many of `#core` were written before `#stable`. */
  #coreBeforeStable = 0;
  #batches: JournalRecord[] = [];

  visit(replayed: JournalRecord): void {
    const isSuspicion = replayed.kind === recordKinds.suspicion && replayed.view > 0;
    if (!isSuspicion && versionGates.some(({ recordKind }) => recordKind === replayed.kind)) return;
    const record = { ...replayed, bytes: Uint8Array.from(replayed.bytes) };
    const { kind, sequence, bytes } = record;
    if (kind === recordKinds.epochStart) this.#clear();
    if (kind === recordKinds.epochStart || kind === recordKinds.epochRepeated)
      this.epochBlock = bytes;
    else if (kind === recordKinds.keptBlock) this.keptBlocks.push(bytes);
    else if (kind === recordKinds.batch) this.#batches.push(record);
    else if (kind === recordKinds.state) this.#states.set(sequence, bytes);
    else if (kind === recordKinds.stable) this.#onStable(record);
    else this.#core.push(record);
  }

  /** True if the journal records that votes of an earlier journal may be lost. */
  get hasAmnesia(): boolean {
    return this.#core.some(({ kind }) => kind === recordKinds.recovering);
  }

  #clear(): void {
    this.keptBlocks = [];
    this.#states.clear();
    this.#stable = undefined;
    this.#core = [];
    this.#coreBeforeStable = 0;
    this.#batches = [];
  }

  #onStable(stable: JournalRecord): void {
    const { sequence } = stable;
    this.#stable = stable;
    this.#coreBeforeStable = this.#core.length;
    // A batch is recorded under the high watermark at that time. If one from below this checkpoint
    // is still needed, it was recorded again.
    this.#batches = this.#batches.filter((batch) => batch.sequence >= sequence);
    for (const older of this.#states.keys()) if (older < sequence) this.#states.delete(older);
  }

  /** `codec` and `context` are those of the epoch, which is known only after the last record. */
  getState(codec: RecordCodec<Tagged>, context: CodecContext): ReplayedState {
    const stable = this.#stable;
    const needed = this.#core.filter(
      ({ kind, sequence }, index) =>
        index >= this.#coreBeforeStable || !codec.isOfSequence(kind) || sequence > stable!.sequence,
    );
    // The checkpoint comes first although it was written last: it moves the window, and the core
    // ignores votes outside the window.
    const core = (stable === undefined ? needed : [stable, ...needed]).map((record) => {
      const decoded = codec.decode(context, record);
      if (decoded !== undefined) return decoded;
      throw new Error(
        `the journal contains a record of kind ${record.kind} that this version cannot read`,
      );
    });
    const stableState = stable && this.#states.get(stable.sequence);
    if (stable !== undefined && stableState === undefined)
      throw new Error(`the journal lacks the state of protocol checkpoint ${stable.sequence}`);
    return { stableState, states: this.#states, core, batches: this.#batches };
  }
}
