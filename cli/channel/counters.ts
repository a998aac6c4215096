/**
 * Chooses the counters that a config of the fault model `hybrid` lists, for both kinds of network. A key comes only
 * from the administrator, or from the config in force: a subverted orderer could report one that it holds itself,
 * and could then vote twice. An instance may come from the orderer, because a wrong one keeps only that orderer
 * from voting.
 */

import type { CounterJson } from '../../api/formats/json-types.ts';
import { Failure, throwFailures } from '../../base/failure.ts';
import { formatAddress, toHex } from '../../base/text.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { type CounterEntry, formatCounter, parseCounter } from '../../ledger/counters.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import type { AcceptedLosses } from '../../orderer/restart/choose-blocks.ts';
import type { Member } from '../../orderer/restart/operator/survey-types.ts';
import { fetchReport } from '../client/installations.ts';
import type { Responder } from '../client/responders.ts';
import { fetchCluster } from '../network/health.ts';
import { counterHome, type Network } from '../network/home.ts';
import { provideCounter } from '../supervisor/counters.ts';
import { waitOut } from '../terminal/progress.ts';

/** Time for an orderer to connect to a counter that was started just now. */
const connectionTimeoutMs = 5_000;

/** The counters that the administrator has named or created, by the number of the consenter. */
export type NamedCounters = ReadonlyMap<number, CounterEntry>;

/** An entry of a channel config, with the counter that is in force for it. */
export type CounterHolder = {
  readonly id: number;
  readonly host: string;
  readonly port: number;
  readonly counter?: CounterEntry | undefined;
};

/** A running orderer. `id`: its number as a consenter. */
export type CounterSource = {
  readonly id: number;
  readonly address: string;
  /** Undefined if the orderer reports no counter. Rejects if it does not respond. */
  fetchCounter(): Promise<CounterJson | undefined>;
};

export const isHybrid = ({ faultModel }: ChannelConfig): boolean => faultModel.name === 'hybrid';

export const hasSameKey = (a: CounterEntry | undefined, b: CounterEntry | undefined): boolean =>
  a !== undefined && b !== undefined && equalBytes(a.key, b.key);

/** Throws a Failure if `--counter` names an orderer that is not among these members. */
export function requireNamedMembers(
  members: readonly { readonly id: number }[],
  named: NamedCounters,
): void {
  const unknown = [...named.keys()].find((id) => !members.some((member) => member.id === id));
  if (unknown !== undefined)
    throw new Failure('usage', `--counter ${unknown}: that orderer is not in the channel.`);
}

/** Throws a Failure if `--counter` was typed for a network on this machine. */
export function requireOtherMachines(isLocal: boolean, typed: NamedCounters): void {
  if (!isLocal || typed.size === 0) return;
  throw new Failure(
    'usage',
    '--counter is for orderers on other machines. This network runs on this one, and creates its counters itself.',
  );
}

/** The members with their named counters, or else with those that they have. Throws a Failure if one has neither. */
export function withNamedCounters<Member extends CounterHolder>(
  members: readonly Member[],
  named: NamedCounters,
): Member[] {
  const next = members.map((member) => ({
    ...member,
    counter: named.get(member.id) ?? member.counter,
  }));
  const missing = next.filter(({ counter }) => counter === undefined);
  if (missing.length === 0) return next;
  const orderers = missing.map((each) => `${each.id} (${formatAddress(each)})`);
  const options = missing.map(({ id }) => `--counter ${id}=<key>:<instance>`);
  throw new Failure(
    'usage',
    `The fault model hybrid needs a counter for each orderer. Create and start one on the machines of the orderers ${orderers.join(', ')}, as docs/fault-models.md shows. Then add what \`verbatim server counter create\` has printed: ${options.join(' ')}`,
  );
}

/**
 * The members, with the instances that the counters of `orderers` have at present. Throws a Failure that names each
 * of these orderers that does not reach a counter with the key of its entry.
 */
