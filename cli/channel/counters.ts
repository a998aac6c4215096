/**
 * Chooses the counters that a config of the fault model `hybrid` lists. A key comes only from the
 * administrator, or from the config in force: a subverted orderer could report one that it holds itself.
 * An instance may come from the orderer, because a wrong one keeps only that orderer from voting.
 */

import { toHex } from '../../base/text.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import { type CounterEntry, parseCounter } from '../../ledger/counters.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { fetchReport, type Responder } from '../client/installations.ts';
import { provideCounter } from '../network/counters.ts';
import { fetchCluster } from '../network/health.ts';
import { counterHome, type Network } from '../network/home.ts';
import { Failure } from '../terminal/failure.ts';
import { waitOut } from '../terminal/progress.ts';

/** Time for an orderer to connect to a counter that was started just now. */
const connectionTimeoutMs = 5_000;

/** The counters for which the administrator vouches, by consenter id. */
export type NamedCounters = ReadonlyMap<number, CounterEntry>;

type Orderer = Pick<Responder, 'id' | 'url'>;

export const isHybrid = ({ faultModel }: ChannelConfig): boolean => faultModel.name === 'hybrid';

export const hasSameKey = (a: CounterEntry | undefined, b: CounterEntry | undefined): boolean =>
  a !== undefined && b !== undefined && equalBytes(a.key, b.key);

/** In a local network, those in its folder, which are created and started. Otherwise the typed ones. */
export async function nameCounters(
  local: Network | undefined,
  {
    channel,
    consenters,
  }: { readonly channel: string; readonly consenters: readonly { readonly id: number }[] },
  typed: NamedCounters = new Map(),
): Promise<NamedCounters> {
  const stranger = [...typed.keys()].find((id) => !consenters.some((member) => member.id === id));
  if (stranger !== undefined)
    throw new Failure('usage', `--counter ${stranger}: that orderer is not in the channel.`);
  if (local === undefined) return typed;
  if (typed.size > 0)
    throw new Failure(
      'usage',
      '--counter is for orderers on other machines. This network runs on this one, and creates its counters itself.',
    );
  const provide = async ({ id }: { readonly id: number }) =>
    [id, await provideCounter(counterHome(local.home, id), id, channel)] as const;
  return new Map(await Promise.all(consenters.map(provide)));
}

/** The members with their named counters, or else with those that they have. Throws a Failure if one has neither. */
export function withNamedCounters(
  members: readonly ConsenterEntry[],
  named: NamedCounters,
): ConsenterEntry[] {
  const next = members.map((member) => ({
    ...member,
    counter: named.get(member.id) ?? member.counter,
  }));
  const missing = next.filter(({ counter }) => counter === undefined).map(({ id }) => id);
  if (missing.length === 0) return next;
  throw new Failure(
    'usage',
    `The fault model hybrid needs a counter for each orderer. Create and start one on the machines of the orderers ${missing.join(', ')}, as docs/counter.md shows. Then add what \`verbatim counter create\` has printed: ${missing.map((id) => `--counter ${id}=<key>:<instance>`).join(' ')}`,
  );
}

/**
 * The members, with the instances that the counters of `orderers` have in their channel. Throws a Failure
 * if one of those does not reach a counter with the key of its entry.
 */
export function withRunningCounters(
  members: readonly ConsenterEntry[],
  orderers: readonly Orderer[],
): Promise<ConsenterEntry[]> {
  return Promise.all(
    members.map(async (member) => {
      const orderer = orderers.find(({ id }) => id === member.id);
      if (orderer === undefined) return member;
      return { ...member, counter: await requireRunningCounter(orderer, member.counter!) };
    }),
  );
}

/** Returns the counter that the orderer reaches. Throws a Failure unless it has the key of `expected`. */
export async function requireRunningCounter(
  { id, url }: Orderer,
  expected: CounterEntry,
): Promise<CounterEntry> {
  let running: CounterEntry | string = '';
  const problem = await waitOut(connectionTimeoutMs, async () => {
    running = await fetchCounter(url);
    return typeof running === 'string' ? running : undefined;
  });
  if (typeof running === 'string')
    throw new Failure(
      'failed',
      `Orderer ${id} cannot use its counter: ${problem}. The channel was not changed.`,
    );
  const found: CounterEntry = running;
  if (hasSameKey(found, expected)) return found;
  throw new Failure(
    'failed',
    `Orderer ${id} reports a counter with the key ${toHex(found.key)}, and the config would list ${toHex(expected.key)}. \`verbatim counter show\` on its machine prints the right value for --counter. The channel was not changed.`,
  );
}

/** The counter that an orderer reaches, or why it has none. */
async function fetchCounter(url: string): Promise<CounterEntry | string> {
  const report = await fetchReport(url);
  // Without the role operator, the status of the cluster has an answer that is up to a second old.
  const source =
    report.kind === 'reported'
      ? report.installation
      : await fetchCluster(url).catch(() => undefined);
  if (source === undefined) return 'it does not respond';
  if (source.counter?.isPending) return 'it is opening an epoch, or drawing a new instance';
  const { isReachable, key, instance, problem = 'it reports none' } = source.counter ?? {};
  return (isReachable && parseCounter(`${key}:${instance}`)) || String(problem).replace(/\.$/, '');
}
