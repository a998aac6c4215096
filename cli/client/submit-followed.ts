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
import { findProblem, requestFailure } from './connection.ts';
import { describeInput, type Input, type SignData } from './envelopes.ts';
import { FollowedFile, pollMs } from './followed-file.ts';
import type { Line } from './followed-lines.ts';
import type { BlockState } from './followed-marks.ts';
import {
  type FollowedPosition,
  firstPosition,
  readPosition,
  writePosition,
} from './followed-position.ts';
import { dataBytesMax, dataOfLine, isBlank } from './lines.ts';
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

/** The command asks this often whether the chain still has its lines, and after each submission. */
const chainCheckMs = 5_000;

/** Undefined if the chain does not say, as without the role `reader`. Throws if orderers do not respond. */
async function askChain<Answer>(question: Promise<Answer>): Promise<Answer | 'pruned' | undefined> {
  try {
    return await question;
  } catch (error) {
    if (findProblem(error)?.code === 'pruned') return 'pruned';
    const failure = requestFailure(error);
    if (mayPass(failure)) throw failure;
    if (findProblem(error)?.code !== 'no-such-block') return undefined;
    throw new Failure('timeout', 'A restore has abandoned the block with the last lines.');
  }
}

async function readBlockState(client: Client, block: string): Promise<BlockState> {
  const isKept = await askChain(client.isInChain(block));
  if (isKept === 'pruned') return isKept;
  return isKept === false ? 'abandoned' : 'kept';
}

const mayPass = (error: unknown): error is Failure =>
  error instanceof Failure && ['timeout', 'unreachable'].includes(error.kind);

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
  const options = { ...settings, wait: 'certified', lines: true } as const;
  let checkedAtMs = Number.NEGATIVE_INFINITY;
  const isAbandoned = async (): Promise<boolean> => {
    const block = file.newestBlock;
    checkedAtMs = performance.now();
    if (block === undefined || (await readBlockState(client, block)) !== 'abandoned') return false;
    checkedAtMs = Number.NEGATIVE_INFINITY;
    return true;
  };
  const submit = (lines: readonly Line[]) => {
    const inputs = inputsOf(lines, settings);
    const unreported = new Set(inputs);
    // An outage may be that of a restore, so each attempt sends all lines, until their block is known.
    return repeatInOutage(settings, async () => {
      let newest = -1;
      for await (const [input, result] of submitInputs(client, inputs, signData, options)) {
        requireFinal(input, result, settings);
        newest = Math.max(newest, Number(result.block?.number ?? -1));
        if (unreported.delete(input)) await onResult(input, result);
      }
      // The new block is read first, so that a restore cannot fall between it and the check of the old one.
      const header = newest < 0 ? undefined : await askChain(client.header(newest));
      if (typeof header !== 'object' || (await isAbandoned())) return undefined;
      return formatPosition(newest, header.hash);
    });
  };
  try {
    for (;;) {
      // An outage shows with the next line, and an idle command says nothing of it.
      const isDue = performance.now() - checkedAtMs > chainCheckMs;
      if (isDue && (await isAbandoned().catch(() => false))) {
        console.error(`A restore has abandoned lines of ${path}. They are sent again.`);
        await repeatInOutage(settings, () => file.rewind((block) => readBlockState(client, block)));
      }
      if ((await file.advance(submit)) || checkedAtMs === Number.NEGATIVE_INFINITY) continue;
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
      const data = dataOfLine(bytes.length > dataBytesMax ? bytes : withoutHole(bytes), line, name);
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

/** With `follow`, it waits for orderers that do not respond. */
async function repeatInOutage<Value>({ follow }: FollowSettings, run: () => Promise<Value>) {
  for (let round = 1; ; round++) {
    try {
      return await run();
    } catch (error) {
      if (!mayPass(error) || !follow) throw error;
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
