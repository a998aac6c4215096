/** The counter's process: `main.js --home FOLDER [--socket PATH]`. It runs until SIGINT or SIGTERM. */
import { parseArgs } from 'node:util';
import { defaultSocketOf, OpenFolder } from './folder.ts';
import { serve } from './server.ts';

/** As in the command line `verbatim`. */
const exitCodes = { failed: 1, configuration: 3 } as const;

function log(level: 'info' | 'warn', message: string, fields: object = {}): void {
  console.log(JSON.stringify({ time: new Date().toISOString(), level, message, ...fields }));
}

function exit(code: number, event: string, error: unknown): never {
  console.error(`${event}: ${(error as Error).message}.`);
  process.exit(code);
}

async function run(): Promise<void> {
  const options = { home: { type: 'string' }, socket: { type: 'string' } } as const;
  const { home, socket } = parseArgs({ options }).values;
  if (!home) throw new Error('the option --home must name its folder');
  const path = socket ?? defaultSocketOf(home);
  const stopRequested = new Promise((onSignal) => {
    process.on('SIGINT', onSignal).on('SIGTERM', onSignal);
  });

  const counters = await OpenFolder.open(home);
  if (counters.loss !== undefined) {
    const cause = `its state is ${counters.loss}`;
    log('warn', `counter has a new instance in all channels: ${cause}`, counters.member);
  }
  const onFailure = (error: unknown): never =>
    exit(
      exitCodes.failed,
      `The counter stopped, because it cannot write its state in ${home}`,
      error,
    );
  const stop = await serve({ counters, path, onFailure }).catch(async (error) => {
    await counters.close();
    throw error;
  });
  log('info', 'counter started', { socket: path, ...counters.member });

  await stopRequested;
  stop();
  await counters.close().catch(onFailure);
  log('info', 'counter stopped');
}

// Other users get no access to the sockets, not even for the moment before their mode is set.
process.umask(0o077);
// By default SIGUSR1 opens the debugger of Node on a port, and SIGHUP ends the process.
process.on('SIGUSR1', () => {}).on('SIGHUP', () => {});
// A log that cannot be written must not end the counter.
process.stdout.on('error', () => {});

run().catch((error) => exit(exitCodes.configuration, 'The counter did not start', error));
