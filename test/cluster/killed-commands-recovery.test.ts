/** The commands that recover a network, or run counters, are killed at their steps, and repeated. */
import { runTables } from '../killed-commands/run-tables.ts';
import { recoveryTables } from '../killed-commands/running.ts';

runTables(recoveryTables);
