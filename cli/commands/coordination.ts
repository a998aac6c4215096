/** `verbatim coordination`: runs a gateway of the coordination service, and is a client of it. */
import { Command } from 'commander';
import { startCommand } from '../coordination/gateway-commands.ts';
import { probeCommand } from '../coordination/gateway-operations.ts';
import { importCommand } from '../coordination/import-command.ts';
import { limitsCommand } from '../coordination/limits-command.ts';
import { lockCommands } from '../coordination/lock-commands.ts';
import { nodeCommands } from '../coordination/node-commands.ts';
import { snapshotCommand } from '../coordination/snapshot-command.ts';
import { exampleHelp } from '../terminal/output.ts';

const coordination = new Command('coordination')
  .description("the coordination service: ZooKeeper's interface, locks and elections")
  .enablePositionalOptions()
  .addHelpText(
    'after',
    exampleHelp(
      'verbatim coordination start',
      'verbatim coordination create /greeting hello',
      'verbatim coordination lock /locks/backup -- ./backup.sh',
    ),
  );

const operatorCommands = [probeCommand, limitsCommand, snapshotCommand, importCommand];
for (const command of [startCommand, ...nodeCommands, ...lockCommands, ...operatorCommands])
  coordination.addCommand(command);

export const commands = [coordination];
