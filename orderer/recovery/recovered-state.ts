/**
 * Restores the consensus core from the replayed journal at the start of an epoch, and keeps the
 * journal short: `JournalCompactor` trims it after each stable checkpoint (protocol.md §9).
 */
import { strict as assert } from 'node:assert';
import type { BulkOperations } from '../../ledger/bulk/bulk.ts';
import type { ChannelState } from '../blocks/channel-state.ts';
import type { NodeOptions } from '../channel/dependencies.ts';
import type { CoreConfig } from '../consensus/pbft/config.ts';
import type { CoreRecord } from '../consensus/pbft/effect.ts';
import { initialState } from '../consensus/pbft/initial-state.ts';
import type { CheckpointCertificate } from '../consensus/pbft/message.ts';
import { restore, retainedRecords } from '../consensus/pbft/restore.ts';
import type { Replica } from '../consensus/pbft/state.ts';
import {
  type CodecContext,
  proposalDigest,
  viewChangeDigest,
} from '../consensus/pbft/wire/codec.ts';
import { encodeRecord, recordKinds } from '../consensus/pbft/wire/records.ts';
import type { Trace } from '../consensus/trace.ts';
import { toHex } from '../encoding/bytes.ts';
import type { Epoch } from '../epoch/epoch.ts';
import type { Journal } from '../journal/journal.ts';
import type { ReplayedState } from './journal-replay.ts';

/**
 * The replayed state. `amnesiaCause`: why votes may have been lost; undefined if they are complete.
 * `isCheckingChains`: see `restore`.
 */
export type RecoveredState = ReplayedState & {
  readonly amnesiaCause: string | undefined;
  readonly isCheckingChains?: boolean;
};

/**
 * The checkpoint at the beginning of an epoch. All replicas compute it, so it needs no signatures.
 */
export function createInitialCheckpoint(
  initialState: ChannelState,
  bulk: BulkOperations,
): CheckpointCertificate {
  const { height, tip } = initialState.chain;
  const state = toHex(bulk.sha256(initialState.encode()));
  return { sequence: initialState.sequence, height, tip, state, signatures: [] };
}

/**
 * Restores the core's state. If votes may have been lost, the replica is recovering and does not
 * vote.
 */
export function restoreReplica(
  context: CodecContext,
  { config: { settings, faultModel } }: Epoch,
  options: NodeOptions,
  { amnesiaCause, core, isCheckingChains = false }: RecoveredState,
  initialCheckpoint: CheckpointCertificate,
  trace: Trace | undefined,
): Replica {
  const config: CoreConfig = {
    ...settings,
    ...options,
    ...faultModel,
    blockBytesMax: settings.blockBytesPreferred,
    digests: {
      proposal: (proposal) => proposalDigest(context, proposal),
      viewChange: (message) => viewChangeDigest(context, message),
    },
    trace,
  };
  if (amnesiaCause === undefined && options.self >= 0)
    return restore(config, core, { certificate: initialCheckpoint, isCheckingChains });
  const replica = initialState(config, { certificate: initialCheckpoint });
  replica.recovering = true;
  return replica;
}

export type JournalCompactorPort = {
  /** The encoded channel state at a checkpoint. */
  stateAt(sequence: number): Uint8Array | undefined;
  /** Writes batches again that are still needed, before records up to this sequence are removed. */
  beforeTrim(sequence: number): void;
  afterTrim(sequence: number): void;
};

/**
 * Removes journal records below each stable checkpoint. Records that are still needed are written
 * again first.
 */
export class JournalCompactor {
  readonly #epoch: Epoch;
  readonly #journal: Journal;
  readonly #replica: Replica;
  readonly #port: JournalCompactorPort;
  #checkpointSequence = 0;

  constructor(epoch: Epoch, journal: Journal, replica: Replica, port: JournalCompactorPort) {
    this.#epoch = epoch;
    this.#journal = journal;
    this.#replica = replica;
    this.#port = port;
  }

  append(record: CoreRecord, sequence?: number): void {
    const { kind, sequence: ownSequence, view, bytes } = encodeRecord(record);
    this.#journal.append(kind, sequence ?? ownSequence, view, [bytes]);
  }

  /**
   * Call before a record of the core is journalled. Writes the channel state before a checkpoint.
   */
  beforePersist(record: CoreRecord): void {
    if (record.kind !== 'stable') return;
    const { sequence } = record.certificate;
    const state = this.#port.stateAt(sequence);
    assert(state !== undefined, 'the state of a stable checkpoint is in memory');
    this.#journal.append(recordKinds.state, sequence, 0, [state]);
    this.#checkpointSequence = sequence;
  }

  /** Trims the journal if there is a new stable checkpoint. Call at the end of each turn. */
  trim(): void {
    if (this.#checkpointSequence === 0) return;
    const sequence = this.#checkpointSequence - 1;
    this.#checkpointSequence = 0;
    this.#port.beforeTrim(sequence);
    const { configBlock, config } = this.#epoch;
    const horizon = this.#replica.lowWatermark + config.settings.window;
    for (const record of retainedRecords(this.#replica)) this.append(record, horizon);
    if (config.block > 0)
      this.#journal.append(recordKinds.epochRepeated, horizon, 0, [configBlock]);
    this.#port.afterTrim(sequence);
    this.#journal.whenDurable(() => this.#journal.trim(sequence));
  }
}
