/** The PromQL expressions of the alerts and of the Grafana dashboard. */
import { parse } from 'yaml';
import { readProjectFile } from './tools.ts';

export type Alert = {
  readonly alert: string;
  readonly expr: string;
  readonly labels: { readonly severity: string };
  readonly annotations: { readonly summary: string };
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
    expr.replaceAll('$job', 'verbatim').replaceAll('$__rate_interval', '1m'),
  );
