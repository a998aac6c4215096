/** What the tests share that kill the commands of a consortium with the channels main and trade. */
import { basename, dirname } from 'node:path';
import { findLitter } from '../killed-commands/files.ts';
import { verbatim } from '../networks/command-line.ts';
import { type Server, untilReady } from '../networks/consortium.ts';
import { runWithInterruptions } from '../networks/interruptions.ts';

export const interrupt = ({ home }: Server, ...args: string[]): Promise<string> =>
  runWithInterruptions(`${home}.steps`, (environment) =>
    verbatim(args, { ...environment, VERBATIM_HOME: home }),
  );

/** Also kills at the finer steps. Throws if the command leaves litter on the server, or beside the proposals. */
export async function interruptFinely({ home }: Server, ...args: string[]): Promise<string> {
  const output = await runWithInterruptions(`${home}.steps`, (environment) =>
    verbatim(args, { ...environment, VERBATIM_HOME: home, VERBATIM_TEST_STRIDE: '1' }),
  );
  // The key of a card waits in that folder until the orderer is installed.
  const litter = findLitter(dirname(home)).filter((path) => basename(path) !== 'orderer.new');
  if (litter.length > 0) throw new Error(`verbatim ${args[0]} has left ${litter.join(', ')}`);
  return output;
}

export const addressOf = ({ apiPort, transportPort }: Server): string[] =>
  `--host 127.0.0.1 --api-port ${apiPort} --transport-port ${transportPort}`.split(' ');

export async function requireOrderingInBothChannels(server: Server): Promise<void> {
  await untilReady(server, 4);
  for (const channel of ['main', 'trade'])
    await server.require(['submit', '--channel', channel], 'data');
}
