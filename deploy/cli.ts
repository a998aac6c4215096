/** The executable `verbatim`: the commands of `cli/`, and the benchmarks. */
import { commandGroups } from '../cli/commands/command-groups.ts';
import { main } from '../cli/main.ts';

main({ ...commandGroups, bench: () => import('../bench/bench.ts') });
