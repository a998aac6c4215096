import { EventEmitter, once } from 'node:events';
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { askCounter, CounterClient } from '../../counter/client.ts';
import { FieldWriter } from '../../counter/fields.ts';
import type { CounterAnswer, CounterCall, CounterStatus } from '../../counter/interface.ts';
import { decodeAnswer, encodeRequest, frameOf, requestBytesMax } from '../../counter/messages.ts';
import { createCounter, defaultSocketOf } from '../../counter/process/folder.ts';
import { serve } from '../../counter/process/server.ts';
import { connectTo } from '../../counter/process/socket-path.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { start } from './counter-process.ts';
import { channel, digestOf, epochWith, openCounters, reportOf } from './counters.ts';

const propose = { kind: 'propose', digests: [digestOf(0xaa)] } as const;
const identify = { kind: 'identify' } as const;

function connect(t: Test, socket: string) {
  const changes = new EventEmitter();
  const onChange = () => changes.emit('change');
  const client = new CounterClient({ socket, channel, onChange, heartbeatMs: 50 });
  // The client's timers do not keep a process alive.
  const alive = setInterval(() => {}, 1000);
  t.teardown(() => {
    client.close();
    clearInterval(alive);
  });
  const call = (call: CounterCall) => new Promise<CounterAnswer>((done) => client.call(call, done));
  const untilStatus = async (pattern: RegExp): Promise<CounterStatus> => {
    while (!pattern.test(JSON.stringify(client.status))) await once(changes, 'change');
    return client.status;
  };
  return { call, untilStatus };
}

t.test('counter process: continues after a kill, and is alone on its files', async (t) => {
  // The path of the socket is longer than the kernel's limit.
  const home = join(await makeTempFolder(t), 'x'.repeat(120));
  const member = await createCounter(home);
  const socket = defaultSocketOf(home);
  const { call, untilStatus } = connect(t, socket);
  await untilStatus(/no process listens at/);
  const opened = call({ kind: 'open', epoch: epochWith([member]) });
  const first = start(t, '--home', home);
  t.hasStrict(reportOf(await opened), { sequence: 100 }, 'a call waits for the counter');
  t.match(await untilStatus(/"reachable/), { identity: { ...member, userId: process.geteuid!() } });
  t.equal(statSync(socket).mode & 0o777, 0o660, 'only for its user and its group');
  t.hasStrict(reportOf(await call(propose)), { sequence: 101 });

  const second = start(t, '--home', home, '--socket', join(home, 'other'));
  t.match(await second.exit, {
    code: 3,
    stderr: /not start: another process/,
  });

  first.child.kill('SIGSTOP');
  const underWay = call(propose);
  await untilStatus(/does not answer/);
  first.child.kill('SIGKILL');
  await first.exit;
  const third = start(t, '--home', home);
  t.hasStrict(reportOf(await underWay), { sequence: 102 });

  third.child.kill('SIGTERM');
  t.strictSame(await third.exit, { code: 0, stderr: '' });
  t.strictSame(readdirSync(home).sort(), ['key.pem', 'state']);
});

t.test('counter process: exits without a report if its state cannot be kept', async (t) => {
  const home = await makeTempFolder(t);
  const member = await createCounter(home);
  const { call, untilStatus } = connect(t, defaultSocketOf(home));
  const first = start(t, '--home', home);
  await call({ kind: 'open', epoch: epochWith([member]) });
  rmSync(join(home, 'state'));
  const underWay = call(propose);
  t.match(await first.exit, { code: 1, stderr: /cannot write its state.*removed or replaced/ });
  t.match(await start(t, '--home', home).started, /new instance.*is missing/);
  t.strictSame(await underWay, { kind: 'refusal', code: 'no-epoch' });
  t.notMatch(await untilStatus(/"reachable/), { identity: { instance: member.instance } });
});

/** A server whose counter refuses everything, and whose disk is `sync`. */
async function serveFake(t: Test, sync: () => void = () => {}) {
  const path = join(await makeTempFolder(t), 'socket');
  const failures: unknown[] = [];
  const counters = { call: () => ({ kind: 'refusal', code: 'full' }) as const, sync };
  const options = { counters, path, onFailure: (error: unknown) => failures.push(error) };
  t.teardown(await serve(options));
  return { path, options, failures };
}

/** The answer to these bytes, or undefined if the server closes the connection. */
function send(socket: Socket, bytes: Uint8Array): Promise<CounterAnswer | undefined> {
  return new Promise((onEnd) => {
    socket.once('data', (data: Buffer) => onEnd(decodeAnswer(data.subarray(4))));
    socket.once('close', () => onEnd(undefined)).write(bytes);
  });
}

const request = frameOf(encodeRequest({ channel, call: propose }));

t.test('counter server: no answer leaves before the sync, or after one has failed', async (t) => {
  const { path, failures } = await serveFake(t, () => {
    throw new Error('the disk has failed');
  });
  t.equal(await send(await connectTo(path), request), undefined);
  t.match(failures, [{ message: 'the disk has failed' }]);
  await t.rejects(askCounter(path, channel, identify), /no process listens/);
});

t.test('counter server: refuses bad input, and serves the others', async (t) => {
  const { path, options } = await serveFake(t);
  const socket = await connectTo(path);
  for (const message of [Uint8Array.of(), Uint8Array.of(99, 1, 97), request.subarray(4, -1)])
    t.strictSame(await send(socket, frameOf(message)), { kind: 'refusal', code: 'malformed' });
  const tooLong = new FieldWriter().u32(requestBytesMax + 1).finish();
  for (const bytes of [tooLong, Buffer.concat([request, request])])
    t.equal(await send(await connectTo(path), bytes), undefined);
  t.strictSame(await send(socket, request), { kind: 'refusal', code: 'full' });

  await t.rejects(serve(options), /another process listens at/);
  writeFileSync(`${path}.txt`, 'kept');
  await t.rejects(serve({ ...options, path: `${path}.txt` }), /not a socket/);
  t.equal(readFileSync(`${path}.txt`, 'utf8'), 'kept');
});

t.test('counter client: a call waits while the counter of another orderer answers', async (t) => {
  const path = join(await makeTempFolder(t), 'socket');
  const { epoch, counters } = openCounters(2);
  const serveCounter = (replica: number) =>
    serve({
      counters: { call: ({ call }) => counters[replica]!.call(call), sync() {} },
      path,
      onFailure: t.threw,
    });
  const { state } = counters[1]!;
  let stop = await serveCounter(0);
  t.teardown(() => stop());
  const { call, untilStatus } = connect(t, path);
  await call({ kind: 'open', epoch });
  await call(propose);
  stop();
  const waiting = call(propose);
  stop = await serveCounter(1);
  await untilStatus(new RegExp(epoch.members[1]!.key));
  await call(identify);
  t.equal(counters[1]!.state, state, 'the other counter is unchanged');
  stop();
  stop = await serveCounter(0);
  t.match(await waiting, { report: { replica: 0, sequence: 102 } });
});
