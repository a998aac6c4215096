/** The conditions under which a REST network is measured. Its report contains them. */
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { formatCount, type Line } from '../harness/report.ts';
import type { LoadOptions } from '../harness/request-load.ts';
import type { BenchNetworkOptions } from './network.ts';
import type { Wait } from './submissions.ts';

/** Those of the options of a network that stay as they are given. */
export type Settings = Pick<
  BenchNetworkOptions,
  'writers' | 'pollUs' | 'workers' | 'keys' | 'bindToCore' | 'oneCore'
> & {
  readonly faultModel: FaultModelName;
  readonly fastPath: boolean;
};

export type Conditions = Settings & {
  readonly cores: number;
  readonly orderers: number;
  readonly durability: string;
  readonly provider: string;
};

export type Submissions = LoadOptions & { readonly wait: Wait };

export type Run = Conditions & Submissions;

export function describeNetwork(conditions: Conditions & { readonly fault?: string }): string {
  const { orderers, faultModel, writers, durability, provider, fastPath } = conditions;
  const { fault = 'none' } = conditions;
  const parts = [`${orderers} orderers`, `writers ${writers}`, durability, provider];
  if (faultModel === 'byzantine') parts.push(`fast path ${fastPath ? 'on' : 'off'}`);
  else parts.push(`fault model ${faultModel}`);
  const pollUs = conditions.pollUs ?? 0;
  if (pollUs > 0) parts.push(`polling for ${pollUs} µs`);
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
