/** The commands that change a running network for Fabric are killed at their steps, and repeated. */
import t from 'tap';
import { fabricTables } from '../killed-commands/fabric.ts';
import { runTable } from '../killed-commands/run-table.ts';

for (const table of fabricTables)
  t.test(`killed commands: ${table.title}`, (t) => runTable(t, table));
