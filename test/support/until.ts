/** Waits for a condition that no event announces. */
import { setTimeout as sleep } from 'node:timers/promises';

/** It looks less often as the wait grows. The time limit is that of the test file. */
export async function until(isTrue: () => unknown): Promise<void> {
  const startMs = performance.now();
  while (!(await isTrue())) await sleep(Math.min(100, (performance.now() - startMs) / 10));
}
