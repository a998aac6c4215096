/** Where the commands of a REST network find the counters that `counters.ts` checks. */
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { fetchReport } from '../client/installations.ts';
import type { Responder } from '../client/responders.ts';
import { provideCounter } from '../network/counters.ts';
import { fetchCluster } from '../network/health.ts';
import { counterHome, type Network } from '../network/home.ts';
import {
  type CounterSource,
  type NamedCounters,
  requireNamedMembers,
  requireOtherMachines,
} from './counters.ts';

/** In a local network, the counters in its folder, which are created and started. Otherwise the typed ones. */
export async function nameCounters(
  local: Network | undefined,
  { channel, consenters }: Pick<ChannelConfig, 'channel' | 'consenters'>,
  typed: NamedCounters = new Map(),
): Promise<NamedCounters> {
  requireNamedMembers(consenters, typed);
  requireOtherMachines(local !== undefined, typed);
  if (local === undefined) return typed;
  const provide = async ({ id }: { readonly id: number }) =>
    [id, await provideCounter(counterHome(local.home, id), id, channel)] as const;
  return new Map(await Promise.all(consenters.map(provide)));
}

export const counterSourceOf = ({ id, url }: Pick<Responder, 'id' | 'url'>): CounterSource => ({
  id,
  address: url,
  async fetchCounter() {
    const report = await fetchReport(url);
    // The status of the cluster needs no role operator, but may be up to a second old.
    return (report.kind === 'reported' ? report.installation : await fetchCluster(url)).counter;
  },
});
