/** Writes the records of a protocol, and trims the journal after each stable checkpoint (protocol.md §9). */

import { strict as assert } from 'node:assert';
import type { CommonRecord } from '../consensus/effect.ts';
import type { Tagged } from '../consensus/interface.ts';
import { versionGateOf } from '../encoding/protocol-versions.ts';
import { recordKinds } from '../encoding/record-kinds.ts';
import type { Epoch } from '../epoch/epoch.ts';
import type { Journal } from '../journal/journal.ts';

type JournalCompactorPort = {
  /** The encoded channel state at a checkpoint. */
  stateAt(sequence: number): Uint8Array | undefined;
  /** Writes batches again that are still needed. A replay ignores those that were journalled below this checkpoint. */
  onStable(sequence: number): void;
  afterTrim(sequence: number): void;
};

/**
 * Removes journal records below each stable checkpoint. Records that are still needed are written
 * again first.
 */
export class JournalCompactor {
  readonly #epoch: Epoch;
  readonly #journal: Journal;
  readonly #state: unknown;
  readonly #port: JournalCompactorPort;
  #checkpointSequence = 0;

  /** `state`: that of the epoch's protocol. */
  constructor(epoch: Epoch, journal: Journal, state: unknown, port: JournalCompactorPort) {
    this.#epoch = epoch;
    this.#journal = journal;
    this.#state = state;
    this.#port = port;
  }

  /** Journals a record. A stable checkpoint follows all that a replay needs with it: its state, and the batches. */
  append(record: Tagged): void {
    if (isStable(record)) {
      const { sequence } = record.certificate;
      this.#port.onStable(sequence);
      this.appendState(sequence);
      this.#checkpointSequence = sequence;
    }
    this.#write(record);
  }

  /**
   * Also call before a checkpoint is signed. Its signers may be the only replicas that have reached it, so they must
   * be able to continue from it after a restart, and to give its state to the others.
   */
  appendState(sequence: number): void {
    const state = this.#port.stateAt(sequence);
    assert(state !== undefined, 'the state of a checkpoint is in memory');
    this.#journal.append(recordKinds.state, sequence, 0, [state]);
  }

  /** `keptUntil`: the record is trimmed with this sequence, and not with its own. */
  #write(record: Tagged, keptUntil?: number): void {
    const { kind, sequence, view, bytes } = this.#epoch.protocol.records.encode(record);
    this.#journal.append(kind, keptUntil ?? sequence, view, [bytes]);
  }

  /**
   * Keeps earlier versions from opening the journal of an epoch whose settings they do not know. Call
   * before the first vote.
   */
  markVersionGate(): void {
    const gate = versionGateOf(this.#epoch.config.settings);
    if (gate === undefined) return;
    this.#journal.append(gate.recordKind, this.#horizon(), 0, []);
    this.#journal.whenDurable(() => {});
  }

  /** A record with this sequence outlasts the trim at the current checkpoint. */
  #horizon(): number {
    const { config, protocol } = this.#epoch;
    return protocol.status(this.#state).lowWatermark + config.settings.window;
  }

  /** Trims the journal if there is a new stable checkpoint. Call at the end of each turn. */
  trim(): void {
    if (this.#checkpointSequence === 0) return;
    const sequence = this.#checkpointSequence - 1;
    this.#checkpointSequence = 0;
    const { configBlock, config, protocol } = this.#epoch;
    const horizon = this.#horizon();
    for (const record of protocol.retainedRecords(this.#state)) this.#write(record, horizon);
    if (config.block > 0)
      this.#journal.append(recordKinds.epochRepeated, horizon, 0, [configBlock]);
    this.markVersionGate();
    this.#port.afterTrim(sequence);
    this.#journal.whenDurable(() => this.#journal.trim(sequence));
  }
}

function isStable(record: Tagged): record is Extract<CommonRecord, { kind: 'stable' }> {
  return record.kind === 'stable';
}
