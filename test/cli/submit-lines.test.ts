/** `verbatim submit --lines`: lines as they arrive, their numbers, and repeats. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  copyFileSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import t, { type Test } from 'tap';
import { toHex } from '../../base/text.ts';
import { nonceOf, resolveRepeat } from '../../cli/client/submit-inputs.ts';
import { generateSigner } from '../../ledger/crypto/node.ts';
import { commandLine, verbatim } from '../networks/command-line.ts';
import { type FakeOptions, transactionIdOf, Writer } from '../support/fake-port.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { startTestApi } from '../support/test-api.ts';
import { until } from '../support/until.ts';

async function startOrderer(t: Test, options: FakeOptions = {}) {
  const { app, port, url } = await startTestApi(t, options);
  const home = await makeTempFolder(t);
  mkdirSync(join(home, 'client'));
  writeFileSync(join(home, 'client/key.pem'), generateSigner('ed25519').privateKeyPem, {
    mode: 0o600,
  });
  const environment = { VERBATIM_HOME: home, VERBATIM_API: url, VERBATIM_ASK_MEMBERS: 'false' };
  const words = ['submit', '--channel', 'main', '--lines'];
  return {
    home,
    environment,
    channel: port.main,
    run: (input: string, ...flags: string[]) => verbatim([...words, ...flags], environment, input),
    start(...flags: string[]) {
      const env = { ...process.env, ...environment };
      const child = spawn(process.execPath, [commandLine, ...words, ...flags], { env });
      t.teardown(() => child.kill());
      return child;
    },
    async stored(): Promise<string[]> {
      const response = await app.inject('/v1/transactions?from=1&decode=text');
      return response.json().map(({ data }: { data: string }) => data);
    },
  };
}

t.test('submit --lines: submits each line as it arrives, and names a rejected one', async (t) => {
  const { start, stored } = await startOrderer(t, { envelopeBytesMax: 1000 });
  const child = start();
  const closed = once(child, 'close');
  const tooLarge = 'x'.repeat(2000);
  child.stdin.write('one\n\nincom');
  t.match(String(await once(child.stdout, 'data')), /^[0-9a-f]{64} {2}block 1, index 0\n$/);
  child.stdin.write(`plete\n`);
  await once(child.stdout, 'data');
  child.stdin.write(`${tooLarge}\n`);
  t.match(
    String(await once(child.stderr, 'data')),
    /^Rejected: .*\(too-large\) .*line 4 .*standard input\n/,
  );
  child.stdin.end(`${tooLarge}\nlast`);
  t.match(await text(child.stderr), /line 5 of standard input/);
  t.strictSame(await closed, [7, null]);
  t.strictSame(await stored(), ['one', 'incomplete', 'last']);
});

t.test('submit --lines: a repeat with a key adds only what the chain lacks', async (t) => {
  const { run, stored, home } = await startOrderer(t);
  const ownKey = join(home, 'own.pem');
  writeFileSync(ownKey, generateSigner('p256').privateKeyPem, { mode: 0o600 });
  for (const signer of [[], ['--key', ownKey]]) {
    const flags = ['--idempotency-key', 'monday', ...signer];
    const first = await run('a\na\n', ...flags);
    const grown = await run('\ufeffa\r\na\r\nb', ...flags);
    t.match(grown, { code: 0, stderr: 'not doubled: 2.\n' });
    t.ok(grown.stdout.startsWith(first.stdout), 'with the ids and places of the first run');
  }
  const changed = await run('\nother\n', '--idempotency-key', 'monday', '--json');
  t.equal(changed.code, 7);
  t.match(JSON.parse(changed.stdout), { line: 2, problem: { code: 'idempotency-conflict' } });
  await run('a\n');
  t.strictSame(await stored(), ['a', 'a', 'b', 'a', 'a', 'b', 'a']);
});

t.test('submit --lines: a repeat waits for what an interrupted run has left', async (t) => {
  const { start, run, stored, channel } = await startOrderer(t, { sealing: 'by hand' });
  const child = start('--idempotency-key', 'k');
  child.stdin.write('a\nb\n');
  await until(() => channel.waitingSubmissions === 1);
  child.kill('SIGKILL');
  await until(() => channel.waitingSubmissions === 0);
  const repeat = run('a\nb\nc\n', '--idempotency-key', 'k');
  await until(() => channel.waitingSubmissions === 1);
  channel.seal();
  t.match(await repeat, { code: 0, stdout: /index 0\n.*index 1\n.*index 2\n$/ });
  t.strictSame(await stored(), ['a', 'b', 'c']);
});

t.test('submit --follow: orders each whole line once, across a rotation and a kill', async (t) => {
  const { start, run, stored, channel, home, environment } = await startOrderer(t, {
    sealing: 'by hand',
    envelopeBytesMax: 1000,
  });
  const [log, position] = [join(home, 'app.log'), join(home, 'app.position')];
  const flags = ['-f', log, '--idempotency-key', 'app', '--position', position];
  writeFileSync(log, 'a\n{"pay":10');
  const killed = start(...flags, '--follow');
  await until(() => channel.waitingSubmissions === 1);
  t.match(await run('', ...flags), { code: 1, stderr: /Another `verbatim submit`/ });
  killed.kill('SIGKILL');
  await until(() => channel.waitingSubmissions === 0);
  appendFileSync(log, `00}\n${'x'.repeat(2000)}\n \n`);
  copyFileSync(log, `${log}.1`);
  writeFileSync(log, 'a\nb\n');
  const sealing = setInterval(() => channel.seal(), 10);
  t.teardown(() => clearInterval(sealing));
  t.match(await run('', ...flags), { code: 7, stderr: /too-large\) in line 3 / });

  channel.rejectWith = 'not-a-writer';
  appendFileSync(log, 'c\n');
  t.match(await run('', ...flags), { code: 7, stderr: /stopped at line 3 .*not-a-writer/ });
  channel.rejectWith = 'not-a-consenter';
  const follower = start(...flags, '--follow', '--json');
  await once(follower.stderr, 'data');
  channel.rejectWith = undefined;
  t.match(JSON.parse(String(await once(follower.stdout, 'data'))), { line: 3, rotations: 1 });
  follower.kill('SIGKILL');
  await once(follower, 'close');
  const lines = ['a', '{"pay":1000}', 'a', 'b', 'c'];
  t.strictSame(await stored(), lines);
  const find = 'get tx --idempotency-key app --index 1 --line 2 --data'.split(' ');
  t.match(await verbatim(find, environment), { code: 0, stdout: /^b$/ });

  t.match(await run('', ...flags), { code: 0 });
  const kept = readFileSync(position, 'utf8');
  // As after a restore, the chain has another block under the number in the position.
  writeFileSync(position, kept.replace(/@\w{64}/g, `@${'0'.repeat(64)}`));
  const { code, stderr } = await run('', ...flags);
  t.equal(code, 7, 'the line that is too large is refused again');
  t.match(stderr, /^A restore has abandoned lines of .* sent again\.\n.*\n.*not doubled: 5\.\n$/);
  writeFileSync(position, kept);
  renameSync(log, `${log}.3`);
  writeFileSync(log, 'after a gap\n');
  rmSync(`${log}.1`);
  t.match(await run('', ...flags), { code: 1, stderr: /number 2 is gone/ });
  lines.push('after a gap');

  rmSync(position);
  writeFileSync(log, 'd\ne\nf\ng\nh\n');
  t.match(await run('', ...flags), { code: 7, stderr: /app.position was lost/ });
  t.match(await run('', '--follow', '-f', log), { code: 2, stderr: /--position app.position/ });
  t.strictSame(await stored(), lines);
});

t.test('get transactions: prints JSON data as it was submitted', async (t) => {
  const { channel, environment } = await startOrderer(t);
  const document = '{"account":12345678901234567890,"2":1.10,"1":"$&","1":1e400}';
  channel.extend(...[`${document}\n`, 'text'].map((data) => new Writer().envelope(data)));
  const { stdout } = await verbatim(
    'get transactions --from 1 --decode json'.split(' '),
    environment,
  );
  const [first = '', second = ''] = stdout.split('\n');
  t.ok(first.endsWith(`,"data":${document}}`), first);
  t.match(JSON.parse(second), { data: undefined, dataError: /is not JSON/ });
});

t.test('get receipt: a receipt that is larger than a pipe arrives whole', async (t) => {
  const { channel, environment } = await startOrderer(t);
  const envelope = new Writer().envelope('x'.repeat(300_000));
  channel.extend(envelope, new Writer().envelope('other'));
  // The reader begins only after the warning, which the command prints last.
  const words = [commandLine, 'get', 'receipt', transactionIdOf(envelope)];
  const child = spawn(process.execPath, words, { env: { ...process.env, ...environment } });
  await once(child.stderr, 'data');
  t.equal(JSON.parse(await text(child.stdout)).id, transactionIdOf(envelope));
});

t.test('repeat: the nonce of a line is the same in every version', async (t) => {
  const input = { data: new Uint8Array(), name: 'any', fileIndex: 0, line: 17 };
  t.equal(toHex(nonceOf('monday', input)), '34d14fc0d4973df4ac0e25e5a843bc8b51ebe242f6b130b6');
  t.not(toHex(nonceOf('monday', { ...input, fileIndex: 1 })), toHex(nonceOf('monday', input)));
});

t.test('repeat: is no duplicate unless its data was compared', async (t) => {
  const problem = { code: 'identity-conflict', detail: '' } as const;
  const conflict = { status: 409, id: 'ab', block: { number: '1', index: 0 }, problem };
  t.match(resolveRepeat(conflict), { status: 503, problem: { outcome: 'unknown' } });
  t.match(resolveRepeat({ ...conflict, problem: { ...problem, hasOtherData: true } }), {
    status: 409,
    problem: { code: 'idempotency-conflict' },
  });
});
