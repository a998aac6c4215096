/**
 * Turns the records of a journal into the state from which an orderer continues after a start
 * (consensus/protocol.md §9): the newest stable checkpoint, and the votes and batches above it.
 * Decisions above it are not in the journal; they are learned again from the other orderers.
 * Records of earlier epochs are ignored.
 */

import type { CoreRecord } from '../consensus/pbft/effect.ts';
import type { CheckpointCertificate } from '../consensus/pbft/message.ts';
import { type CodecContext, decodeCertificate } from '../consensus/pbft/wire/codec.ts';
import { decodeRecord, recordKinds } from '../consensus/pbft/wire/records.ts';
import type { JournalRecord } from '../journal/journal.ts';

export type ReplayedState = {
  /** Newest stable checkpoint and its channel state; undefined at the start of the epoch. */
  readonly stable:
    | { readonly certificate: CheckpointCertificate; readonly state: Uint8Array }
    | undefined;
  readonly core: readonly CoreRecord[];
  readonly batches: readonly { readonly bytes: Uint8Array; readonly sequence: number }[];
};

/**
 * Collects the records of a journal, and drops those that a later checkpoint or epoch makes
 * obsolete.
 */
export class JournalReplay {
  /** Config block that began the epoch; undefined if that is block 0. */
  epochBlock: Uint8Array | undefined;
  #states = new Map<number, Uint8Array>();
  #stable: JournalRecord | undefined;
  #core: JournalRecord[] = [];
  #batches: JournalRecord[] = [];

  visit(replayed: JournalRecord): void {
    const record = { ...replayed, bytes: Uint8Array.from(replayed.bytes) };
    const { kind, sequence, bytes } = record;
    if (kind === recordKinds.epochStart) this.#clear();
    if (kind === recordKinds.epochStart || kind === recordKinds.epochRepeated)
      this.epochBlock = bytes;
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
    this.#states.clear();
    this.#stable = undefined;
    this.#core = [];
    this.#batches = [];
  }

  #onStable(stable: JournalRecord): void {
    const { sequence } = stable;
    this.#stable = stable;
    const isOfSequence = ({ kind }: JournalRecord): boolean =>
      kind === recordKinds.prePrepared ||
      kind === recordKinds.prepared ||
      kind === recordKinds.learned;
    this.#core = this.#core.filter((record) => !isOfSequence(record) || record.sequence > sequence);
    // A batch is recorded under the high watermark at that time. If one from below this checkpoint
    // is still needed, it was recorded again.
    this.#batches = this.#batches.filter((batch) => batch.sequence >= sequence);
    for (const older of this.#states.keys()) if (older < sequence) this.#states.delete(older);
  }

  /** `context`: the codec context of the epoch. */
  getState(context: CodecContext): ReplayedState {
    const stable = this.#stable;
    // The checkpoint comes first although it was written last: it moves the window, and the core
    // ignores votes outside the window.
    const core = (stable === undefined ? this.#core : [stable, ...this.#core]).map((record) => {
      const decoded = decodeRecord(context, record);
      if (decoded !== undefined) return decoded;
      throw new Error(
        `the journal contains a record of kind ${record.kind} that this version cannot read`,
      );
    });
    const certificate = stable && decodeCertificate(context.n, stable.bytes);
    const state = this.#states.get(stable?.sequence ?? -1);
    if (certificate !== undefined && state === undefined)
      throw new Error(`the journal lacks the state of checkpoint ${certificate.sequence}`);
    return {
      stable: certificate && state && { certificate, state },
      core,
      batches: this.#batches,
    };
  }
}
