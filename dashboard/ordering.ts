/** Decides whether transactions are being ordered, and names cause and remedy if they are not. */
import type { ClusterJson, HealthJson, MemberJson } from '../api/formats/json-types.ts';
import { isFabric, networkCommand } from './api.ts';

export type Ordering =
  /** `unknown`: the orderer is no consenter, or the page is out of date. */
  | { readonly kind: 'working' | 'changing' | 'unknown' }
  | { readonly kind: 'not-ready'; readonly cause: string }
  | {
      readonly kind: 'stopped';
      /** True if the other orderers may be continuing without this one. */
      readonly isLocal: boolean;
      readonly cause: string;
      readonly remedy: string;
    };

/** A view change takes a fraction of a second, unless the next primaries have failed, too. */
const viewChangeMsMax = 5000;

const restartCommand = `${networkCommand} restart`;
const list = new Intl.ListFormat('en-GB');

const namesOf = (members: readonly MemberJson[]): string =>
  `orderer${members.length === 1 ? '' : 's'} ${list.format(members.map(({ id }) => `${id}`))}`;

export const isInView = ({ role }: ClusterJson | MemberJson): boolean =>
  role === 'primary' || role === 'backup';

/** True if no quorum works in a view. An orderer that asks for a view change alone stops nothing. */
export function isChangingView({ members, quorum }: ClusterJson): boolean {
  return members.filter(isInView).length < quorum;
}

/**
 * `checks`: those of `/readyz`. `changingMs`: for how long `isChangingView` has been true without a
 * new block.
 */
export function assessOrdering(
  cluster: ClusterJson,
  checks: HealthJson['checks'],
  changingMs: number,
): Ordering {
  const { self, n, quorum, role, members } = cluster;
  if (role === 'following') return { kind: 'unknown' };
  const failed = new Map(Object.entries(checks).filter(([, { status }]) => status === 'fail'));
  const stopped = (cause: string, remedy: string, isLocal = false): Ordering => ({
    kind: 'stopped',
    isLocal,
    cause,
    remedy,
  });
  const recovering = members.filter(({ role }) => role === 'recovering');
  const unreachable = members.filter(({ role }) => role === 'unreachable');
  const voting = n - recovering.length - unreachable.length;

  if (failed.has('history')) {
    return stopped(
      `Orderer ${self} has certified another chain than the others, because old copies of folders were started.`,
      'Decide which chain counts, and replace the orderers that have the other one: see "Two chains" in `docs/backup.md`.',
      voting >= quorum,
    );
  }
  if (n - recovering.length < quorum) {
    return stopped(
      `Too many orderers may have lost votes, as after a restore or a move: ${namesOf(recovering)}. They cannot form a quorum again by themselves.`,
      `Start all orderers. Then an administrator makes a chain restart with \`${restartCommand}\`.`,
    );
  }
  if (voting < quorum) {
    const lost = isFabric
      ? ''
      : ` If their machines are lost, \`${restartCommand} --replace\` continues without them.`;
    const alsoRecovering =
      recovering.length > 0 ? `, and ${namesOf(recovering)} may have lost votes` : '';
    return stopped(
      `There is no quorum: ${quorum} of ${n} orderers are needed. Orderer ${self} cannot reach ${namesOf(unreachable)}${alsoRecovering}.`,
      `Start the unreachable orderers, or repair the network between them. Ordering then continues by itself.${lost}`,
    );
  }
  const withoutCounter = members.filter(
    ({ role, lacksCounter }) => lacksCounter && role !== 'recovering',
  );
  if (voting - withoutCounter.length < quorum) {
    return stopped(
      `There is no quorum: ${quorum} of ${n} orderers are needed, and ${namesOf(withoutCounter)} cannot use a trusted counter.`,
      'Start the counters. The check `counter` in `/readyz` of each orderer names the cause.',
    );
  }
  const quorumCheck = failed.get('quorum');
  if (quorumCheck !== undefined) {
    return stopped(
      `There is no quorum: ${quorumCheck.hint}.`,
      'Check the processes, disks and logs of these orderers.',
    );
  }
  if (failed.has('disk')) {
    return stopped(
      `The disk of orderer ${self} does not complete its writes, and its votes wait for them.`,
      'Check that disk, and what else writes to it. Meanwhile, use another orderer.',
      true,
    );
  }
  if (changingMs >= viewChangeMsMax) {
    return stopped(
      'The view change does not end: no quorum agrees on a new primary.',
      'Check that each orderer reaches all others, and that no disk is stalled. The log of each says why it asks for a new view.',
    );
  }
  if (failed.has('progress')) {
    return stopped(
      'Transactions are waiting, and no block is certified, although a quorum is connected.',
      'Check the disks and the logs of all orderers, and the network between them.',
    );
  }
  if (isChangingView(cluster)) return { kind: 'changing' };
  if (failed.size === 0) return { kind: role === 'changing' ? 'changing' : 'working' };
  const reasons = [...failed].map(([name, { observed, hint }]) => `${name}: ${hint || observed}`);
  return { kind: 'not-ready', cause: `Its checks fail (${reasons.join('; ')}).` };
}
