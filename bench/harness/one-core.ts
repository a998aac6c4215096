/** Confines processes of a benchmark to one core, so that it can compare one core with all. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';

/**
 * With `orderers`, the load has another core for itself, which it lacks when the orderers use all cores.
 * With `all`, it shares the core of the orderers, as on a machine that has only one.
 */
export const confinements = ['orderers', 'all'] as const;

/** To the first core that this process may use. Later threads inherit that. */
export function confineToOneCore(pids: readonly number[]): void {
  const core = /^Cpus_allowed_list:\s*(\d+)/m.exec(readFileSync('/proc/self/status', 'utf8'))![1]!;
  for (const pid of pids)
    execFileSync('taskset', ['--all-tasks', '--cpu-list', '--pid', core, `${pid}`]);
}
