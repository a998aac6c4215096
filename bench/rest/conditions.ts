/** The options of a REST network, and the conditions under which it is measured. Its report contains them. */
import { Option } from 'commander';
import { machine } from '../../base/limits/machine.ts';
import { orderersMax } from '../../cli/machine/network-file.ts';
import { isFastPathDefault } from '../../cli/network/fast-path.ts';
import {
  durabilityOption,
  fastPathOption,
  faultModelOption,
  parseBoolean,
  providerOption,
} from '../../cli/terminal/output.ts';
import { formatCount, type Line } from '../harness/report.ts';
import type { LoadOptions } from '../harness/request-load.ts';
import { type Flags, integerOption, writersOption } from '../harness/subcommand.ts';
import { warnIfInMemory } from '../harness/temporary-home.ts';
import type { Wait } from './submissions.ts';

/** These also apply to `--fabric`. */
export const commonOptions = [
  integerOption(
    '--orderers <number>',
    'number of orderers (default: 4 in the fault model byzantine, otherwise 3)',
    1,
    orderersMax,
  ),
  faultModelOption().default('byzantine'),
  integerOption(
    '--workers <number>',
    'the setting workers of each orderer (default: by the cores)',
    0,
    16,
  ),
] as const;

export const networkOptions = [
  ...commonOptions,
  writersOption().default('anyone'),
  durabilityOption(),
  providerOption(),
  fastPathOption().default(isFastPathDefault),
  integerOption(
    '--poll-us <µs>',
    'time for which an orderer polls before it sleeps (default: that of transport.pollUs)',
    0,
    10_000,
  ),
  integerOption('--keys <number>', 'writers that sign in turns (default: 1)', 1, 20_000),
  // With `orderers`, the load has another core for itself, which it lacks when the orderers use all cores.
  // With `all`, it shares the core of the orderers, as on a machine that has only one.
  new Option(
    '--one-core <which>',
    'confine the orderers to one core with `taskset`, or with `all` also their load',
  ).choices(['orderers', 'all']),
  new Option(
    '--bind-to-core <true|false>',
    'the setting bindToCore of each orderer (default: false)',
  ).argParser(parseBoolean),
] as const;

export const waitOption = new Option(
  '--wait <state>',
  'answer a request when its transactions are decided, or certified',
)
  .choices(['decided', 'certified'])
  .default('certified');

export type NetworkOptions = Flags<typeof networkOptions>;

/** Unless it is given, it is the fewest that tolerate a fault. */
export const ordererCountOf = ({
  orderers,
  faultModel = 'byzantine',
}: Partial<NetworkOptions>): number => orderers ?? (faultModel === 'byzantine' ? 4 : 3);

export type Conditions = ReturnType<typeof conditionsOf>;

/** Leaves out the options that do not concern the network. Also warns if durable writes would take no time. */
export function conditionsOf(options: NetworkOptions) {
  if (options.durability === 'sync') warnIfInMemory();
  const names = networkOptions.map((option) => option.attributeName());
  const given = Object.entries(options).filter(([name]) => names.includes(name));
  return {
    cores: machine.cores,
    orderers: ordererCountOf(options),
    provider: 'shm' as const,
    ...(Object.fromEntries(given) as NetworkOptions),
  };
}

export const faults = ['none', 'down', 'slow'] as const;
export type Fault = (typeof faults)[number];

export type Submissions = LoadOptions & { readonly wait: Wait };

export type Run = Conditions & Submissions & { readonly fault?: Fault; readonly proofs?: boolean };

export function describeNetwork(conditions: Conditions & Partial<Run>): string {
  const { orderers, faultModel, writers, durability, provider, fastPath } = conditions;
  const { fault = 'none', pollUs } = conditions;
  const parts = [`${orderers} orderers`, `writers ${writers}`, durability, provider];
  if (faultModel === 'byzantine') parts.push(`fast path ${fastPath ? 'on' : 'off'}`);
  else parts.push(`fault model ${faultModel}`);
  if (pollUs) parts.push(`polling for ${pollUs} µs`);
  if (conditions.workers) parts.push(`${conditions.workers} workers`);
  if (conditions.keys) parts.push(`${formatCount(conditions.keys)} keys`);
  if (conditions.bindToCore) parts.push('bound to cores');
  if (conditions.oneCore === 'orderers') parts.push('on one core');
  if (conditions.oneCore === 'all') parts.push('on one core with the load');
  if (fault !== 'none') parts.push(`one orderer ${fault}`);
  return parts.join(', ');
}

export function describeRun(run: Conditions & Partial<Submissions> & { mode: string }): Line[] {
  const { envelopeBytes, perRequest, connections, rate, wait } = run;
  const network: Line = ['run', `${run.mode}, ${describeNetwork(run)}`];
  if (envelopeBytes === undefined) return [network];
  const parts = [`${envelopeBytes}-byte envelopes`, `${perRequest} per request`];
  if (connections !== undefined) parts.push(`${connections} concurrent requests`);
  if (rate) parts.push(`${formatCount(rate)} tx/s offered`);
  return [network, ['load', `${parts.join(', ')}, until ${wait}`]];
}
