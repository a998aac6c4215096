import { existsSync, openSync, readdirSync, readFileSync } from 'node:fs';
import { getPriority, release, setPriority } from 'node:os';
import t from 'tap';
import { nativeWriteThread } from '../../native/system.ts';

function skipReason(): string | false {
  const isOld = release().localeCompare('6.12', 'en', { numeric: true }) < 0;
  return (isOld || !existsSync('/proc/self/sched')) && 'this kernel shows no time slices';
}

const readThreadFile = (id: number, name: string) =>
  readFileSync(`/proc/self/task/${id}/${name}`, 'utf8');
const sliceNsOf = (id: number) =>
  Number(/se\.slice\s*:\s*(\d+)/.exec(readThreadFile(id, 'sched'))![1]);

t.test("time slice: that of the journal's thread is short", { skip: skipReason() }, async (t) => {
  setPriority(Math.min(19, getPriority() + 1));
  const thread = nativeWriteThread()!;
  const write = () => thread.write(openSync('/dev/null', 'w'), 0, new Uint8Array(1), 1000);
  t.equal(await write(), 1, 'the thread has started');
  const threads = readdirSync('/proc/self/task').map(Number);
  const id = threads.find((id) => readThreadFile(id, 'comm') === 'journal\n')!;
  t.equal(sliceNsOf(id), 100_000);
  t.ok(sliceNsOf(process.pid) > 100_000, 'the main thread keeps its slice');
  t.equal(getPriority(id), getPriority(), 'the priority that an operator has set stays');
});
