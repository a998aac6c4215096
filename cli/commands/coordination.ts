/** `verbatim coordination`: runs a gateway of the coordination service, and is a client of it. */
import { Command } from 'commander';
import { probeCommand, startCommand } from '../coordination/gateway-commands.ts';
import { lockCommands } from '../coordination/lock-commands.ts';
import { nodeCommands } from '../coordination/node-commands.ts';
import { operatorCommands } from '../coordination/operator-commands.ts';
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

for (const command of [
  startCommand,
  ...nodeCommands,
  ...lockCommands,
  probeCommand,
  ...operatorCommands,
])
  coordination.addCommand(command);

export const commands = [coordination];
