/** Reads the cores on which Linux may run a thread. */
import { readFileSync } from 'node:fs';

/** The ID of a process, or `self`, names its main thread. */
export function allowedCores(thread: number | string): number[] {
  const status = readFileSync(`/proc/${thread}/status`, 'utf8');
  const ranges = /^Cpus_allowed_list:\s*(.+)$/m.exec(status)![1]!.split(',');
  return ranges.flatMap((range) => {
    const [first = 0, last = first] = range.split('-').map(Number);
    return Array.from({ length: last - first + 1 }, (_, index) => first + index);
  });
}
