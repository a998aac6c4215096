/**
 * The synchronous part of admission: scans a client's list into rows, one for each envelope, and adds
 * the valid rows to the open batch. Consecutive valid rows, a *run*, are added by one copy.
 */
import type { RejectionCode } from '../../api/formats/json-types.ts';
import type { Columns } from '../../ledger/bulk/bulk.ts';
import { computeEnvelopeId, isConfigEnvelope } from '../../ledger/envelope.ts';
import { type ValidationCode, validationCodes } from '../../ledger/envelope-rule.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import type { AdmissionDependencies } from './dependencies.ts';
import type { SubmissionResult } from './submission-result.ts';

export const rejectionCodes: Record<Exclude<ValidationCode, 0>, RejectionCode> = {
  [validationCodes.badEnvelope]: 'bad-envelope',
  [validationCodes.badPayload]: 'bad-envelope',
  [validationCodes.wrongChannel]: 'no-such-channel',
  [validationCodes.tooLarge]: 'too-large',
  [validationCodes.wrongType]: 'wrong-type',
  [validationCodes.notAWriter]: 'not-a-writer',
};

/**
 * Configs of one list that are validated; the others are rejected with `pool-full`. A validation
 * takes milliseconds, and any client can send a config.
 */
const configsPerListMax = 4;

/** An envelope with such a code may be in the chain: it is a config, or an earlier config allowed it. */
const mayBeInChain = (code: number | undefined): boolean =>
  code === validationCodes.wrongType ||
  code === validationCodes.tooLarge ||
  code === validationCodes.notAWriter;

/**
 * Fills `rows` and returns their number, negative if the list cannot be split. The scanner leaves
 * out IDs of invalid envelopes. They are added here for those that may be in the chain.
 */
export function scanList(dependencies: AdmissionDependencies, list: Uint8Array): number {
  const { scanner, rows, sha256, trace } = dependencies;
  const count = scanner.scanList(list, rows);
  if (count < 0) trace?.('list rejected', { reason: 'malformed', bytes: list.length });
  for (let row = 0; row < count; row++) {
    if (!mayBeInChain(rows.code[row])) continue;
    rows.envelopeId.set(computeEnvelopeId(sha256, envelopeAt(list, rows, row)), 32 * row);
  }
  return count;
}

/**
 * Verifies the signatures of the list that was scanned last, if the channel lists its writers. Returns 1 for each envelope
 * whose signature is valid, as a promise if another thread verifies them. Undefined if none has to be verified, and
 * `pool-full` if the queue of the verifiers is full.
 */
export function checkSignatures(
  { signatureVerifiers, rows }: AdmissionDependencies,
  list: Uint8Array,
  count: number,
): Uint8Array | Promise<Uint8Array> | 'pool-full' | undefined {
  if (signatureVerifiers === undefined) return undefined;
  // Lists of strangers have no valid row, and so take no room in the queue of the verifiers.
  if (!rows.code.subarray(0, count).includes(validationCodes.valid)) return undefined;
  return signatureVerifiers.verify('clients', list) ?? 'pool-full';
}

/**
 * Admits valid rows and rejects invalid ones. The rest stays unresolved: only the ledger can tell
 * if the chain has their ID already. The filter of the ledger also suspects about one in 25,000 new
 * rows. The valid rows that follow such a row in its client's list stay unresolved with it, because they
 * would otherwise overtake it. `parts`: the lists of the clients, which `list` joins.
 */
export function admitRows(
  dependencies: AdmissionDependencies,
  list: Uint8Array,
  count: number,
  parts: readonly { readonly count: number }[],
  verdicts: Uint8Array | undefined,
  result: SubmissionResult,
): void {
  const { rows, chain } = dependencies;
  const mayBeInLedger = new Uint8Array(count);
  const isRecent = new Uint8Array(count);
  chain.mayHave(rows.envelopeId, count, mayBeInLedger);
  chain.recentEnvelopeIds.has(rows.envelopeId, 0, count, isRecent);
  // The rows from `runStart` on are valid and new. They are added together, before the next row that is not.
  let runStart = 0;
  let configCount = 0;
  let heldUntil = 0;
  for (let row = 0; row < count; row++) {
    const code = rows.code[row] as ValidationCode;
    const defect = findDefect(code, verdicts === undefined || verdicts[row] === 1);
    const hasId = code === validationCodes.valid || mayBeInChain(code);
    const mayBeDuplicate = hasId && (mayBeInLedger[row] === 1 || isRecent[row] === 1);
    const isValidAndNew = code === validationCodes.valid && defect === undefined && !mayBeDuplicate;
    if (isValidAndNew && row >= heldUntil) continue;
    if (mayBeDuplicate && isRecent[row] === 0 && row >= heldUntil)
      heldUntil = endOfPart(parts, row);

    admitRun(dependencies, list, runStart, row, result);
    runStart = row + 1;
    // An envelope that is in the chain gets its place, even if the config in force would reject it.
    if (mayBeDuplicate || isValidAndNew) result.markUnresolved(row, defect);
    else if (defect !== undefined) result.reject(row, defect);
    else if (admitConfig(dependencies, list, row, result, configCount < configsPerListMax))
      configCount++;
  }
  admitRun(dependencies, list, runStart, count, result);
}

