/** `verbatim coordination`, on a real network. */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { attempt } from '../../base/attempt.ts';
import { startNetwork } from '../coordination/processes.ts';
import { connectClient } from '../coordination/service.ts';
import { commandLine, verbatim } from '../networks/command-line.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { until } from '../support/until.ts';

const service = await startNetwork(t, 'crash');
const flags = ['--min-session-timeout', '2000'];
const [first, second] = await Promise.all([
  service.startGateway(flags),
  service.startGateway(flags),
]);
const environment = { ...service.environment, VERBATIM_GATEWAYS: first.address };

const run = (args: string, input?: Uint8Array) =>
  verbatim(['coordination', ...args.split(' ')], environment, input);
const output = async (args: string): Promise<string> => (await run(args)).stdout;

/** Resolves when the command has printed its first line. */
async function start(...args: readonly string[]) {
  const env = { ...process.env, ...environment };
  const child = spawn(process.execPath, [commandLine, 'coordination', ...args], { env });
  t.teardown(() => child.kill('SIGKILL'));
  const exit = once(child, 'exit');
  const [line] = await once(child.stdout, 'data');
  return { child, exit, line: String(line).trim() };
}

t.test('coordination commands: create, read, change, watch and delete nodes', async (t) => {
  t.equal(await output('create -p /app/greeting hello'), '/app/greeting\n');
  t.equal(
    (await run('create -s /app/job- -', Uint8Array.of(0xff, 0))).stdout,
    '/app/job-0000000001\n',
  );
  t.equal(await output('set /app/greeting grüß --if-version 0'), '1\n');
  const [data, binary, list, all, stat, stale, missing, invalid, changes] = await Promise.all([
    output(`get /app/greeting --server ${second.address}`),
    output('get --json /app/job-0000000001'),
    output('ls /app'),
    output('ls -R /'),
    output('stat /app'),
    run('set /app/greeting x --if-version 0'),
    run('get /none'),
    run('get app'),
    output('watch /app/greeting --from 0 --count 2'),
  ]);
  t.equal(data, 'grüß');
  t.match(JSON.parse(binary), { base64: '/wA=', stat: { dataLength: 2 } });
  t.equal(list, 'greeting\njob-0000000001\n');
  t.match(all, /^\/app\n\/app\/greeting\n.*\n\/zookeeper\n/);
  t.match(stat, /^numChildren +2$/m);
  t.match(stale, { code: 7, stderr: /\/app\/greeting: .*\(bad-version\)/ });
  t.match(missing, { code: 1, stderr: 'no-node' });
  t.match(invalid, { code: 7, stderr: 'slash' });
  t.match(changes, /^\d+ created \/app\/greeting "hello"\n\d+ changed \/app\/greeting "grüß"\n$/);
  t.match(await run('rm /app'), { code: 7, stderr: 'not-empty' });
  t.match(await run('rm -r /app'), { code: 0 });
  t.equal(await output('ls'), 'zookeeper\n');
});

t.test('coordination commands: a lock passes on when its holder is killed', async (t) => {
  const holder = await start('elect', '/leader', '--name', 'one', '--session-timeout', '2000');
  const [, token] = /token (\d+)/.exec(holder.line) ?? [];
  const [leader, locks, sessions, late] = await Promise.all([
    output('elect /leader --show'),
    output('locks --json'),
    output('sessions'),
    run('lock /leader --timeout 1 -- true'),
  ]);
  t.equal(leader, `one ${token}\n`);
  t.match(JSON.parse(locks), [{ path: '/leader', token: Number(token), holder: 'one' }]);
  t.match(sessions, /2000 ms +1$/m);
  t.match(late, { code: 5, stderr: 'still held' });
  holder.child.kill('SIGKILL');
  const script = 'echo $VERBATIM_FENCING_TOKEN; exit 9';
  const next = await start('lock', '/leader', '--server', second.address, '--', 'sh', '-c', script);
  t.ok(Number(next.line) > Number(token));
  t.strictSame(await next.exit, [9, null]);
  t.match(await run('lock /leader -- no-such-program'), { code: 1, stderr: 'no such program' });
  t.equal(await output('locks'), 'No locks are held.\n');
});

t.test("coordination commands: print no control characters of other clients' data", async (t) => {
  const client = await connectClient(t, [first]);
  const { path } = await client.elect('/escaped', '\x1b\x7f\x9b2J');
  const commands = ['elect /escaped --show', 'locks', `watch ${path} --from 0 --count 1`];
  for (const text of await Promise.all(commands.map(output)))
    t.match(text, '\\u001b\\u007f\\u009b2J');
});

t.test('coordination commands: a command has ended before its lock passes on', async (t) => {
  const script = 'trap "" TERM; sleep 600 & echo $!; wait';
  const holder = await start(
    'lock',
    '/guarded',
    '--session-timeout',
    '4000',
    '--',
    'sh',
    '-c',
    script,
  );
  const other = await connectClient(t, [second]);
  first.process.kill('SIGSTOP');
  await other.lock('/guarded');
  first.process.kill('SIGCONT');
  t.strictSame(await holder.exit, [1, null]);
  await until(() => !existsSync(`/proc/${holder.line}/fd/0`));
});

t.test('coordination commands: a command and its children end with a killed holder', async (t) => {
  const script = 'trap "" TERM HUP; (sleep 600 & echo $$ $!; wait) & wait';
  const holder = await start('lock', '/killed', '--', 'sh', '-c', script);
  const findRunning = () => holder.line.split(' ').filter((pid) => existsSync(`/proc/${pid}/fd/1`));
  t.equal(findRunning().length, 2);
  holder.child.kill('SIGKILL');
  await until(() => findRunning().length === 0);
});

t.test('coordination commands: a command gets variables that a shell cannot name', async (t) => {
  process.env['log.level'] = 'all';
  t.equal(await output('lock /variables -- printenv log.level'), 'all\n');
  const program = join(await makeTempFolder(t), 'a=b');
  writeFileSync(program, '#!/bin/sh\necho started\nexec sleep 600', { mode: 0o700 });
  const secret = randomUUID();
  process.env['log.level'] = secret;
  const holder = await start('lock', '/variables', '--', program);
  delete process.env['log.level'];
  t.equal(holder.line, 'started', 'the name of a program is not taken for a variable');
  const commandLines = readdirSync('/proc').map((pid) =>
    attempt(() => readFileSync(`/proc/${pid}/cmdline`, 'utf8')),
  );
  t.notOk(commandLines.join().includes(secret), 'other users cannot read the value');
});

t.test('coordination commands: explain wrong use, and have examples', async (t) => {
  const names = 'start import ls get set create rm stat watch lock elect sessions locks'.split(' ');
  for (const help of await Promise.all(names.map((name) => output(`${name} --help`))))
    t.match(help, /^Example:\n {2}verbatim coordination \w+/m);
  const [inUse, tls, orderer, server] = await Promise.all([
    run(`start --listen ${first.address}`),
    run('start --tls-cert cert.pem'),
    run('start --msp OrdererMSP'),
    run('ls --server http://x'),
  ]);
  t.match(inUse, { code: 3, stderr: `Port ${first.port} ` });
  t.match(tls, { code: 2, stderr: 'TLS needs both' });
  t.match(orderer, { code: 3, stderr: 'key of a client' });
  t.match(server, { code: 2, stderr: 'list of gateways' });
  first.process.kill('SIGTERM');
  t.strictSame(await once(first.process, 'exit'), [0, null]);
  t.match(await run('ls'), { code: 4, stderr: '`verbatim coordination start`' });
});
