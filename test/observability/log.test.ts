import t from 'tap';
import { createTrace } from '../../orderer/observability/epoch-trace.ts';
import { jsonLog, type LogLevel } from '../../orderer/observability/log.ts';

function createLog(level: LogLevel) {
  const lines: string[] = [];
  const clock = { ms: 0 };
  const log = jsonLog(
    level,
    (line) => lines.push(line),
    () => clock.ms,
  );
  return { log, lines, clock };
}

const consenters = [{ id: 11 }, { id: 12 }];

t.test('log: debug messages cost nothing while the level is info', async (t) => {
  const { log, lines } = createLog('info');
  const details = {
    get reason(): string {
      throw new Error('evaluated');
    },
  };
  log.debug?.('vote not counted', { reason: details.reason });
  t.equal(createTrace(consenters, log), undefined, 'so the stages build no details either');
  t.strictSame(lines, []);
});

t.test('log: a debug message has its level, message and details', async (t) => {
  const { log, lines } = createLog('debug');
  log.debug?.('vote not counted', { reason: 'duplicate', sequence: 3 });
  t.strictSame(
    lines.map((line) => JSON.parse(line)),
    [
      {
        time: '1970-01-01T00:00:00.000Z',
        level: 'debug',
        message: 'vote not counted',
        reason: 'duplicate',
        sequence: 3,
      },
    ],
  );
});

t.test('log: the rate limit counts each message and reason separately', async (t) => {
  const { log, lines, clock } = createLog('debug');
  for (let i = 0; i < 100; i++) {
    log.debug?.('vote not counted', { reason: 'duplicate' });
    log.debug?.('vote not counted', { reason: 'a later vote is known' });
  }
  t.equal(lines.length, 20);
  clock.ms = 1000;
  log.debug?.('vote not counted', { reason: 'duplicate' });
  t.match(JSON.parse(lines[20]!), { leftOut: 90 });
});

t.test('log: messages without end share one rate limit, and so one entry in memory', async (t) => {
  const { log, lines } = createLog('info');
  for (let i = 0; i < 5000; i++) log({ level: 'info', message: `message ${i}` });
  t.equal(lines.length, 1010);
});

t.test('trace: replicas are named by consenter id, and repetitions are left out', async (t) => {
  const { log, lines } = createLog('debug');
  const trace = createTrace(consenters, log)!;
  const waiting = { reason: 'batches are missing', sequence: 7 };
  for (let tick = 0; tick < 5; tick++) trace('no vote', waiting);
  trace('no vote', { ...waiting, reason: 'another proposal was decided' });
  trace('batch not ready', { reason: 'too few replicas attest it', origin: 1, replica: 0 });
  t.match(
    lines.map((line) => JSON.parse(line)),
    [
      { reason: 'batches are missing', sequence: 7 },
      { reason: 'another proposal was decided', sequence: 7 },
      { orderer: 11, origin: 12 },
    ],
  );
  t.equal(lines.length, 3);
});

t.test('log: a text of others cannot act on a terminal, or disguise itself', async (t) => {
  const { log, lines } = createLog('info');
  const text = 'é\u001b[2J\u009b2J\u202e';
  log({
    level: 'warn',
    message: text,
    why: text,
    peers: [{ version: text, id: 3 }],
    at: new Date(0),
  });
  const escaped = 'é\\x1b[2J\\xc2\\x9b2J\\xe2\\x80\\xae';
  t.has(JSON.parse(lines[0]!), {
    message: escaped,
    why: escaped,
    peers: [{ version: escaped, id: 3 }],
    at: '1970-01-01T00:00:00.000Z',
  });
  const plain = 'a\n'.repeat(2_000);
  log({ level: 'warn', message: plain + '\u001b'.repeat(1e6) });
  t.equal(
    JSON.parse(lines[1]!).message,
    `${plain}${'\\x1b'.repeat(1_000)}…`,
    'its work has a bound',
  );
});
