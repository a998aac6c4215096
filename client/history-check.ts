/**
 * Checks that today's chain extends a checkpoint that the application has kept. It reads config blocks and a few
 * tiles, and no other transaction.
 *
 * After a restore, a faulty orderer can go on showing the history that was lost, with valid signatures. So the
 * checkpoints of 2b+1 orderers are compared, and b+1 must agree.
 */

import { type Restarted, restartsOf } from '../ledger/verify/restarts.ts';
import { formatPolicy, identifyLog } from '../proofs/chain-policy.ts';
import { type Checkpoint, parseCheckpoint, verifyCheckpoint } from '../proofs/checkpoint.ts';
import { toVerdict } from '../proofs/text-format.ts';
import type { VerifiedConfig } from './light/configs.ts';
import { type LogReader, throwNotLogged } from './log-reader.ts';
import { ResponseError, totalFailure } from './request.ts';

/**
 * `checkpoint` is today's, which can take the place of the earlier one. The sizes are numbers of transactions.
 * `isReplaced` is false if the given checkpoint is invalid, or belongs to a log that was switched off.
 */
export type HistoryVerdict =
  | (Restarted & {
      readonly ok: true;
      readonly checkpoint: string;
      readonly size: number;
      readonly earlierSize: number;
    })
  | { readonly ok: false; readonly isReplaced: boolean; readonly why: string };

const invalid = (why: string): HistoryVerdict => ({ ok: false, isReplaced: false, why });

export async function checkHistory(reader: LogReader, text: string): Promise<HistoryVerdict> {
  const earlier = toVerdict(() => parseCheckpoint(text));
  if (!earlier.ok) return invalid(earlier.why);
  const configs = await reader.readConfigs();
  const fault = checkSigners(reader, configs, text, earlier);
  if (fault !== undefined) return fault;

  const neededCount = reader.witnessCount(configs.at(-1)!);
  const checkpoints = await reader.readCheckpoints(2 * neededCount - 1, earlier.size);
  const longer = checkpoints.filter(({ size }) => size >= earlier.size);
  const results = await Promise.allSettled(longer.map((later) => reader.compare(earlier, later)));
  const compared = results.map((result) =>
    result.status === 'fulfilled' ? result.value : undefined,
  );
  const differences = compared.filter((each) => each?.kind === 'replaced');
  const shorter = checkpoints.filter((each) => !longer.includes(each));
  // One difference is not enough: the checkpoint may be of today's history, and the other one of the lost history.
  const [difference] = differences.sort((x, y) => y.block - x.block);
  if (difference !== undefined && differences.length + shorter.length >= neededCount) {
    const { block } = difference;
    return replaced(
      `the chain differs from the checkpoint in block ${block} or before`,
      configs,
      block,
    );
  }
  const extending = longer.filter((_, row) => compared[row] && compared[row].kind !== 'replaced');
  if (shorter.length >= neededCount) {
    const size = Math.max(...shorter.map((each) => each.size));
    return replaced(
      `the chain has ${size} transactions, and the checkpoint had ${earlier.size}`,
      configs,
    );
  }
  if (extending.length < neededCount) {
    const why = `${extending.length} orderers show that the chain extends the checkpoint, and ${neededCount} must`;
    const errors = results.flatMap((result) => (result.status === 'rejected' ? result.reason : []));
    throw errors[0] ?? totalFailure('the history cannot be checked', [new ResponseError(why)]);
  }
  const { text: checkpoint, size } = await reader.selectLargest(extending);
  return { ok: true, checkpoint, size, earlierSize: earlier.size, ...restartsOf(configs.at(-1)!) };
}

/** Undefined if the checkpoint is one of today's log, and the consenters of one of its configs have signed it. */
function checkSigners(
  { trust: { crypto } }: LogReader,
  configs: readonly VerifiedConfig[],
  text: string,
  { origin }: Checkpoint,
): HistoryVerdict | undefined {
  const log = identifyLog(configs);
  if (log?.origin !== origin) {
    const upTo = configs.map((_, row) => configs.slice(0, row + 1));
    if (upTo.some((each) => identifyLog(each)?.origin === origin))
      return invalid(
        'the log of the checkpoint has ended, because the setting proofs was switched off',
      );
    if (log === undefined) throwNotLogged();
    return replaced('the checkpoint is of another log, which this chain has never had', configs);
  }
  let firstReason: string | undefined;
  for (let count = configs.length; count > 0 && configs[count - 1]!.block >= log.block; count--) {
    const verdict = verifyCheckpoint(
      crypto,
      text,
      formatPolicy(crypto.sha256, configs.slice(0, count))!,
    );
    if (verdict.ok) return undefined;
    firstReason ??= verdict.why;
  }
  return invalid(`the checkpoint is valid under no config of the chain: ${firstReason}`);
}

/** After a restore from a backup, the first block that differs is the restart block. */
function replaced(
  what: string,
  configs: readonly VerifiedConfig[],
  blockMax = Number.POSITIVE_INFINITY,
): HistoryVerdict {
  const restart = configs.findLast(({ isRestart, block }) => isRestart && block <= blockMax);
  const cause =
    restart &&
    `. The ${restart.consortium ? 'members' : 'administrators'} restarted the network at block ${restart.block}, as after a restore`;
  return { ok: false, isReplaced: true, why: `history was replaced: ${what}${cause ?? ''}` };
}
