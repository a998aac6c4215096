/**
 * Lets V8 optimise a function after about a hundred calls, instead of several thousand. Most code of
 * a server runs once for each block, so that by default it would run unoptimised for minutes under
 * light load.
 *
 * V8 optimises a function that has used up its *budget* of executed bytecode a number of times.
 *
 * The flags hold for all threads. They are those of Node 20: later versions keep their defaults.
 */
import { setFlagsFromString } from 'node:v8';

const hasFlags = process.versions.v8.startsWith('11.');
let isEarly = false;

function setFlags(budgetsPerFunction: number): void {
  if (!hasFlags) return;
  setFlagsFromString('--interrupt-budget=1500');
  setFlagsFromString(`--ticks-before-optimization=${budgetsPerFunction}`);
}

/**
 * Call at the start of a process: a function keeps the budget that it has. Until `optimiseEarly`, V8
 * compiles about as much as by default, which suits a process that is idle or fetches a chain.
 */
export function prepareEarlyOptimisation(): void {
  setFlags(135);
}

/** Call when there is load. Further calls do nothing. */
export function optimiseEarly(): void {
  if (!isEarly) setFlags(3);
  isEarly = true;
}
