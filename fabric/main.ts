/**
 * The executable `orderer`, in the place of Fabric's own: `orderer start` (the default) and
 * `orderer version`. Reads `orderer.yaml` and writes the log to standard error.
 */
import { MetricRegistry } from '../orderer/host/operations/metric-registry.ts';
import { runProcess } from '../orderer/host/process.ts';
import { describeError, LogOutput } from '../orderer/observability/log-output.ts';
import { HandshakeBudget } from '../orderer/transport/handshake-budget.ts';
import { SharedPorts } from '../orderer/transport/shared-port.ts';
import { openRegistrar } from './channels/registrar.ts';
import { handshakesPerHeartbeatMax } from './hsm/shares.ts';
import { createLogs } from './operations/log.ts';
import { createLogFormat, type LogFormat } from './operations/log-format.ts';
import { LogLevels } from './operations/log-levels.ts';
import { describeVersion, readVersion } from './operations/version.ts';
import { startOrderer } from './orderer.ts';
import { loadOrdererSettings, readOrdererSettings } from './settings/orderer-settings.ts';

const usage = `usage: orderer [<command>]

Commands:
  start*   Start the orderer node
  version  Show version information

Settings: orderer.yaml in FABRIC_CFG_PATH, and ORDERER_* environment variables.
`;

const output = new LogOutput(process.stderr.fd);

function start() {
  const { FABRIC_LOGGING_SPEC: spec = '', FABRIC_LOGGING_FORMAT: format = '' } = process.env;
  const levels = new LogLevels();
  levels.activate(spec);
  const metrics = new MetricRegistry();
  const write = (line: string): void => output.write(line);
  const logs = createLogs({ levels, metrics, format: selectFormat(format), write });
  const log = logs('orderer.common.server');
  const version = readVersion();
  const settings = loadOrdererSettings(process.env);
  log({ level: 'info', message: 'starting', settings: settings.file, ...version });
  const handshakes = settings.token && new HandshakeBudget(handshakesPerHeartbeatMax);
  const starting = startOrderer({
    settings,
    readSettings: (previous) => readOrdererSettings(settings.file, process.env, previous).host,
    openChannels: (options) =>
      openRegistrar({ ...options, ports: new SharedPorts(undefined, handshakes) }),
    logs,
    levels,
    metrics,
    version,
  }).then((orderer) => {
    for (const [server, { address, port }] of Object.entries(orderer.addresses))
      log({ level: 'info', message: `${server} server listens`, address, port });
    log({ level: 'info', message: 'Beginning to serve requests' });
    return orderer;
  });
  return { log, starting };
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
else if (command === 'start' && others.length === 0) {
  await runProcess({
    output,
    errorPrefix: 'orderer failed: ',
    // Fabric's orderer has no other code for a failure.
    settingsExitCode: 1,
    outlivesTerminal: !process.stderr.isTTY,
    start,
  });
} else {
  process.stderr.write(`orderer: unexpected ${others[0] ?? command}, try --help\n`);
  process.exitCode = 1;
}
