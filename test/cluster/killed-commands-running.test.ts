/** The commands that change a running network are killed at their steps, and repeated. */
import { runTables } from '../killed-commands/run-tables.ts';
import { runningTables } from '../killed-commands/running.ts';

runTables(runningTables);
