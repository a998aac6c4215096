/**
 * Submits the whole lines of a log file, for `verbatim submit --position`. The ID of a line follows from the key, the
 * number of rotations and its number, so a line that is sent again after a crash or a timeout is not ordered twice.
 */
import { accessSync, constants, existsSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { formatPosition } from '../../api/formats/positions.ts';
import { exitCodes, Failure } from '../../base/failure.ts';
import { retryPauseMs } from '../../client/ask/reader.ts';
import type { Client } from '../../client/client.ts';
import { isRejectionStatus } from '../../client/transport/request.ts';
import { acquireLock } from '../machine/processes.ts';
import { findProblem } from './connection.ts';
import { describeInput, type Input, type SignData } from './envelopes.ts';
import { FollowedFile, type Line, pollMs } from './followed-file.ts';
import {
  type FollowedPosition,
  firstPosition,
  readPosition,
  writePosition,
} from './followed-position.ts';
import { dataOfLine, isBlank } from './lines.ts';
import { type Result, submitInputs } from './submit-inputs.ts';

export type FollowSettings = {
  readonly file: string;
  readonly position: string;
  readonly idempotencyKey: string;
  /** False if the command ends with the last whole line. */
  readonly follow: boolean;
  readonly allowEmpty: boolean;
  /** In seconds, for each request. */
  readonly timeout: number;
};

type OnResult = (input: Input, result: Result) => Promise<void>;

/** While the log does not grow, the command asks this often whether the chain still has its lines. */
const chainCheckMs = 60_000;

/** A pruned block will never be compared. Any other error leaves the question open. */
const trueIfPruned = (error: unknown) => findProblem(error)?.code === 'pruned' || undefined;

function onLoss(message: string): void {
  console.error(message);
  process.exitCode ??= exitCodes.failed;
}

/** Holds the lock until the process ends. Two commands would overwrite each other's position with an earlier one. */
async function lockPosition(path: string): Promise<void> {
  if (await acquireLock(`position ${join(realpathSync(dirname(path)), basename(path))}`)) return;
  throw new Failure('failed', `Another \`verbatim submit\` is running with the position ${path}.`);
}

export async function submitFollowed(
  client: Client,
  signData: SignData,
  settings: FollowSettings,
  onResult: OnResult,
): Promise<void> {
  const { file: path, idempotencyKey: key, follow } = settings;
  const store = (position: FollowedPosition) => writePosition(settings.position, key, position);
  await lockPosition(settings.position);
  let position = readPosition(settings.position, key);
  if (position === undefined) {
    if (!follow) accessSync(path, constants.R_OK);
    position = firstPosition(path);
    await store(position);
  }
  if (!existsSync(path)) console.error(`${path} does not exist${follow ? ' yet' : ''}.`);
  const file = new FollowedFile(path, position, { store, onLoss });
  let { block } = position;
  let checkedAtMs = Number.NEGATIVE_INFINITY;
  /** True if the chain has the lines that were certified so far, or their loss is reported. */
  const checkChain = async (): Promise<boolean> => {
    checkedAtMs = performance.now();
    const isKept = block === undefined || (await client.isInChain(block).catch(trueIfPruned));
    if (isKept === false) {
      onLoss(
        `A restore has abandoned block ${block}, which had lines of ${path}. They are not submitted again. \`verbatim get tx --idempotency-key\` shows which lines the chain has.`,
      );
      block = undefined;
    }
    return isKept !== undefined;
  };
  const submit = async (lines: readonly Line[]) => {
    let newest: Result['block'];
    await submitUntilFinal(
      client,
      inputsOf(lines, settings),
      signData,
      settings,
      (input, result) => {
        newest = result.block ?? newest;
        return onResult(input, result);
      },
    );
    // The new block is read first, so that a restore cannot fall between it and the check of the old one.
    const header = newest && (await client.header(Number(newest.number)).catch(() => undefined));
    if (header && (await checkChain())) block = formatPosition(Number(header.number), header.hash);
    return block;
  };
  try {
    for (;;) {
      if (await file.advance(submit)) continue;
      if (performance.now() - checkedAtMs > chainCheckMs) await checkChain();
      if (!follow) break;
      await sleep(pollMs);
    }
    if (file.isUnfinished) console.error(`The last line of ${path} is left until it is whole.`);
  } finally {
    await file.close();
  }
}

/** A line that is refused is reported and passed over, because nobody can correct it in a log. */
function inputsOf(lines: readonly Line[], { file: name, allowEmpty }: FollowSettings): Input[] {
  return lines.flatMap(({ bytes, number: line, fileIndex }) => {
    try {
      const data = dataOfLine(withoutHole(bytes), line, name);
      return isBlank(data) && !allowEmpty ? [] : { data, name, fileIndex, line };
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      console.error(`Not submitted: ${error.message}`);
      process.exitCode = exitCodes.rejected;
      return [];
    }
  });
}

/** After a power failure, a log can have zeros before the next line. No encoding has four of them in a row. */
function withoutHole(line: Buffer): Buffer {
  const found = line.findIndex((byte) => byte !== 0);
  const start = found < 0 ? line.length : found;
  return start < 4 ? line : line.subarray(start);
}

/** Resolves when no input needs to be sent again. With `follow`, it waits for orderers that do not respond. */
async function submitUntilFinal(
  client: Client,
  inputs: readonly Input[],
  signData: SignData,
  settings: FollowSettings,
  onResult: OnResult,
): Promise<void> {
  const open = new Set(inputs);
  const options = { ...settings, wait: 'certified', lines: true } as const;
  for (let round = 1; open.size > 0; round++) {
    try {
      for await (const [input, result] of submitInputs(client, [...open], signData, options)) {
        requireFinal(input, result, settings);
        open.delete(input);
        await onResult(input, result);
      }
    } catch (error) {
      const mayPass = error instanceof Failure && ['timeout', 'unreachable'].includes(error.kind);
      if (!mayPass || !settings.follow) throw error;
      console.error(`${error.message}\nThe lines are sent again.`);
      await sleep(retryPauseMs(round));
    }
  }
}

/** Throws a Failure unless the line is in the chain, or is too large ever to be. */
function requireFinal(input: Input, { status, block, problem }: Result, settings: FollowSettings) {
  const where = describeInput(input);
  if (problem?.code === 'idempotency-conflict')
    throw new Failure(
      'rejected',
      `The chain has other data for ${where} under this key, so ${settings.position} was lost or belongs to another file. Restore it, or submit the whole file with a new --idempotency-key and a new --position.`,
    );
  // An unknown outcome with a block concerns a line of an earlier run, which is in that block and cannot be compared.
  const isOrdered =
    problem === undefined ? status === 200 : problem.outcome === 'unknown' && block !== undefined;
  if (
    isOrdered ||
    (isRejectionStatus(status) && ['too-large', 'pruned'].includes(problem?.code ?? ''))
  )
    return;
  const cause = problem ? `${problem.detail} (${problem.code})` : 'It is not certified in time.';
  const kind = problem && isRejectionStatus(status) ? 'rejected' : 'timeout';
  throw new Failure(kind, `The submission stopped at ${where}. ${cause}`);
}