/** The row after the last one of the part that has this row. */
function endOfPart(parts: readonly { readonly count: number }[], row: number): number {
  let end = 0;
  for (const { count } of parts) if (end <= row) end += count;
  return end;
}

/** Undefined if the envelope is valid, or may be a config: the scanner reports those as `wrongType`. */
function findDefect(code: ValidationCode, isSigned: boolean): RejectionCode | undefined {
  if (code === validationCodes.wrongType) return undefined;
  if (code !== validationCodes.valid) return rejectionCodes[code];
  return isSigned ? undefined : 'bad-signature';
}

/** Admits a config envelope, alone in its batch. False if it is not a config. */
export function admitConfig(
  dependencies: AdmissionDependencies,
  list: Uint8Array,
  row: number,
  result: SubmissionResult,
  canValidate: boolean,
): boolean {
  const { rows, pool, validateConfig } = dependencies;
  const envelope = envelopeAt(list, rows, row);
  const isConfig = isConfigEnvelope(envelope);
  const rejection = isConfig && canValidate ? validateConfig(envelope) : undefined;
  if (!isConfig) result.reject(row, 'wrong-type');
  else if (!canValidate) result.reject(row, 'pool-full');
  else if (rejection !== undefined) result.reject(row, rejection.code, undefined, rejection.why);
  else if (result.isTrial) return true;
  else if (pool.openBatch.count > 0 && !openNextBatch(dependencies))
    result.reject(row, 'pool-full');
  else {
    admitRun(dependencies, list, row, row + 1, result);
    // The pool may have had no room for it.
    const isAdmitted = pool.openBatch.count > 0;
    pool.openBatch.hasConfig = isAdmitted;
    pool.openBatch.isFull = isAdmitted;
  }
  return isConfig;
}

/** Declares the open batch full, so that it is sealed. False if that must wait, because too many are undecided. */
function openNextBatch({ pool, sealIfDue }: AdmissionDependencies): boolean {
  const fullBatch = pool.openBatch;
  fullBatch.isFull = fullBatch.count > 0;
  sealIfDue();
  return pool.openBatch !== fullBatch;
}

/**
 * Adds rows [from, to), which are valid and not in the chain, to the open batch and its
 * successors. `searchedHeight`: the height of the ledger when the search for them began.
 */
export function admitRun(
  dependencies: AdmissionDependencies,
  list: Uint8Array,
  from: number,
  to: number,
  result: SubmissionResult,
  searchedHeight = dependencies.chain.storedHeight(),
): void {
  const { rows, pool } = dependencies;
  if (result.isTrial) {
    for (let row = from; row < to; row++) joinPending(dependencies, list, row, result);
    return;
  }
  let at = from;
  while (at < to) {
    const count = pool.countFitting(rows, at, to);
    if (count === 0) {
      if (openNextBatch(dependencies)) continue;
      for (; at < to; at++) result.reject(at, 'pool-full');
      return;
    }
    const bytes = rows.offset[at + count - 1]! - rows.offset[at]! + rows.length[at + count - 1]!;
    const pending = pool.openBatch;
    if (pool.hasRoom(bytes, count) && pool.add(list, rows, at, count)) {
      pending.isCertificateAwaited ||= result.isCertificateAwaited;
      pending.searchedHeight = Math.min(pending.searchedHeight, searchedHeight);
      result.addRun(at, at + count, pending);
      at += count;
    } else if (count > 1) {
      // The run has a duplicate, or there is no room for all of it: halve it to find the row.
      const middle = at + Math.ceil(count / 2);
      admitRun(dependencies, list, at, middle, result, searchedHeight);
      admitRun(dependencies, list, middle, at + count, result, searchedHeight);
      at += count;
    } else {
      // The pool did not accept the row: it is under way already, or there is no room.
      if (!joinPending(dependencies, list, at, result)) result.reject(at, 'pool-full');
      at++;
    }
  }
}

/** Gives a row the batch that has its envelope, or rejects it if that has other bytes. False if the pool lacks its ID. */
function joinPending(
  dependencies: AdmissionDependencies,
  list: Uint8Array,
  row: number,
  result: SubmissionResult,
): boolean {
  const { rows, pool } = dependencies;
  const entry = pool.pendingEnvelopeIds.find(result.envelopeId(row));
  const pending = entry && pool.getById(entry.high);
  if (entry === undefined || pending === undefined) return false;
  const envelope = envelopeAt(list, rows, row);
  if (equalBytes(envelope, pool.envelope(pending, entry.low))) {
    pending.isCertificateAwaited ||= result.isCertificateAwaited;
    result.markPending(row, pending);
  } else result.reject(row, 'identity-conflict');
  return true;
}

function envelopeAt(list: Uint8Array, rows: Columns, row: number): Uint8Array {
  const offset = rows.offset[row]!;
  return list.subarray(offset, offset + rows.length[row]!);
}
