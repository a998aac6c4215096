/** The operations port of a gateway, and `verbatim coordination probe`, which asks it. */
import { once } from 'node:events';
import { get, type IncomingMessage, type Server } from 'node:http';
import { text } from 'node:stream/consumers';
import { Command } from 'commander';
import { escapeControls } from '../../coordination/chain/log.ts';
import type { Address } from '../../coordination/client/link.ts';
import { sendText } from '../../orderer/host/operations/management-server.ts';
import {
  MetricRegistry,
  type MetricSource,
} from '../../orderer/host/operations/metric-registry.ts';
import {
  createOperationsServer,
  metricsRoute,
  type OperationsRoutes,
} from '../../orderer/host/operations/operations-server.ts';
import type { Log } from '../../orderer/observability/log.ts';
import { errorCode, Failure } from '../terminal/failure.ts';
import { exampleHelp } from '../terminal/output.ts';
import { withVariables } from './chain-options.ts';
import { parseOperationsListen } from './gateway-flags.ts';

export type OperationsPort = {
  readonly metrics: MetricSource;
  /** Undefined if the gateway serves. */
  whyNotServing(): string | undefined;
};

const probeTimeoutMs = 4_000;

/** The caller calls `listen`. */
export function createGatewayOperations(port: OperationsPort, log: Log): Server {
  const metrics = new MetricRegistry();
  metrics.add(port.metrics);
  const routes: OperationsRoutes = {
    'GET /metrics': metricsRoute(metrics),
    'GET /livez': { serve: (_request, response) => sendText(response, 200, 'running') },
    'GET /readyz': {
      serve(_request, response) {
        const why = port.whyNotServing();
        sendText(response, why === undefined ? 200 : 503, why ?? 'ready');
      },
    },
  };
  const notFoundText = 'Not found. Use GET /metrics, /livez or /readyz.';
  return createOperationsServer({ routes, notFoundText, log });
}

type ProbeFlags = { readonly operationsListen: Address; readonly live?: true };

/** Its failures have the exit code 1: Docker reserves the others. */
async function probe({ operationsListen: { host, port }, live }: ProbeFlags): Promise<void> {
  const request = get({
    host: { '0.0.0.0': '127.0.0.1', '::': '::1' }[host] ?? host,
    port,
    path: live ? '/livez' : '/readyz',
    signal: AbortSignal.timeout(probeTimeoutMs),
  });
  const read = async (): Promise<readonly [number | undefined, string]> => {
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    return [response.statusCode, await text(response)];
  };
  const [status, body] = await read().catch((error: Error) => {
    const why = error.name === 'AbortError' ? 'timeout' : (errorCode(error) ?? error.message);
    throw new Failure('failed', `The gateway does not respond at port ${port}: ${why}.`);
  });
  if (status !== 200)
    throw new Failure('failed', `The gateway does not serve: ${escapeControls(body.trim())}.`);
  console.log(`The gateway is ${live ? 'running' : 'ready'}.`);
}

export const probeCommand = withVariables(new Command('probe'), (command) =>
  command.requiredOption(
    '--operations-listen <address>',
    'the address that the gateway was started with',
    parseOperationsListen,
  ),
)
  .description('exit with 0 if a gateway on this machine is ready')
  .option('--live', 'if it responds, ready or not')
  .addHelpText('after', exampleHelp('verbatim coordination probe --operations-listen 9181'))
  .action(probe);
