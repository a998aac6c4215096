/** The commands that change a running network are killed at their steps, and repeated. */
import t from 'tap';
import { runTable } from '../killed-commands/run-table.ts';
import { runningTables } from '../killed-commands/running.ts';

for (const table of runningTables)
  t.test(`killed commands: ${table.title}`, (t) => runTable(t, table));
