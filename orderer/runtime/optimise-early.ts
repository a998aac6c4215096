import { setFlagsFromString } from 'node:v8';

/**
 * Lets V8 optimise a function after about a hundred calls, instead of several thousand. Most code of
 * a server runs once for each block, so that by default it would run unoptimised for minutes under
 * light load. Call it at the start of the process; it holds for all threads.
 *
 * The flag is that of Node 20. Later versions have other ones, and keep their defaults.
 */
export function optimiseEarly(): void {
  if (process.versions.v8.startsWith('11.')) setFlagsFromString('--interrupt-budget=1500');
}
