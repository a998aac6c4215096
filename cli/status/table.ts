/** The table of `verbatim status`, with a row for each orderer. */
import { memberOf } from '../../ledger/config/consortium.ts';
import { describeProviders } from '../supervisor/orderer-state.ts';
import {
  isReachable,
  type NetworkStatus,
  type OrdererStatus,
  type ReachableOrderer,
} from './orderer-states.ts';

export const gigabytes = (bytes: string): string => `${(Number(bytes) / 1e9).toFixed(1)} GB`;

export function statusRows(
  states: readonly OrdererStatus[],
  config?: NetworkStatus['config'],
): object[] {
  const reachable = states.filter(isReachable);
  const hasDisks = reachable.some(({ disk }) => disk !== undefined);
  const hasTls = reachable.some(({ certificateExpires }) => certificateExpires !== undefined);
  return states.map((state) => {
    const known: Partial<ReachableOrderer & { lag: string }> = isReachable(state) ? state : {};
    const { role, view, height, lag, transactionsPerSecond, version, protocol, disk } = known;
    const cells = {
      ...(hasDisks && { disk: disk && `${gigabytes(disk.freeBytes)} free` }),
      ...(hasTls && { certificate: known.certificateExpires?.slice(0, 10) }),
    };
    const columns = {
      role,
      view,
      height,
      lag,
      'tx/s': transactionsPerSecond,
      version: version || undefined,
      protocol,
      provider: describeProviders(known.providers),
    };
    const member = config?.consortium && { member: memberOf(config, state.id)?.name };
    const row = { id: state.id, ...member, ...columns, ...cells, readiness: state.readiness };
    return Object.fromEntries(Object.entries(row).map(([name, value]) => [name, value ?? '-']));
  });
}
