/** Tells the operator what the restart of a channel gives up, as far as the files on this machine show it. */
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { type AcceptedLosses, isLossAccepted } from '../../orderer/restart/choose-blocks.ts';
import { findLaterLedger, type RestartPoint, withReplacedLedgers } from './later-ledgers.ts';
import { describeUndoneChanges } from './undone-changes.ts';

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

/** These hold for every restart, because later blocks may exist on other machines. */
export const generalRisks = [
  'If later blocks were ordered that none of these orderers still has, as after a restore of all of them, those blocks are abandoned. Their transactions are lost, their receipts no longer match the chain, and new blocks get their numbers.',
  'Changes of the config in such blocks are undone: keys that they removed are valid again.',
];

export async function describeRisks(copies: LocalCopies, point: RestartPoint): Promise<string> {
  const { config, height } = point;
  const lines = [
    `The restart will continue after block ${height - 1} of channel "${config.channel}".`,
  ];
  const later = await findLaterLedger(withReplacedLedgers(copies.folders), point);
  if (later !== undefined) {
    const last = later.height - 1;
    const blocks = last === height ? `block ${last}` : `the blocks ${height} to ${last}`;
    lines.push(
      `It abandons ${blocks}, which the ledger in ${later.folder} has. Keep that folder: it may have the only copy.`,
    );
  }
  lines.push(...describeUndoneChanges(point, [later?.config, copies.recordedConfig]));
  return lines.join('\n');
}

/** A problem for each orderer that is named as lost and has blocks after `point`, unless that loss is accepted. */
export async function findAbandonedLedgers(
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
