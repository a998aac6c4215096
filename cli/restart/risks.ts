/** Tells the operator what the restart of a channel gives up, as far as the files on this machine show it. */

import { Option } from 'commander';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { type AcceptedLosses, isLossAccepted } from '../../orderer/restart/choose-blocks.ts';
import type { LocalRisks, RestartPoint } from '../../orderer/restart/operator/procedure.ts';
import { parseOrdererId } from '../terminal/output.ts';
import { findLaterLedger, withReplacedLedgers } from './later-ledgers.ts';
import { describeUndoneChanges } from './undone-changes.ts';

export const acceptLossOption = () =>
  new Option(
    '--accept-loss [consenters...]',
    'go on although transactions that these consenters may have answered cannot be kept; without numbers, accept any loss',
  ).argParser((text: string, others: true | readonly number[] | undefined) => [
    ...(others === true || others === undefined ? [] : others),
    parseOrdererId(text),
  ]);

export const toAcceptedLosses = (flag: true | readonly number[] = []): AcceptedLosses =>
  flag === true ? 'all' : flag;

/** What this machine has of a channel. The lists are empty if the orderers run on other machines. */
export type LocalCopies = {
  /** The folders of the channel at all orderers, including those that were replaced or removed. */
  readonly folders: readonly string[];
  /** The orderers that are named as lost. `consenter`: its number in the config, if that lists it. */
  readonly lost: readonly {
    readonly id: number;
    readonly consenter: number | undefined;
    readonly folder: string;
  }[];
  /** The newest config that a command on this machine has put in force. */
  readonly recordedConfig?: ChannelConfig | undefined;
};

export const localRisksOf = (copies: LocalCopies): LocalRisks => ({
  describe: (point) => describeRisks(copies, point),
  findAbandonedLedgers: (...args) => findAbandonedLedgers(copies, ...args),
});

async function describeRisks(copies: LocalCopies, point: RestartPoint): Promise<string[]> {
  const { height } = point;
  const lines: string[] = [];
  const later = await findLaterLedger(withReplacedLedgers(copies.folders), point);
  if (later !== undefined) {
    const last = later.height - 1;
    const blocks = last === height ? `block ${last}` : `the blocks ${height} to ${last}`;
    lines.push(
      `It abandons ${blocks}, which the ledger in ${later.folder} has. Keep that folder: it may have the only copy.`,
    );
  }
  return [...lines, ...describeUndoneChanges(point, [later?.config, copies.recordedConfig])];
}

async function findAbandonedLedgers(
  { lost }: LocalCopies,
  point: RestartPoint,
  acceptedLosses: AcceptedLosses,
  lostOption: string,
): Promise<string[]> {
  const problems: string[] = [];
  for (const { id, consenter, folder } of lost) {
    if (isLossAccepted(acceptedLosses, consenter)) continue;
    const later = await findLaterLedger([folder], point);
    if (later === undefined) continue;
    const option = consenter === undefined ? '--accept-loss' : `--accept-loss ${consenter}`;
    problems.push(
      `Orderer ${id} is named as lost, but has the blocks up to ${later.height - 1} of channel "${point.config.channel}", and the others only those up to ${point.height - 1}. Do not name it with ${lostOption}, or give its blocks up with ${option}.`,
    );
  }
  return problems;
}
