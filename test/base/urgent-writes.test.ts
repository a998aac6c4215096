/** The policy with a thread and a clock of the test, and the native thread with real files. */
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import t from 'tap';
import { ShortWriteError, UrgentWrites } from '../../base/io/urgent-writes.ts';
import { nativeWriteThread, type WriteThread } from '../../native/system.ts';

const page = new Uint8Array(4096).fill(7);

/** `write` returns where the bytes were written. The loop is idle for `idleMs` before it. */
function createWrites(threadResult: WriteThread['write'] = () => page.length) {
  const time = { now: 0, idle: 0 };
  let durationMs = 0;
  let place = '';
  const thread: WriteThread = {
    shareCallersCores() {},
    write(...args) {
      place = 'thread';
      time.now += durationMs;
      return threadResult(...args);
    },
  };
  const writeInPool = async (): Promise<void> => {
    place = 'pool';
    time.now += durationMs;
  };
  const writes = new UrgentWrites(thread, { now: () => time.now, idle: () => time.idle });
  return async (idleMs: number, takesMs: number, offset = 0): Promise<string> => {
    time.idle += idleMs;
    durationMs = takesMs;
    await writes.write(3, offset, page, writeInPool);
    return place;
  };
}

t.test('urgent writes: a saturated event loop stops waiting', async (t) => {
  const write = createWrites();
  const places = [await write(1000, 1)];
  for (let i = 0; i < 9; i++) places.push(await write(0, 1));
  t.strictSame(places, [...Array(8).fill('thread'), 'pool', 'pool']);
  t.equal(await write(0.25, 1), 'thread', 'until it is idle again');
});

t.test('urgent writes: a slow disk is not waited for', async (t) => {
  const write = createWrites(() => Promise.resolve(page.length));
  const places: string[] = [];
  for (const takesMs of [50, 5, 1, 1]) places.push(await write(10, takesMs));
  t.strictSame(places, ['thread', 'pool', 'pool', 'thread']);
});

t.test('urgent writes: the pool writes what the thread cannot', async (t) => {
  t.equal(await createWrites(() => undefined)(10, 1), 'pool', 'the thread is busy');
  t.equal(await createWrites()(10, 1, 2 ** 32), 'pool', 'the offset is too high');
});

t.test('urgent writes: errors and short writes reach the caller', async (t) => {
  const full = { code: 'ENOSPC', errno: -28, message: 'ENOSPC: no space left on device, write' };
  await t.rejects(createWrites(() => -28)(10, 1), full);
  await t.rejects(createWrites(() => Promise.resolve(-28))(10, 1), full);
  const short = { message: 'only 512 of 4096 bytes were written' };
  await t.rejects(createWrites(() => 512)(10, 1), short);
  const thrown = await createWrites(() => 512)(10, 1).catch((error: unknown) => error);
  t.ok(thrown instanceof ShortWriteError);
  await t.rejects(createWrites(() => Promise.resolve(512))(10, 1), short);
});

t.test('urgent writes: a quick write needs no promise, and rarely the idle time', async (t) => {
  const time = { now: 0, idleReads: 0 };
  const write = (): number => {
    time.now += 0.25;
    return page.length;
  };
  const writes = new UrgentWrites(
    { write, shareCallersCores() {} },
    { now: () => time.now, idle: () => 10 * ++time.idleReads },
  );
  const results = Array.from({ length: 64 }, () => writes.write(3, 0, page, Promise.reject));
  t.strictSame(new Set(results), new Set([undefined]));
  t.equal(time.idleReads, 2);
});

const longWaitMicros = 60_000_000;

t.test('write thread: writes at the offset, and returns errors', async (t) => {
  const path = join(t.testdir(), 'file');
  const [descriptor, full] = [openSync(path, 'w'), openSync('/dev/full', 'w')];
  t.teardown(() => [descriptor, full].forEach(closeSync));
  const thread = nativeWriteThread()!;
  t.equal(thread.write(descriptor, 2, Uint8Array.of(1, 2), longWaitMicros), 2);
  t.strictSame([...readFileSync(path)], [0, 0, 1, 2]);
  t.equal(thread.write(full, 0, page, longWaitMicros), -28);
  t.throws(() => thread.write(-1, 0, page, 0), RangeError);
});

t.test('write thread: a write that outlasts the wait is completed later', async (t) => {
  const path = join(t.testdir(), 'file');
  const descriptor = openSync(path, 'w');
  t.teardown(() => closeSync(descriptor));
  const thread = nativeWriteThread()!;
  const large = new Uint8Array(8 << 20).fill(9);
  // Repeated in the rare case that the first write ends before the second begins.
  for (let isBusy = false; !isBusy;) {
    const first = thread.write(descriptor, 0, large, 0);
    const second = thread.write(descriptor, 0, page, 0);
    isBusy = second === undefined;
    if (isBusy) t.type(first, Promise);
    t.equal(await first, large.length);
    await second;
  }
  t.ok(readFileSync(path).equals(large), 'a busy thread writes nothing');
  t.equal(thread.write(descriptor, 0, page, longWaitMicros), page.length);
});

t.test('write thread: a worker can end during a write', async (t) => {
  const descriptor = openSync(join(t.testdir(), 'file'), 'w');
  t.teardown(() => closeSync(descriptor));
  const module = new URL('../../native/system.js', import.meta.url).href;
  const program = `import(${JSON.stringify(module)}).then(async ({ nativeWriteThread }) => {
    const thread = nativeWriteThread();
    require('node:worker_threads').parentPort.postMessage('writing');
    for (;;) await thread.write(${descriptor}, 0, new Uint8Array(1 << 22), 0);
  })`;
  for (let round = 0; round < 20; round++) {
    const worker = new Worker(program, { eval: true });
    await once(worker, 'message');
    t.equal(await worker.terminate(), 1);
  }
});
