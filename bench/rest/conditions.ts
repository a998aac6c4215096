/** The conditions under which a REST network is measured. Its report contains them. */
import { formatCount, type Line } from '../harness/report.ts';
import type { LoadOptions } from '../harness/request-load.ts';
import type { Wait } from './submissions.ts';

export type Conditions = {
  readonly cores: number;
  readonly orderers: number;
  readonly writers: 'anyone' | 'listed';
  readonly durability: string;
  readonly provider: string;
};

export type Submissions = LoadOptions & { readonly wait: Wait };

export type Run = Conditions & Submissions;

export function describeRun(run: Conditions & Partial<Submissions> & { mode: string }): Line[] {
  const { mode, orderers, writers, durability, provider, envelopeBytes, rate } = run;
  const network = `${mode}, ${orderers} orderers, writers ${writers}, ${durability}, ${provider}`;
  if (envelopeBytes === undefined) return [['run', network]];
  const requests = `${run.perRequest} per request, ${run.connections} concurrent requests`;
  const offered = rate ? `, ${formatCount(rate)} tx/s offered` : '';
  return [
    ['run', network],
    ['load', `${envelopeBytes}-byte envelopes, ${requests}${offered}, until ${run.wait}`],
  ];
}
