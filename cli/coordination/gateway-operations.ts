import type { Server } from 'node:http';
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
import { probe } from '../machine/probe.ts';
import { Failure } from '../terminal/failure.ts';
import { exampleHelp } from '../terminal/output.ts';
import { withVariables } from './chain-options.ts';
import { parseOperationsListen } from './gateway-flags.ts';

export type OperationsPort = {
  readonly metrics: MetricSource;
  /** Undefined if the gateway serves. */
  whyNotServing(): string | undefined;
};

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

type ProbeFlags = { readonly operationsListen: Address; readonly live?: boolean };

async function probeGateway({ operationsListen, live = false }: ProbeFlags): Promise<void> {
  const problem = `The gateway does not respond at port ${operationsListen.port}`;
  const { isGood, body } = await probe(operationsListen, { live }, problem);
  if (!isGood)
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
  .action(probeGateway);
