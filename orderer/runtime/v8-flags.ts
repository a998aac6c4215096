/**
 * The flags of V8 for orderers and gateways. They hold for all threads, and never change while the process
 * runs: V8 can abort if a flag changes during a compilation. The few flags that V8 reads before any code
 * runs must be options of Node (`nodeOptions` in `cli/machine/launch.ts`).
 *
 * No flag makes V8 optimise earlier. That would save a lone client 13 to 28 % of the CPU time after a
 * minute, but the compiler would take a whole core after each start. The first transactions would then
 * take 1.7 times as long on Node 20, and three times as long on Node 22 and 24.
 */
import { setFlagsFromString } from 'node:v8';

// The only WebAssembly is the HTTP parser of `fetch`, with which commands and orderers ask other orderers. Optimising
// it would add 5 % to the CPU time of an orderer's start, and a third to the time of `verbatim submit`.
const fetchFlags = ['--no-wasm-dynamic-tiering', '--no-wasm-tier-up'];

const flags = [
  // A full garbage collection runs only when the heap has grown to three times the live size. By default,
  // the buffers of blocks trigger it so often that lists in the default network take 12 % more CPU time.
  '--heap-growing-percent=200',
  // A function gets simple machine code at its first call, and is never interpreted. Without that, a lone
  // transaction in the first second takes 1.3 times as long.
  '--always-sparkplug',
  ...fetchFlags,
];

/** Call once, at the start of a process. */
export function setV8Flags(): void {
  for (const flag of flags) setFlagsFromString(flag);
}

/** For commands, which end too soon to gain by the other flags. Call it before the first request. */
export function setFetchFlags(): void {
  for (const flag of fetchFlags) setFlagsFromString(flag);
}
