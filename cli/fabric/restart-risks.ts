/** Tells the operator what the restart of a channel for Fabric gives up, as far as this machine can know it. */
import { faultModelIn } from '../machine/network-file.ts';
import {
  describeLaterLedger,
  findLaterLedger,
  type RestartPoint,
  withReplacedLedgers,
} from '../restart/later-ledgers.ts';
import { describeUndoneChanges, undoneChangesWarning } from '../restart/undone-changes.ts';
import type { Supervisor } from '../supervisor/supervisor.ts';
import { Failure } from '../terminal/failure.ts';
import type { Peer } from './restart-peers.ts';

export type Risks = {
  /** After the blocks of peers and journals. */
  readonly point: RestartPoint;
  /** The number of blocks that the orderers have now. */
  readonly height: number;
  readonly peers: readonly Peer[];
  readonly notes: readonly string[];
  /** The number of consenters that take no part. */
  readonly absentCount: number;
  /** Those that orderers have for the channel on this machine. */
  readonly folders: readonly string[];
};

export async function describeRisks(risks: Risks): Promise<string> {
  const { point, height, peers, notes, absentCount, folders } = risks;
  const { channel, consenters } = point.config;
  const last = point.height - 1;
  const later = await findLaterLedger(withReplacedLedgers(folders), point);
  return [
    `Channel "${channel}" will continue after block ${last}. The orderers have the blocks up to ${height - 1}.`,
    ...peers.map(
      (peer) => `The peer at ${peer.chain.name} has the blocks up to ${peer.height - 1}.`,
    ),
    ...notes,
    ...(later ? [describeLaterLedger(point, later)] : []),
    ...describeUndoneChanges(point, [later?.config]),
    'What this risks:',
    `- Blocks after ${last} that were ordered earlier are lost with their transactions, and new blocks get their numbers.`,
    '- A peer that has such a block cannot follow the channel any more without losing it (docs/backup.md). To keep its blocks, start it now, and name it with --peer.',
    `- ${undoneChangesWarning}`,
    absentCount > 0
      ? `- ${absentCount} of the ${consenters.length} consenters take no part in this command. If they have later blocks, or a quorum of the old orderers still runs, there will be two chains.`
      : '- If the old orderers still run elsewhere, there will be two chains.',
  ].join('\n');
}

/**
 * The advice after orderers have `failed` to start. One that runs is not lost, and the others must be a quorum, so
 * only then is `--without` mentioned.
 */
export function adviseWithout(
  { network, isInUse }: Pick<Supervisor, 'network' | 'isInUse'>,
  lost: readonly number[],
  failed: readonly number[],
): Failure[] {
  if (failed.length === 0) return [];
  const advice =
    'Nothing was changed. An orderer that is missing may have the newest blocks: let it start, and run the same command again.';
  const { n, quorum } = faultModelIn(network);
  const all = [...lost, ...failed].sort((a, b) => a - b);
  if (failed.some(isInUse) || n - all.length < quorum) return [new Failure('failed', advice)];
  const lastResort = `If it is lost for good, --without ${all.join(' ')} gives up the blocks that only it has.`;
  return [new Failure('failed', `${advice} ${lastResort}`)];
}
