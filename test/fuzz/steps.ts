/**
 * Counts the work of a parser in steps, which unlike time are the same on every machine. A step is
 *
 * - a function or block of the product's code that runs, as V8's coverage counts them;
 * - a step of a regular expression (`backtracking.ts`);
 * - 64 bytes of a buffer that is allocated, and so also of a copy.
 *
 * V8 counts blocks only in functions that first run after this module was loaded.
 */
import { Session } from 'node:inspector/promises';
import { countSteps } from './backtracking.ts';

const bytesPerStep = 64;

const session = new Session();
session.connect();
await session.post('Profiler.enable');
await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });

const testFolder = new URL('..', import.meta.url).href;
const productFolder = new URL('../..', import.meta.url).href;

/** The steps of `action`. Regular expressions are no longer followed above `stepsMax`. */
export async function measureSteps(
  action: () => void | Promise<void>,
  stepsMax: number,
): Promise<number> {
  let steps = 0;
  const { exec } = RegExp.prototype;
  const { alloc, allocUnsafe, allocUnsafeSlow, from } = Buffer;
  const counted = <F extends (...parameters: never[]) => Buffer>(create: F): F =>
    ((...parameters: never[]) => {
      const buffer = create(...parameters);
      // A view of existing memory costs nothing.
      if (buffer.buffer !== parameters[0]) steps += buffer.length / bytesPerStep;
      return buffer;
    }) as F;
  await takeBlockCount();
  // `test`, `match`, `replace` and `split` call `exec` once it is replaced.
  RegExp.prototype.exec = function (text) {
    const start = this.global || this.sticky ? this.lastIndex : 0;
    steps += countSteps(this, String(text), start, stepsMax + 1 - steps);
    // V8 could need years for it.
    return steps > stepsMax ? null : exec.call(this, text);
  };
  // `Buffer.concat` calls `allocUnsafe`.
  Object.assign(Buffer, {
    alloc: counted(alloc),
    allocUnsafe: counted(allocUnsafe),
    allocUnsafeSlow: counted(allocUnsafeSlow),
    from: counted(from),
  });
  try {
    await action();
  } finally {
    RegExp.prototype.exec = exec;
    Object.assign(Buffer, { alloc, allocUnsafe, allocUnsafeSlow, from });
  }
  return Math.ceil(steps) + (await takeBlockCount());
}

/** Functions and blocks that have run since the last call. */
async function takeBlockCount(): Promise<number> {
  const { result } = await session.post('Profiler.takePreciseCoverage');
  return result
    .filter(({ url }) => url.startsWith(productFolder) && !url.startsWith(testFolder))
    .flatMap(({ functions }) => functions.flatMap(({ ranges }) => ranges))
    .reduce((sum, { count }) => sum + count, 0);
}
