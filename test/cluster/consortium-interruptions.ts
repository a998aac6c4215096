/** What the tests share that kill the commands of a consortium with the channels main and trade. */
import { verbatim } from '../support/command-line.ts';
import { type Server, untilReady } from '../support/consortium.ts';
import { runWithInterruptions } from '../support/interruptions.ts';

export const interrupt = ({ home }: Server, ...args: string[]): Promise<string> =>
  runWithInterruptions(`${home}.steps`, (environment) =>
    verbatim(args, { ...environment, VERBATIM_HOME: home }),
  );

export const addressOf = ({ apiPort, transportPort }: Server): string[] =>
  `--host 127.0.0.1 --api-port ${apiPort} --transport-port ${transportPort}`.split(' ');

export async function requireOrderingInBothChannels(server: Server): Promise<void> {
  await untilReady(server, 4);
  for (const channel of ['main', 'trade'])
    await server.require(['submit', '--channel', channel], 'data');
}
