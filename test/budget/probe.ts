/**
 * Loaded into each thread of an orderer before its program. Whenever `lockstep.ts` resumes the process, the
 * probe reads a `Command` from a file, sets the clock, and begins or ends its counts.
 */
import { openSync, readSync, writeFileSync } from 'node:fs';
import { Session } from 'node:inspector';
import { GCProfiler, getHeapSpaceStatistics, type HeapSpaceStatistics } from 'node:v8';
import { BroadcastChannel, isMainThread, threadId } from 'node:worker_threads';
import { setTime } from './virtual-clock.ts';

/** The file has these two numbers. `isCounting` is 1 or 0. */
export type Command = { readonly timeMs: number; readonly isCounting: number };

export type ThreadCounts = {
  /** By `<file>:<function>`. Node's own functions are left out, because they differ between its versions. */
  readonly calls: Record<string, number>;
  /** In V8's space for new objects. Compiled code, and the memory of larger byte arrays, lie outside of it. */
  readonly allocatedBytes: number;
};

const commandFile = process.env['BUDGET_COMMAND_FILE'] as string;

const session = new Session();
session.connect();
session.post('Profiler.enable');
// This also keeps V8 from optimising, which would remove allocations at moments that vary.
session.post('Profiler.startPreciseCoverage', { callCount: true });

/** The calls since the last time. A session in the same thread answers at once. */
function takeCalls(): ThreadCounts['calls'] {
  const calls: Record<string, number> = {};
  session.post('Profiler.takePreciseCoverage', (error, coverage) => {
    if (error) throw error;
    for (const { url, functions } of coverage.result) {
      if (!url.startsWith('file:') || url.includes('/out/test/')) continue;
      const file = url.replace(/^.*\/(out|node_modules)\//, '');
      for (const { functionName, ranges } of functions) {
        const name = `${file}:${functionName}`;
        calls[name] = (calls[name] ?? 0) + ranges[0]!.count;
      }
    }
  });
  return calls;
}

const readUsedBytes = (): number =>
  getHeapSpaceStatistics().find((space) => space.space_name === 'new_space')!.space_used_size;

const usedBytesIn = (heap: { heapSpaceStatistics: HeapSpaceStatistics[] }): number =>
  heap.heapSpaceStatistics.find((space) => space.spaceName === 'new_space')!.spaceUsedSize;

/** Returns the function that ends the counts. */
function beginCounts(): () => ThreadCounts {
  takeCalls();
  const collections = new GCProfiler();
  collections.start();
  const usedBytes = readUsedBytes();
  return () => {
    let allocatedBytes = readUsedBytes() - usedBytes;
    for (const { beforeGC, afterGC } of collections.stop().statistics)
      allocatedBytes += usedBytesIn(beforeGC) - usedBytesIn(afterGC);
    return { allocatedBytes, calls: takeCalls() };
  };
}

let endCounts: (() => ThreadCounts) | undefined;

function execute({ timeMs, isCounting }: Command): void {
  if (isCounting) endCounts ??= beginCounts();
  else if (endCounts !== undefined) {
    writeFileSync(`${commandFile}.${process.pid}.${threadId}`, JSON.stringify(endCounts()));
    endCounts = undefined;
  }
  setTime(timeMs);
}

const threads = new BroadcastChannel('budget');
if (isMainThread) {
  const [descriptor, numbers] = [openSync(commandFile, 'r'), new Float64Array(2)];
  process.on('SIGCONT', () => {
    readSync(descriptor, numbers, 0, numbers.byteLength, 0);
    const command = { timeMs: numbers[0]!, isCounting: numbers[1]! };
    execute(command);
    threads.postMessage(command);
  });
} else threads.onmessage = (message) => execute((message as { data: Command }).data);
