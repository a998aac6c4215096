/**
 * The channel setting `fastPath`: whether new channels have it, and whether the orderers support it.
 * An orderer of an earlier version cannot take part in a channel that has it.
 */
import type { ClusterJson } from '../../api/json-types.ts';
import { Failure } from '../terminal/failure.ts';

/** True if new networks and channels have the fast path, unless `--fast-path` says otherwise. */
export const isFastPathDefault = true;

/** Earlier versions do not report the setting. */
export const knowsFastPath = ({ fastPath }: ClusterJson): boolean => fastPath !== undefined;

/** Throws a Failure that names the orderers of earlier versions among those that gave these reports. */
export function requireFastPathVersions(reports: readonly ClusterJson[]): void {
  const earlier = reports.filter((report) => !knowsFastPath(report)).map(({ self }) => self);
  if (earlier.length === 0) return;
  throw new Failure(
    'failed',
    `fastPath needs protocol 4, and these orderers run an earlier version: ${earlier.join(', ')}. Upgrade them first. Nothing was changed.`,
  );
}

/** The members to which one of the reporting orderers has no connection. Their versions are unknown. */
export function findUnconnected(reports: readonly ClusterJson[]): number[] {
  const members = reports.flatMap((report) => report.members);
  return [...new Set(members.filter(({ connected }) => !connected).map(({ id }) => id))];
}
