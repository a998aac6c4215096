/** `verbatim coordination start` runs a gateway, and `verbatim coordination probe` asks its operations port. */

import { Command } from 'commander';
import { Failure } from '../../base/failure.ts';
import { formatAddress } from '../../base/text.ts';
import { version } from '../../base/version.ts';
import { escapeControls } from '../../coordination/chain/log.ts';
import type { Address } from '../../coordination/client/link.ts';
import type { Gateway, GatewayOptions } from '../../coordination/gateway/gateway.ts';
import { runGateway } from '../../coordination/gateway/run-gateway.ts';
import type { GatewayView } from '../../coordination/gateway/view.ts';
import { listen } from '../../orderer/host/listen.ts';
import { sendText } from '../../orderer/host/operations/management-server.ts';
import { MetricRegistry } from '../../orderer/host/operations/metric-registry.ts';
import {
  createOperationsServer,
  metricsRoute,
  type OperationsRoutes,
} from '../../orderer/host/operations/operations-server.ts';
import { jsonLog, type Log } from '../../orderer/observability/log.ts';
import { setV8Flags } from '../../orderer/runtime/v8-flags.ts';
import { probe } from '../machine/probe.ts';
import { explainListen, isLoopbackHost, waitForStopSignal } from '../terminal/listen.ts';
import { defineCommand } from '../terminal/output.ts';
import { chainCommand, followerOptions, withVariables } from './chain-options.ts';
import { type GatewayFiles, openGatewayFiles } from './gateway-files.ts';
import { parseOperationsListen, type StartFlags, startFlags } from './gateway-flags.ts';
import { gatewayMetrics } from './gateway-metrics.ts';

const defaultListen: Address = { host: '127.0.0.1', port: 2181 };
const fileCheckIntervalMs = 1_000;
/** After this time, a gateway that is not ready says why. */
const hintDelayMs = 3_000;

function checkFlags(flags: StartFlags): void {
  if (flags.minSessionTimeout > flags.maxSessionTimeout)
    throw new Failure('usage', '--min-session-timeout is above --max-session-timeout.');
  if ((flags.requireSasl || flags.saslSuperUsers) && flags.saslUsers === undefined)
    throw new Failure('usage', '--require-sasl and --sasl-super-users need --sasl-users.');
}

async function gatewayOptions(
  flags: StartFlags,
  { tls, users }: GatewayFiles,
  log: Log,
): Promise<GatewayOptions> {
  const options = await followerOptions(flags, log);
  return {
    ...options,
    probes: options.orderers.map((orderer) => (signal) => orderer.state(signal)),
    listen: flags.listen ?? defaultListen,
    version,
    getTls: tls && (() => tls.live.get()),
    sasl: users && {
      passwordOf: (user) => users.live.get().get(user),
      superUsers: flags.saslSuperUsers,
      isRequired: flags.requireSasl,
    },
    superDigest: flags.superDigest,
    remoteWords: flags.remoteWords,
    timeoutMs: { min: flags.minSessionTimeout, max: flags.maxSessionTimeout },
    connectionsMax: flags.maxConnections,
    connectionsPerAddressMax: flags.maxConnectionsPerAddress,
    watchBytesMax: flags.maxWatchBytes,
    bufferedBytesMax: flags.maxBufferedBytes,
    reapIntervalMs: flags.reapInterval,
  };
}

async function start(flags: StartFlags): Promise<void> {
  checkFlags(flags);
  // A log on a full disk or a closed pipe must not end the gateway.
  process.stderr.on('error', () => {});
  const log = jsonLog('info', (line) => process.stderr.write(line));
  let gateway: Gateway | undefined;
  const files = openGatewayFiles(flags, log);
  setV8Flags();
  const stopped = waitForStopSignal();
  // First: a large snapshot takes longer than a liveness probe waits.
  if (flags.operationsListen)
    await openOperations(flags.operationsListen, () => gateway?.view, files, log).catch(
      explainListen(flags.operationsListen, '--operations-listen'),
    );
  const options = await gatewayOptions(flags, files, log);
  setInterval(() => {
    for (const file of [files.tls, files.users]) file?.live.get();
  }, fileCheckIntervalMs);
  await runGateway(options, stopped, (started) => {
    gateway = started;
    if (started !== undefined) announce(started, options.listen);
  }).catch(explainListen(options.listen, '--listen'));
}

function announce(gateway: Gateway, { host }: Address): void {
  const hint = setTimeout(() => {
    const why = gateway.view.readiness.whyNotServing;
    if (why !== undefined) console.error(`${why[0]!.toUpperCase()}${why.slice(1)}.`);
  }, hintDelayMs);
  void gateway.follower.recovery.prepared.then(() => clearTimeout(hint));
  void gateway.ready.then(() => {
    clearTimeout(hint);
    const { head, state } = gateway.follower.appliedChain;
    const address = formatAddress({ host, port: gateway.port });
    if (head.config.settings.writers === 'anyone')
      console.error(
        'Warning: this channel has writers=anyone, so that an orderer can write as a gateway.',
      );
    if (!isLoopbackHost(host))
      console.error(
        'Warning: clients on other machines have to trust this gateway and the network to it.',
      );
    console.log(
      `Gateway ready at ${address}: ${state.tree.size} nodes, ${head.height} blocks. Ctrl-C stops it.`,
    );
  });
}

export const startCommand = withVariables(
  chainCommand(
    'start',
    "run a gateway: it serves ZooKeeper's clients, and verifies every block itself",
    'verbatim coordination start --listen 127.0.0.1:2182',
    'VERBATIM_API=host1:8001,host2:8001,host3:8001,host4:8001 verbatim coordination start --genesis genesis.block --key key.pem',
  ),
  startFlags,
).action(start);

/** `getView`: undefined while the gateway reads its snapshot. Rejects as `listen` does. */
async function openOperations(
  address: Address,
  getView: () => GatewayView | undefined,
  files: GatewayFiles,
  log: Log,
): Promise<void> {
  const metrics = new MetricRegistry();
  metrics.add(() => gatewayMetrics(getView(), files));
  const routes: OperationsRoutes = {
    'GET /metrics': metricsRoute(metrics),
    'GET /readyz': {
      serve(_request, response) {
        const view = getView();
        const why = view ? view.readiness.whyNotServing : 'the gateway reads its snapshot';
        sendText(response, why === undefined ? 200 : 503, why ?? 'ready');
      },
    },
  };
  const server = createOperationsServer({ routes, log });
  const { port } = await listen(server, address, '--operations-listen', log);
  log({ level: 'info', message: 'operations port open', port });
}

export const probeCommand = withVariables(
  defineCommand(
    'probe',
    'exit with 0 if a gateway on this machine is ready',
    'verbatim coordination probe --operations-listen 9181',
  ),
  new Command().requiredOption(
    '--operations-listen <address>',
    'the address that the gateway was started with',
    parseOperationsListen,
  ),
)
  .option('--live', 'if it responds, ready or not')
  .action(async ({ operationsListen, live = false }) => {
    const problem = `The gateway does not respond at port ${operationsListen.port}`;
    const { isGood, body } = await probe(operationsListen, { live }, problem);
    if (!isGood)
      throw new Failure('failed', `The gateway does not serve: ${escapeControls(body.trim())}.`);
    console.log(`The gateway is ${live ? 'running' : 'ready'}.`);
  });
