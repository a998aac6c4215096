/** The commands that change a running network for Fabric are killed at their steps, and repeated. */
import { fabricTables } from '../killed-commands/fabric.ts';
import { runTables } from '../killed-commands/run-tables.ts';

runTables(fabricTables);
