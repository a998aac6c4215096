/** The alerts and the Grafana dashboard, against promtool and the metrics of a running orderer. */
import t from 'tap';
import {
  counterSeries,
  dashboardQueries,
  findMissing,
  isForGateways,
  readAlerts,
  readDashboardTargets,
} from '../networks/monitoring-queries.ts';
import { readProjectFile, run, skipReason } from '../support/programs.ts';
import { until } from '../support/until.ts';
import { createOrderers, hostOf, metricsPort } from './orderers.ts';

t.test('alerts: each fires in a unit test', { skip: skipReason('promtool') }, async (t) => {
  const tests = 'test/deployment/alerts-test.yaml';
  t.match(await run(['promtool', 'test', 'rules', tests]), { code: 0 });
  const firing = readProjectFile(tests).match(/(?<=alertname: )\w+$/gm);
  t.strictSame(new Set(firing), new Set(readAlerts().map(({ alert }) => alert)));
});

t.test('alerts: each has a remedy, and the chart has a copy', async (t) => {
  t.strictSame(
    readAlerts().filter(({ annotations }) => !annotations.remedy),
    [],
  );
  t.equal(
    readProjectFile('deploy/helm/verbatim/files/alerts.yaml'),
    readProjectFile('deploy/monitoring/alerts.yaml'),
  );
});

t.test('dashboard: the queries are valid PromQL', { skip: skipReason('promtool') }, async (t) => {
  const rules = dashboardQueries().map((expr, index) => ({ record: `query${index}`, expr }));
  const file = JSON.stringify({ groups: [{ name: 'dashboard', rules }] });
  t.match(await run(['sh', '-c', 'cat | promtool check rules /dev/stdin'], file), { code: 0 });
});

/** Series that an orderer has only after a fault. `docs/monitoring.md` names their labels. */
const faultSeries = [
  'verbatim_check_passes{check="history"}',
  'verbatim_suspicions_total{reason="",peer=""}',
  'verbatim_offences_total{peer=""}',
  'verbatim_setting_ignored{setting=""}',
  'verbatim_disk_limit_unmet{cause=""}',
];

t.test('alerts and dashboard: an orderer has every metric, label and value in them', async (t) => {
  const orderers = await createOrderers(t, { VERBATIM_LEDGER_KEEP_GIGABYTES: '1' });
  orderers.start(1);
  const scrape = () => orderers.send({ host: hostOf(1), port: metricsPort, path: '/metrics' });
  // The disk is first measured a moment after the start.
  await until(async () => /^verbatim_disk_used_bytes/m.test((await scrape()).body ?? ''));
  const { body } = await scrape();
  for (const line of faultSeries) t.match(body, `# TYPE ${line.split('{')[0]} `);
  const series = [...body.match(/^verbatim_\S+/gm)!, ...faultSeries, counterSeries];

  const uses = [
    ...readAlerts()
      .filter((alert) => !isForGateways(alert))
      .map(({ expr, annotations }) => ({ expr, text: annotations.summary })),
    ...readDashboardTargets().map(({ expr, legendFormat }) => ({ expr, text: legendFormat })),
  ];
  for (const { expr, text } of uses) t.strictSame(findMissing(expr, text, series), [], expr);
});
