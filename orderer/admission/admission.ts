/**
 * Validates the envelopes of a client's list and adds the valid ones to the open batch. The checks,
 * in this order: one pass over the bytes (shape, channel, size, type, writer), the signature,
 * duplicates under way or in the chain, room in the pool. Rejected envelopes are not stored
 * anywhere. A config envelope is validated against the config in force and gets a batch of its own.
 *
 * One instance serves all epochs of a channel, so that a waiting client gets its response even if
 * the config changes meanwhile. Next step: `own-batches.ts` seals the open batch.
 */
import {
  areAllValid,
  type Columns,
  type Scanner,
  type ValidationCode,
  validationCodes,
} from '../../ledger/bulk/bulk.ts';
import type { ConfigRejection } from '../../ledger/config/update.ts';
import type { Crypto } from '../../ledger/crypto/crypto.ts';
import { computeEnvelopeId, countItems, isConfigEnvelope } from '../../ledger/envelope.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import type { Place } from '../../ledger/types.ts';
import type { Trace } from '../consensus/trace.ts';
import type { SignatureVerifier } from '../verification/signature-verifier-pool.ts';
import { type ChainLookup, findConflicts, findPlace } from './chain-lookup.ts';
import type { EnvelopePool } from './envelope-pool.ts';
import { Resubmitter } from './resubmission.ts';
import { SubmissionQueue } from './submission-queue.ts';
import { type ChainView, SubmissionResult } from './submission-result.ts';
import type { RejectionCode, WaitOptions } from './types.ts';

const rejectionCodes: Record<Exclude<ValidationCode, 0>, RejectionCode> = {
  [validationCodes.badEnvelope]: 'bad-envelope',
  [validationCodes.badPayload]: 'bad-envelope',
  [validationCodes.wrongChannel]: 'no-such-channel',
  [validationCodes.tooLarge]: 'too-large',
  [validationCodes.wrongType]: 'wrong-type',
  [validationCodes.notAWriter]: 'not-a-writer',
};

/** Submissions that may wait for their result at a time. */
const waitersMax = 10_000;
/**
 * Configs of one list that are validated; the others are rejected with `pool-full`. A validation
 * takes milliseconds, and any client can send a config.
 */
const configsPerListMax = 4;
/** Ledger lookups of one list that run at a time. Sequential ones would each wait for the disk. */
const concurrentLookupsMax = 16;

export type AdmissionDependencies = {
  readonly sha256: Crypto['sha256'];
  readonly scanner: Scanner;
  /** Scan results of the current list. Other lists overwrite them during every `await`. */
  readonly rows: Columns;
  readonly pool: EnvelopePool;
  readonly chain: ChainLookup;
  /** Undefined if writers are `anyone`: signatures are not checked then. */
  readonly signatureVerifiers: SignatureVerifier | undefined;
  /** Seals the open batch. False if too many own batches are undecided. */
  readonly sealOpenBatch: () => boolean;
  /** Why all envelopes are rejected now, if they are. */
  readonly closedReason: () => RejectionCode | undefined;
  /** Called after envelopes were added to the open batch, which may be due. */
  readonly onAdmitted: () => void;
  /** Undefined if the config in force permits this config envelope now. */
  readonly validateConfig: (envelope: Uint8Array) => ConfigRejection | undefined;
  readonly trace?: Trace | undefined;
};

