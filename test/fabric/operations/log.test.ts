import t from 'tap';
import { createLogs } from '../../../fabric/operations/log.ts';
import { createLogFormat } from '../../../fabric/operations/log-format.ts';
import { LogLevels } from '../../../fabric/operations/log-levels.ts';
import { MetricRegistry } from '../../../orderer/host/operations/metric-registry.ts';

t.test('log levels: a specification selects levels by component', async (t) => {
  const levels = new LogLevels();
  t.equal(levels.spec, 'info');
  levels.activate('warning:comm,orderer.common=debug:orderer.common.server.=ERROR');
  t.equal(levels.spec, 'comm=debug:orderer.common.server.=error:orderer.common=debug:warn');
  t.ok(levels.isEnabled('comm.grpc.server', 'debug'));
  t.ok(levels.isEnabled('orderer.common', 'debug'));
  t.notOk(levels.isEnabled('orderer.common.server', 'warn'));
  t.ok(levels.isEnabled('orderer.common.server.x', 'debug'));
  t.notOk(levels.isEnabled('orderer.commons', 'info'));
  t.ok(levels.isEnabled('orderer.commons', 'warn'));
  levels.activate('fatal');
  t.notOk(levels.isEnabled('comm', 'error'));
  levels.activate('');
  t.equal(levels.spec, 'info');
});

t.test('log levels: an invalid specification changes nothing', async (t) => {
  const levels = new LogLevels();
  levels.activate('debug');
  const invalid: Readonly<Record<string, string>> = {
    loud: "bad segment 'loud'",
    'a=b=info': "bad segment 'a=b=info'",
    'comm=Debug': "bad segment 'comm=Debug'",
    'comm=constructor': "bad segment 'comm=constructor'",
    '=loud': "no logger specified in segment '=loud'",
    'a..b=info': "bad logger name 'a..b'",
    'a b=info': "bad logger name 'a b'",
  };
  for (const [spec, why] of Object.entries(invalid)) {
    t.throws(() => levels.activate(spec), {
      message: `invalid logging specification '${spec}': ${why}`,
    });
  }
  t.throws(() => levels.activate('a'.repeat(1_000_000)), { message: /too long$/ });
  t.equal(levels.spec, 'debug');
});

const time = new Date('2026-01-02T03:04:05.060Z');

function logWith(format: string, spec = 'info') {
  const lines: string[] = [];
  const levels = new LogLevels();
  levels.activate(spec);
  const metrics = new MetricRegistry();
  const logs = createLogs({
    levels,
    metrics,
    format: createLogFormat(format),
    write: (line) => lines.push(line),
    clock: () => time.getTime(),
  });
  return { lines, levels, metrics, log: logs('orderer.common.server') };
}

t.test('log: lines have the format of FABRIC_LOGGING_FORMAT', async (t) => {
  const formats: Readonly<Record<string, string>> = {
    '': '2026-01-02 03:04:05.060 UTC 0001 WARN [orderer.common.server] -> disk slow seconds=1.5 path="a b"',
    json: '{"level":"warn","ts":1767323045.06,"name":"orderer.common.server","msg":"disk slow","seconds":1.5,"path":"a b"}',
    logfmt:
      'level=warn ts=1767323045.06 name=orderer.common.server msg="disk slow" seconds=1.5 path="a b"',
    '%{color:bold}%{level:-6s}%{color:reset}|%{id}|%{shortfunc}|%{message:.4s}|%{time}%{x}':
      '\u001b[33;1mWARN  \u001b[0m|1|server|disk|2026-01-02T03:04:05.06Z%{x} seconds=1.5 path="a b"',
  };
  for (const [format, line] of Object.entries(formats)) {
    const { lines, log } = logWith(format);
    log({ level: 'warn', message: 'disk slow', seconds: 1.5, path: 'a b', why: undefined });
    t.strictSame(lines, [`${line}\n`], format);
  }
  t.throws(() => createLogFormat('%{color:pink}'), { message: 'invalid color option: pink' });
});

t.test('log: levels apply at once, entries are counted, and lines are limited', async (t) => {
  const { lines, levels, metrics, log } = logWith('%{message}', 'warn');
  log({ level: 'info', message: 'a' });
  t.equal(log.debug, undefined);
  levels.activate('debug');
  log.debug?.('b', { reason: 'c' });
  for (let index = 0; index < 50; index++) log({ level: 'error', message: 'd' });
  t.strictSame(lines, ['b reason=c\n', ...Array(10).fill('d\n')]);
  t.match(await metrics.text(), /logging_entries_checked\{level="info"\} 1\n/);
  t.match(await metrics.text(), /logging_entries_written\{level="error"\} 10\n/);
});
