/** The PromQL expressions of the alerts and of the Grafana dashboard. */
import { parse } from 'yaml';
import { readProjectFile } from '../support/programs.ts';

export type Alert = {
  readonly alert: string;
  readonly expr: string;
  readonly labels: { readonly severity: string };
  readonly annotations: { readonly summary: string; readonly remedy: string };
};

export type Target = { readonly expr: string; readonly legendFormat: string };

export function readAlerts(): Alert[] {
  const { groups } = parse(readProjectFile('deploy/monitoring/alerts.yaml'));
  return groups.flatMap(({ rules }: { rules: Alert[] }) => rules);
}

export function readDashboardTargets(): Target[] {
  const { panels } = JSON.parse(readProjectFile('deploy/monitoring/grafana-dashboard.json'));
  return panels.flatMap(({ targets = [] }: { targets?: Target[] }) => targets);
}

/** With values for the variables of Grafana. */
export const dashboardQueries = (): string[] =>
  readDashboardTargets().map(({ expr }) =>
    expr
      .replaceAll('$job', 'verbatim')
      .replaceAll('$channel', '.*')
      .replaceAll('$__rate_interval', '1m'),
  );

/** The metrics, labels and values of a query and of its text that are not among these series. */
export function findMissing(expr: string, text: string, series: readonly string[]): string[] {
  const names = expr.match(/\bverbatim_\w+/g) ?? [];
  const seriesOf = (name: string) => series.filter((line) => line.split('{')[0] === name);
  const own = names.flatMap(seriesOf).join();
  const labels = [
    ...(expr.match(/(?<=\b(?:by|on) \()[^)]+/g) ?? []).flatMap((list) => list.split(', ')),
    ...(text.match(/(?<=\{\{(?: \$labels\.)?)\w+/g) ?? []),
  ].filter((label) => !['job', 'instance', 'channel'].includes(label));
  const matchers = (expr.match(/\w+!?="[^"]*"/g) ?? []).filter((matcher) => !/^job/.test(matcher));
  return [
    ...names.filter((name) => seriesOf(name).length === 0),
    ...labels.filter((label) => !new RegExp(`[{,]${label}="`).test(own)),
    ...matchers.filter((matcher) => !own.includes(matcher.replace('!', ''))),
  ];
}

export const isForGateways = ({ alert }: Alert): boolean => alert.includes('Gateway');

/** It exists only in the fault model `hybrid`, where `compose.test.ts` queries it. */
export const counterSeries = 'verbatim_counter_reachable';
