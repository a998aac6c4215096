/**
 * Lets V8 optimise a function after about a hundred calls, instead of several thousand. Most code of
 * a server runs once for each block, so that by default it would run unoptimised for minutes under
 * light load.
 *
 * Node 20 optimises a function that has used up its *budget* of executed bytecode a number of times. By
 * default it also copies up to 920 bytes of called functions into each caller, which takes most of its time.
 * That makes a small block a tenth faster, because a call with cold caches is expensive. A large block
 * gains nothing by it, and the compiler would take a fifth of the throughput in the first minute.
 *
 * Node 22 to 24 give a function a single budget, so they optimise early from the start, until the blocks
 * turn out to be large. The flags hold for all threads. Other versions keep their defaults, because V8
 * prints an error for a flag that it does not know.
 */
import { setFlagsFromString } from 'node:v8';

const nodeVersion = Number.parseInt(process.versions.node, 10);
const hasCallCounts = nodeVersion >= 22 && nodeVersion <= 24;
const callsUntilOptimised = { 'small-blocks': 300, 'large-blocks': 3000 } as const;
const inlinedBytesMax = { 'small-blocks': 920, 'large-blocks': 120 } as const;
type Load = keyof typeof inlinedBytesMax;
let isEarly = false;

function setBudgets(budgetsPerFunction: number, load: Load): void {
  setFlagsFromString('--interrupt-budget=1500');
  // Otherwise the first pass of each loop is compiled once more.
  setFlagsFromString('--no-turbo-loop-peeling');
  // The limit for a single function, `--max-inlined-bytecode-size`, must stay as it is. A compilation on
  // another thread checks it twice, and aborts the process if it has fallen in between.
  setFlagsFromString(`--max-inlined-bytecode-size-cumulative=${inlinedBytesMax[load]}`);
  setFlagsFromString(`--ticks-before-optimization=${budgetsPerFunction}`);
}

function setCallCounts(load: Load): void {
  setFlagsFromString('--invocation-count-for-maglev=100');
  setFlagsFromString('--minimum-invocations-after-ic-update=50');
  setFlagsFromString(`--invocation-count-for-turbofan=${callsUntilOptimised[load]}`);
}

/**
 * Call at the start of a process: a function keeps the budget that it has. Until `optimiseEarly`, Node 20
 * compiles about as much as by default, which suits a process that is idle or fetches a chain.
 */
export function prepareEarlyOptimisation(): void {
  if (nodeVersion === 20) setBudgets(135, 'large-blocks');
  else if (hasCallCounts) setCallCounts('small-blocks');
}

/** Call when there is load. Further calls do nothing. */
export function optimiseEarly(load: Load = 'small-blocks'): void {
  if (isEarly) return;
  isEarly = true;
  if (nodeVersion === 20) setBudgets(3, load);
  else if (hasCallCounts) setCallCounts(load);
}
