/**
 * Lets V8 optimise a function after about a hundred calls, instead of several thousand. Most code of
 * a server runs once for each block, so that by default it would run unoptimised for minutes under
 * light load.
 *
 * V8 optimises a function that has used up its *budget* of executed bytecode a number of times. By
 * default it also copies functions of up to 460 bytes into each caller, which takes most of its time.
 * That makes a small block a tenth faster, because a call with cold caches is expensive. A large block
 * gains nothing by it, and the compiler would take a fifth of the throughput in the first minute.
 *
 * The flags hold for all threads. They are those of Node 20: later versions keep their defaults.
 */
import { setFlagsFromString } from 'node:v8';

const hasFlags = process.versions.v8.startsWith('11.');
const inlinedBytesMax = { 'small-blocks': 460, 'large-blocks': 60 } as const;
type Load = keyof typeof inlinedBytesMax;
let isEarly = false;

function setFlags(budgetsPerFunction: number, load: Load): void {
  if (!hasFlags) return;
  setFlagsFromString('--interrupt-budget=1500');
  setFlagsFromString(`--max-inlined-bytecode-size=${inlinedBytesMax[load]}`);
  setFlagsFromString(`--ticks-before-optimization=${budgetsPerFunction}`);
}

/**
 * Call at the start of a process: a function keeps the budget that it has. Until `optimiseEarly`, V8
 * compiles about as much as by default, which suits a process that is idle or fetches a chain.
 */
export function prepareEarlyOptimisation(): void {
  setFlags(135, 'large-blocks');
}

/** Call when there is load. Further calls do nothing. */
export function optimiseEarly(load: Load = 'small-blocks'): void {
  if (!isEarly) setFlags(3, load);
  isEarly = true;
}
