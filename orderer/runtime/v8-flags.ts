/**
 * The flags of V8 for orderers and gateways. They hold for all threads, and never change while the process
 * runs: V8 can abort if a flag changes during a compilation. The few flags that V8 reads before any code
 * runs must be options of Node (`nodeOptions` in `cli/machine/launch.ts`).
 *
 * Most code of a server runs once for each block, so that by default it would stay unoptimised for minutes
 * under light load. These flags let V8 optimise a function much earlier. With one client on
 * Node 22 and 24, an orderer then takes 17 to 28 % less CPU time once it is warm, and 40 to 60 % more in the
 * first seconds. On Node 20 it takes 8 % less once it is warm, and 50 % more at first.
 */
import { setFlagsFromString } from 'node:v8';

/** V8 prints an error for a flag that it does not know, so each flag names the versions of Node that have it. */
const flags: readonly { readonly flag: string; readonly nodeVersions?: readonly number[] }[] = [
  // A full garbage collection runs only when the heap has grown to three times the live size. By default,
  // the buffers of blocks trigger it so often that lists in the default network take 12 % more CPU time.
  { flag: '--heap-growing-percent=200' },
  // A function is optimised when it has executed this many bytes of bytecode three times. A lower number
  // gains nothing more, and compiles code that runs only during the start.
  { flag: '--interrupt-budget=16000', nodeVersions: [20] },
  // Otherwise the first pass of each loop is compiled once more.
  { flag: '--no-turbo-loop-peeling', nodeVersions: [20] },
  // Later versions count calls, and have two optimising compilers.
  { flag: '--invocation-count-for-maglev=100', nodeVersions: [22, 23, 24] },
  { flag: '--invocation-count-for-turbofan=300', nodeVersions: [22, 23, 24] },
  { flag: '--minimum-invocations-after-ic-update=50', nodeVersions: [22, 23, 24] },
];

/** Call once, at the start of a process: a function that has run keeps its limits for optimisation. */
export function setV8Flags(): void {
  const nodeVersion = Number.parseInt(process.versions.node, 10);
  for (const { flag, nodeVersions } of flags)
    if (nodeVersions === undefined || nodeVersions.includes(nodeVersion)) setFlagsFromString(flag);
}