export async function withRunningCounters<Member extends CounterHolder>(
  members: readonly Member[],
  orderers: readonly CounterSource[],
): Promise<Member[]> {
  const checks = members.map(async (member) => {
    const orderer = orderers.find(({ id }) => id === member.id);
    if (orderer === undefined) return member;
    return { ...member, counter: await requireRunningCounter(orderer, member.counter!) };
  });
  throwFailures(
    (await Promise.allSettled(checks)).flatMap((each) =>
      each.status === 'rejected' ? each.reason : [],
    ),
  );
  return Promise.all(checks);
}

/**
 * Returns the counter that the orderer reaches. Throws a Failure unless it has the key of `expected`.
 * `option`: what precedes `<key>:<instance>` where the operator names another counter.
 */
export async function requireRunningCounter(
  orderer: CounterSource,
  expected: CounterEntry,
  option = `--counter ${orderer.id}=`,
): Promise<CounterEntry> {
  const subject = `Orderer ${orderer.id} at ${orderer.address}`;
  const running = await waitForCounter(orderer);
  if (typeof running === 'string')
    throw new Failure(
      'failed',
      `${subject} cannot use its counter: ${running}. The channel was not changed. Start the counter. If it is lost, create and start a new one on its machine (docs/fault-models.md), and add ${option}<key>:<instance>.`,
    );
  if (hasSameKey(running, expected)) return running;
  throw new Failure(
    'failed',
    `${subject} reports a counter with the key ${toHex(running.key)}, and the config would list ${toHex(expected.key)}. The channel was not changed. ${adviseNaming(running, option)}`,
  );
}

export const adviseNaming = (counter: CounterEntry, option: string): string =>
  `Only if \`verbatim server counter show\` on the machine of that orderer prints this key, add ${option}${formatCounter(counter)}`;

/** The counter that an orderer reaches within a few seconds, or why it reaches none. */
export async function waitForCounter(orderer: CounterSource): Promise<CounterEntry | string> {
  let running: CounterEntry | string = '';
  await waitOut(connectionTimeoutMs, async () => {
    running = await orderer.fetchCounter().then(readCounter, () => 'it does not respond');
    return typeof running === 'string' ? running : undefined;
  });
  return running;
}

function readCounter(report: CounterJson | undefined): CounterEntry | string {
  const { isReachable, isPending, key, instance, problem = 'it reports none' } = report ?? {};
  if (isPending) return 'the counter is opening an epoch, or drawing a new instance';
  return (isReachable && parseCounter(`${key}:${instance}`)) || String(problem).replace(/\.$/, '');
}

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

/**
 * For a restart block, gives each entry the counter that its orderer reports. If an orderer does not report
 * the expected key, its entry stays as it is, because a liar must not stop the restart. Throws a Failure if that
 * happens to more than `tolerated` orderers, or to one with a newly named key, which the operator may have mistyped.
 * Orderers that `--accept-loss` names by number are exempt.
 */
export async function withPresentCounters<Entry extends CounterHolder>(
  entries: readonly Entry[],
  named: NamedCounters,
  members: readonly Member[],
  accepted: AcceptedLosses,
  tolerated = 0,
): Promise<Entry[]> {
  const failures = new Map<number, Failure>();
  const present = await Promise.all(
    withNamedCounters(entries, named).map(async (entry, index) => {
      const member = members.find(({ id }) => id === entry.id);
      if (member === undefined) return entry;
      const fetchCounter = async () =>
        (await member.ask({ kind: 'state' }).catch(() => member)).state?.counter;
      const counter = await requireRunningCounter(
        { ...member, fetchCounter },
        entry.counter!,
      ).catch((error) => {
        if (accepted !== 'all' && accepted.includes(entry.id)) return;
        if (!hasSameKey(entry.counter, entries[index]!.counter)) throw error;
        failures.set(entry.id, error);
      });
      return { ...entry, counter: counter ?? entry.counter };
    }),
  );
  if (failures.size > tolerated) throwFailures([...failures.values()]);
  for (const id of failures.keys())
    console.error(`Orderer ${id} does not report its counter, and will not vote without it.`);
  return present;
}