export class Admission {
  #dependencies: AdmissionDependencies;
  /** The way of all lists that clients submit. */
  readonly queue = new SubmissionQueue(this);
  #waiters = 0;
  readonly #incoming = { envelopes: 0, bytes: 0 };
  /** Set between two epochs. */
  #pause: { readonly over: Promise<void>; readonly end: () => void } | undefined;
  readonly #resubmitter = new Resubmitter((list) =>
    this.submit(list, { wait: 'admitted', timeoutMs: 0 }),
  );
  /** Reads the chain of the current epoch. */
  readonly #chainView: ChainView;

  constructor(dependencies: AdmissionDependencies) {
    this.#dependencies = dependencies;
    const getChain = (): ChainLookup => this.#dependencies.chain;
    this.#chainView = {
      height: () => getChain().height(),
      get recentEnvelopeIds() {
        return getChain().recentEnvelopeIds;
      },
    };
  }

  /** Ends the epoch: submissions wait until `resume`. */
  pause(): void {
    let end = (): void => {};
    const over = new Promise<void>((resolve) => {
      end = resolve;
    });
    this.#pause ??= { over, end };
  }

  /** Begins the next epoch, and resubmits what the last one left uncertified. */
  resume(dependencies: AdmissionDependencies): void {
    const { pool } = this.#dependencies;
    this.#dependencies = dependencies;
    this.#pause?.end();
    this.#pause = undefined;
    this.#resubmitter.takeOver(pool);
  }

  /** True while there is work that depends on ticks. */
  get isBusy(): boolean {
    return this.#resubmitter.isBusy;
  }

  tick(): void {
    void this.#resubmitter.resubmit();
  }

  /** Envelopes that wait for the next epoch or for the verification of their signatures. */
  get incoming(): { readonly envelopes: number; readonly bytes: number } {
    return this.#incoming;
  }

  async #trackIncoming<T>(promise: Promise<T>, envelopes: number, bytes: number): Promise<T> {
    this.#incoming.envelopes += envelopes;
    this.#incoming.bytes += bytes;
    const value = await promise;
    this.#incoming.envelopes -= envelopes;
    this.#incoming.bytes -= bytes;
    return value;
  }

  get waiters(): number {
    return this.#waiters;
  }

  /**
   * Submits a client's list. The bytes must not change until the promise is settled. Undefined if
   * they cannot be split into envelopes.
   */
  async submit(list: Uint8Array, options: WaitOptions): Promise<SubmissionResult | undefined> {
    const result = await this.admit(list, options.wait === 'admitted' ? 0 : 1);
    return result && this.settle(list, result, options);
  }

  /**
   * The first half of `submit`: validates the envelopes, and admits the valid ones that are not in
   * the chain. The lists of several clients can be joined for it: pass each one's part of the result
   * to `settle`. `waiters`: how many of them will wait for a later stage.
   */
  async admit(list: Uint8Array, waiters: number): Promise<SubmissionResult | undefined> {
    let verdicts: Uint8Array | undefined;
    let dependencies: AdmissionDependencies | undefined;
    // Repeated if the epoch changes during the verification: the verdicts belong to the old config.
    while (dependencies !== this.#dependencies || this.#pause !== undefined) {
      if (this.#pause !== undefined)
        await this.#trackIncoming(this.#pause.over, countItems(list), list.length);
      dependencies = this.#dependencies;
      const { rows, signatureVerifiers } = dependencies;
      if (signatureVerifiers === undefined) continue;
      const count = this.#scan(list);
      if (count < 0) return undefined;
      // Skip the verification if every envelope is rejected anyway.
      const needsVerification =
        this.#dependencies.closedReason() === undefined &&
        rows.code.subarray(0, count).some((code) => code === validationCodes.valid);
      if (!needsVerification) {
        // No `await` until the rejection: the pool could have room again, and would admit envelopes
        // with unverified signatures.
        verdicts = new Uint8Array(count);
        continue;
      }
      const pendingVerdicts = signatureVerifiers.verify('clients', list);
      if (pendingVerdicts === undefined) return this.#rejectAll(rows, count, 'pool-full');
      verdicts = await this.#trackIncoming(pendingVerdicts, count, list.length);
    }
    const { rows } = this.#dependencies;
    const count = this.#scan(list);
    if (count < 0) return undefined;
    const hasTooManyWaiters = waiters > 0 && this.#waiters + waiters > waitersMax;
    const rejection =
      this.#dependencies.closedReason() ?? (hasTooManyWaiters ? 'too-many-waiters' : undefined);
    if (rejection !== undefined) return this.#rejectAll(rows, count, rejection);
    const result = SubmissionResult.create(rows.envelopeId.slice(0, 32 * count), this.#chainView);
    this.#admitRows(list, count, verdicts, result);
    this.#dependencies.onAdmitted();
    return result;
  }

  /**
   * The second half of `submit`: looks up possible duplicates in the chain, and waits for the
   * requested stage. `list` has the envelopes of this result.
   */
  async settle(
    list: Uint8Array,
    result: SubmissionResult,
    options: WaitOptions,
  ): Promise<SubmissionResult> {
    const unresolved = result.takeUnresolved();
    if (unresolved.length > 0)
      await this.#admitPossibleDuplicates(list, unresolved, result, options.timeoutMs);
    const earlyRejections = this.#explainRejections(result);
    if (options.wait === 'admitted') return result;
    await this.#wait(result, options);
    for (const [row, code] of result.lateRejections()) result.reject(row, code);
    // An envelope ID that the chain had before may belong to an envelope with other content.
    const possibleDuplicates = result.possibleDuplicates();
    if (possibleDuplicates.length > 0) {
      const { chain } = this.#dependencies;
      const duplicates = possibleDuplicates.flatMap((row) => {
        const place = findPlace(chain.recentEnvelopeIds, result.envelopeId(row));
        return place === undefined ? [] : [[row, place] as const];
      });
      const conflicts = await findConflicts(chain, list, duplicates, options.timeoutMs);
      for (const { row, place, code } of conflicts) result.reject(row, code, place);
    }
    if (result.rejectedCount > earlyRejections) this.#explainRejections(result);
    return result;
  }

  /** Returns the number of rejected envelopes. The log has one line for each code. */
  #explainRejections(result: SubmissionResult): number {
    const { trace } = this.#dependencies;
    if (trace !== undefined)
      for (const [reason, envelopes] of result.rejectionCounts())
        trace('envelopes rejected', { reason, envelopes, submitted: result.count });
    return result.rejectedCount;
  }

  #rejectAll(rows: Columns, count: number, code: RejectionCode): SubmissionResult {
    const result = SubmissionResult.create(rows.envelopeId.slice(0, 32 * count), this.#chainView);
    for (let row = 0; row < count; row++) result.reject(row, code);
    return result;
  }

  /**
   * Fills `rows` and returns their number, negative if the list cannot be split. The scanner leaves
   * out IDs of envelopes that are not transactions; they may be configs, so they are added here.
   */
  #scan(list: Uint8Array): number {
    const { scanner, rows, sha256, trace } = this.#dependencies;
    const count = scanner.scanList(list, rows);
    if (count < 0) trace?.('list rejected', { reason: 'malformed', bytes: list.length });
    if (areAllValid(rows, count)) return count;
    for (let row = 0; row < count; row++) {
      if (rows.code[row] !== validationCodes.wrongType) continue;
      rows.envelopeId.set(computeEnvelopeId(sha256, envelopeAt(list, rows, row)), 32 * row);
    }
    return count;
  }

  /**
   * Admits valid rows and rejects invalid ones. The rest stays unresolved: only the ledger can tell
   * if the chain has their ID already.
   */
  #admitRows(
    list: Uint8Array,
    count: number,
    verdicts: Uint8Array | undefined,
    result: SubmissionResult,
  ): void {
    const { rows, chain } = this.#dependencies;
    const mayBeInLedger = new Uint8Array(count);
    const inWindow = new Uint8Array(count);
    const suspectCount =
      chain.mayHave(rows.envelopeId, count, mayBeInLedger) +
      chain.recentEnvelopeIds.has(rows.envelopeId, 0, count, inWindow);
    if (suspectCount === 0 && verdicts === undefined && areAllValid(rows, count)) {
      this.#admitRun(list, 0, count, result);
      return;
    }
    let [from, configCount] = [0, 0];
    for (let row = 0; row < count; row++) {
      const code = rows.code[row] as ValidationCode;
      const isSuspect = suspectCount > 0 && (mayBeInLedger[row] === 1 || inWindow[row] === 1);
      const isConfigCandidate = code === validationCodes.wrongType;
      const hasBadSignature = verdicts !== undefined && verdicts[row] !== 1 && !isConfigCandidate;
      if (code === validationCodes.valid && !isSuspect && !hasBadSignature) continue;
      this.#admitRun(list, from, row, result);
      from = row + 1;
      if (isConfigCandidate && !isSuspect) {
        if (this.#admitConfig(list, row, result, configCount < configsPerListMax)) configCount++;
      } else if (code !== validationCodes.valid && !isConfigCandidate)
        result.reject(row, rejectionCodes[code]);
      else if (hasBadSignature) result.reject(row, 'bad-signature');
      else result.markUnresolved(row);
    }
    this.#admitRun(list, from, count, result);
  }

  /** Admits a config envelope, alone in its batch. False if it is not a config. */
  #admitConfig(
    list: Uint8Array,
    row: number,
    result: SubmissionResult,
    canValidate: boolean,
  ): boolean {
    const { rows, pool, sealOpenBatch, validateConfig } = this.#dependencies;
    const envelope = envelopeAt(list, rows, row);
    const isConfig = isConfigEnvelope(envelope);
    const rejection = isConfig && canValidate ? validateConfig(envelope) : undefined;
    if (!isConfig) result.reject(row, 'wrong-type');
    else if (!canValidate) result.reject(row, 'pool-full');
    else if (rejection !== undefined) result.rejectConfig(row, rejection);
    else if (pool.openBatch.count > 0 && !sealOpenBatch()) result.reject(row, 'pool-full');
    else {
      this.#admitRun(list, row, row + 1, result);
      pool.openBatch.hasConfig = pool.openBatch.count > 0;
    }
    return isConfig;
  }

  /**
   * Adds rows [from, to), which are valid and not in the chain, to the open batch and its
   * successors.
   */
  #admitRun(list: Uint8Array, from: number, to: number, result: SubmissionResult): void {
    const { rows, pool, sealOpenBatch } = this.#dependencies;
    let at = from;
    while (at < to) {
      const count = pool.countFitting(rows, at, to);
      if (count === 0) {
        if (sealOpenBatch()) continue;
        for (; at < to; at++) result.reject(at, 'pool-full');
        return;
      }
      const bytes =
        (rows.offset[at + count - 1] as number) -
        (rows.offset[at] as number) +
        (rows.length[at + count - 1] as number);
      const pending = pool.openBatch;
      if (pool.hasRoom(bytes, count) && pool.add(list, rows, at, count)) {
        result.addRun(at, at + count, pending);
        at += count;
      } else if (count > 1) {
        // The run has a duplicate, or there is no room for all of it: halve it to find the row.
        const middle = at + Math.ceil(count / 2);
        this.#admitRun(list, at, middle, result);
        this.#admitRun(list, middle, at + count, result);
        at += count;
      } else {
        this.#joinOrReject(list, at++, result);
      }
    }
  }

  /** Handles a row that the pool did not accept: it is under way already, or there is no room. */
  #joinOrReject(list: Uint8Array, row: number, result: SubmissionResult): void {
    const { rows, pool } = this.#dependencies;
    const entry = pool.pendingEnvelopeIds.find(result.envelopeId(row));
    const pending = entry && pool.getById(entry.high);
    if (entry === undefined || pending === undefined) {
      result.reject(row, 'pool-full');
      return;
    }
    const envelope = envelopeAt(list, rows, row);
    if (equalBytes(envelope, pool.envelope(pending, entry.low))) result.markPending(row, pending);
    else result.reject(row, 'identity-conflict');
  }

  /** Looks up the unresolved rows in the ledger, and admits those that are not in the chain. */
  async #admitPossibleDuplicates(
    list: Uint8Array,
    possibleDuplicates: readonly number[],
    result: SubmissionResult,
    timeoutMs: number,
  ): Promise<void> {
    const dependencies = this.#dependencies;
    const { chain, rows } = dependencies;
    const newRows: number[] = [];
    const places: [number, Place][] = [];
    for (let from = 0; from < possibleDuplicates.length; from += concurrentLookupsMax) {
      const group = possibleDuplicates.slice(from, from + concurrentLookupsMax);
      const found = await Promise.all(
        group.map((row) => {
          const envelopeId = result.envelopeId(row);
          return findPlace(chain.recentEnvelopeIds, envelopeId) ?? chain.transaction(envelopeId);
        }),
      );
      for (const [i, row] of group.entries()) {
        const place = found[i];
        if (place === undefined) newRows.push(row);
        else places.push([row, place]);
      }
    }
    for (const [row, place] of places) result.markOrdered(row, place);
    for (const { row, place, code } of await findConflicts(chain, list, places, timeoutMs)) {
      result.reject(row, code, place);
    }
    if (newRows.length === 0) return;
    // Other lists have overwritten `rows` meanwhile.
    this.#scan(list);
    const isOutdated = dependencies !== this.#dependencies || this.#pause !== undefined;
    for (const row of newRows) {
      // Its verdicts belong to another config: the client has to submit it again.
      if (isOutdated) result.reject(row, 'pool-full');
      else if (rows.code[row] === validationCodes.valid) this.#admitRun(list, row, row + 1, result);
      else this.#admitConfig(list, row, result, true);
    }
    this.#dependencies.onAdmitted();
  }

  /** Resolves when the admitted envelopes have reached the stage, or after the timeout. */
  async #wait(result: SubmissionResult, { wait, timeoutMs, signal }: WaitOptions): Promise<void> {
    const pendingBatches = result.pendingBatches();
    if (pendingBatches.length === 0) return;
    if (signal?.aborted) {
      result.isComplete = false;
      return;
    }
    this.#waiters++;
    await new Promise<void>((resolve) => {
      let remaining = pendingBatches.length;
      const finish = (): void => {
        clearTimeout(timer);
        signal?.removeEventListener('abort', finish);
        result.isComplete = remaining === 0;
        resolve();
      };
      const timer = setTimeout(finish, timeoutMs);
      signal?.addEventListener('abort', finish);
      for (const pending of pendingBatches) {
        pending.whenReached(wait, () => {
          remaining--;
          if (remaining === 0) finish();
        });
      }
    });
    this.#waiters--;
  }
}

function envelopeAt(list: Uint8Array, rows: Columns, row: number): Uint8Array {
  const offset = rows.offset[row] as number;
  return list.subarray(offset, offset + (rows.length[row] as number));
}
