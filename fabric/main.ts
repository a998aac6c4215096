/**
 * The executable `orderer`, in the place of Fabric's own: `orderer start` (the default) and
 * `orderer version`. Reads `orderer.yaml` and writes the log to standard error.
 */
import type { Socket } from 'node:net';
import { Metrics } from '../orderer/host/operations/metric-registry.ts';
import type { LogLevel } from '../orderer/observability/log.ts';
import { describeError, LogOutput } from '../orderer/observability/log-output.ts';
import { prepareEarlyOptimisation } from '../orderer/runtime/optimise-early.ts';
import { SharedPorts } from '../orderer/transport/shared-port.ts';
import { openRegistrar } from './channels/registrar.ts';
import { createLogs } from './operations/log.ts';
import { createLogFormat, type LogFormat } from './operations/log-format.ts';
import { LogLevels } from './operations/log-levels.ts';
import { describeVersion, readVersion } from './operations/version.ts';
import { type OpenChannels, startOrderer } from './orderer.ts';
import { loadOrdererSettings } from './settings/orderer-settings.ts';

const usage = `usage: orderer [<command>]

Commands:
  start*   Start the orderer node
  version  Show version information

Settings: orderer.yaml in FABRIC_CFG_PATH, and ORDERER_* environment variables.
`;
/** After this time a stop exits at once. Everything certified is on disk by then. */
const stopTimeoutMs = 9_000;

/** Opens the channels of the ledger folder, each with a thread of its own. */
function channelOpener(logLevel: LogLevel): OpenChannels {
  return async (options) => {
    const ports = new SharedPorts();
    const registrar = await openRegistrar({ ...options, logLevel, ports });
    return Object.assign(registrar, {
      createPort: (onClient: (socket: Socket) => void, timeoutMs: number) =>
        ports.createServer(onClient, timeoutMs),
    });
  };
}

async function start(): Promise<void> {
  prepareEarlyOptimisation();
  const output = new LogOutput(process.stderr.fd);
  const levels = new LogLevels();
  const metrics = new Metrics();
  const { FABRIC_LOGGING_SPEC: spec = '', FABRIC_LOGGING_FORMAT: format = '' } = process.env;
  const write = (line: string): void => output.write(line);
  const logs = createLogs({ levels, metrics, format: selectFormat(format), write });
  const log = logs('orderer.common.server');
  const fail = (error: unknown): never => {
    output.writeError(`orderer failed: ${describeError(error)}\n`);
    process.exit(1);
  };
  // By default SIGUSR1 opens the debugger of Node on a port.
  process.on('SIGUSR1', () => {});
  try {
    levels.activate(spec);
    const version = readVersion();
    const settings = loadOrdererSettings(process.env);
    log({ level: 'info', message: 'starting', settings: settings.file, ...version });
    const openChannels = channelOpener(
      levels.isEnabled('orderer.consensus', 'debug') ? 'debug' : 'info',
    );
    const starting = startOrderer({ settings, openChannels, logs, levels, metrics, version });
    let stopping = false;
    const stop = (signal: NodeJS.Signals): void => {
      if (stopping) return;
      stopping = true;
      log({ level: 'info', message: 'stopping', signal });
      setTimeout(() => process.exit(0), stopTimeoutMs).unref();
      starting.then((orderer) => orderer.close()).then(() => process.exit(0), fail);
    };
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, stop);
    const reload = (): void => {
      output.reopen();
      starting
        .then((orderer) => orderer.reload())
        .then(
          () =>
            log({ level: 'info', message: 'log opened again, identity and TLS files read again' }),
          (error) =>
            log({
              level: 'error',
              message: 'identity and TLS files not changed',
              why: describeError(error),
            }),
        );
    };
    // A closed terminal ends the process, unless the log goes elsewhere, as with nohup.
    process.on('SIGHUP', (signal) => (process.stderr.isTTY ? stop(signal) : reload()));
    const { addresses } = await starting;
    for (const [server, { address, port }] of Object.entries(addresses))
      log({ level: 'info', message: `${server} server listens`, address, port });
    log({ level: 'info', message: 'Beginning to serve requests' });
  } catch (error) {
    fail(error);
  }
}

function selectFormat(text: string): LogFormat {
  try {
    return createLogFormat(text);
  } catch (error) {
    process.stderr.write(`orderer: FABRIC_LOGGING_FORMAT: ${describeError(error)}\n`);
    process.exit(1);
  }
}

const [command = 'start', ...others] = process.argv.slice(2);
if (['help', '--help', '-h'].includes(command)) process.stdout.write(usage);
else if (command === 'version') process.stdout.write(describeVersion(readVersion()));
else if (command === 'start' && others.length === 0) await start();
else {
  process.stderr.write(`orderer: unexpected ${others[0] ?? command}, try --help\n`);
  process.exitCode = 1;
}
