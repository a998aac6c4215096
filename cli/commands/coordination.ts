/** `verbatim coordination`: runs a gateway of the coordination service, and is a client of it. */
import { probeCommand, startCommand } from '../coordination/gateway-commands.ts';
import { lockCommands } from '../coordination/lock-commands.ts';
import { nodeCommands } from '../coordination/node-commands.ts';
import { operatorCommands } from '../coordination/operator-commands.ts';
import { defineCommand } from '../terminal/output.ts';

const coordination = defineCommand(
  'coordination',
  "the coordination service: ZooKeeper's interface, locks and elections",
  'verbatim coordination start',
  'verbatim coordination create /greeting hello',
  'verbatim coordination lock /locks/backup -- ./backup.sh',
).enablePositionalOptions();

for (const command of [
  startCommand,
  ...nodeCommands,
  ...lockCommands,
  probeCommand,
  ...operatorCommands,
])
  coordination.addCommand(command);

export const commands = [coordination];
