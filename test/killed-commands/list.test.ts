/** A new command must be added to a table of `cluster/killed-commands`, or to `other-commands.ts`. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { CommandUnknownOpts } from 'commander';
import t from 'tap';
import { commandGroups } from '../../cli/commands/command-groups.ts';
import { root } from '../support/sources.ts';
import { fabricTables } from './fabric.ts';
import { changingNoFiles, killedElsewhere } from './other-commands.ts';
import { recoveryTables, runningTables } from './running.ts';
import { stoppedTables } from './stopped.ts';

/** A command with subcommands may have an action of its own. */
function listNames(command: CommandUnknownOpts, name: string): string[] {
  const inner = command.commands.flatMap((each) => listNames(each, `${name} ${each.name()}`));
  return Reflect.get(command, '_actionHandler') ? [name, ...inner] : inner;
}

t.test('killed commands: each command is killed by a test, or changes no files', async (t) => {
  const names: string[] = [];
  for (const [name, load] of Object.entries(commandGroups))
    names.push(...listNames((await load()).commands.find((each) => each.name() === name)!, name));
  const inTables = [...stoppedTables, ...runningTables, ...recoveryTables, ...fabricTables]
    .flatMap(({ rows }) => rows)
    .map(({ line }) => names.findLast((name) => `${line} `.startsWith(`${name} `)) ?? line);
  const others = [changingNoFiles, ...Object.values(killedElsewhere)]
    .flatMap((list) => list.split(','))
    .map((name) => name.trim());
  t.strictSame([...new Set(inTables), ...others].sort(), names.sort());
  for (const test of Object.keys(killedElsewhere))
    t.ok(existsSync(join(root, `test/${test}.test.ts`)), test);
});
