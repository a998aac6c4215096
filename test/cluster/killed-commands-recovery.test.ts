/** The commands that recover a network, or start one in another way, are killed at their steps, and repeated. */
import t from 'tap';
import { runTable } from '../killed-commands/run-table.ts';
import { recoveryTables } from '../killed-commands/running.ts';

for (const table of recoveryTables)
  t.test(`killed commands: ${table.title}`, (t) => runTable(t, table));
