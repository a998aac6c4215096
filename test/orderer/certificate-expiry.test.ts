import { join } from 'node:path';
import t from 'tap';
import { watchExpiry } from '../../orderer/host/certificate-expiry.ts';
import { Host } from '../../orderer/host/host.ts';
import { MetricRegistry } from '../../orderer/host/operations/metric-registry.ts';
import { loadConfig } from '../../orderer/settings/config.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const day = 86_400_000;

const expiresAtMs = Date.parse('2030-05-06T07:08:09Z');
const date = 'Mon, 06 May 2030 07:08:09 GMT';

t.test('certificate expiry: is logged daily from four weeks before, and at once', async (t) => {
  let [nowMs, check] = [expiresAtMs - 28 * day - 1, () => {}];
  t.capture(Date, 'now', () => nowMs);
  t.intercept(globalThis, 'setInterval', {
    value(action: () => void) {
      check = action;
      return { unref() {} };
    },
  });
  const logged: string[] = [];
  watchExpiry(
    () => [{ name: 'certificate', expiresAtMs }],
    ({ level, message }) => logged.push(`${level}: ${message}`),
  );
  const linesAt = (timeMs: number): string[] => {
    nowMs = timeMs;
    check();
    return logged.splice(0);
  };
  const warning = [`warn: certificate expires on ${date}`];
  t.strictSame(linesAt(nowMs), []);
  t.strictSame(linesAt(expiresAtMs - 28 * day), warning);
  t.strictSame(linesAt(expiresAtMs - 27 * day - 1), []);
  t.strictSame(linesAt(expiresAtMs - 1), warning);
  t.strictSame(linesAt(expiresAtMs), [`error: certificate expired on ${date}`]);
});

t.test('certificate expiry: the status of either orderer has date and remedy', async (t) => {
  const folder = await makeTempFolder(t);
  const file = JSON.stringify({ id: 1, transport: { addresses: { 1: 'socket' } } });
  const settings = loadConfig({ home: folder, file, environment: {}, flags: {} });
  const files = { settingsFile: join(folder, 'orderer.json'), readSettings: () => settings };
  const host = new Host({ ...files, settings, folder, metrics: new MetricRegistry(), log() {} });
  const certificate = { name: 'identity of this orderer', expiresAtMs };
  host.watch({ reload() {} }, () => [{ file: 'msp', certificate }]);
  let nowMs = expiresAtMs - 29 * day;
  t.capture(Date, 'now', () => nowMs);
  t.strictSame(host.status().warnings, []);
  nowMs += 2 * day;
  const detail = new RegExp(`identity .*expires on ${date} .msp.. Replace`);
  t.match(host.status().warnings, [{ code: 'certificate-expiry', detail }]);
});
