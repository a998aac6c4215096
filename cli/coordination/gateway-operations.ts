/** The operations port of a gateway, and `verbatim coordination probe`, which asks it. */
import { Command } from 'commander';
import { Failure } from '../../base/failure.ts';
import { escapeControls } from '../../coordination/chain/log.ts';
import type { Address } from '../../coordination/client/link.ts';
import type { GatewayView } from '../../coordination/gateway/view.ts';
import { listen } from '../../orderer/host/listen.ts';
import { sendText } from '../../orderer/host/operations/management-server.ts';
import { MetricRegistry } from '../../orderer/host/operations/metric-registry.ts';
import {
  createOperationsServer,
  metricsRoute,
  type OperationsRoutes,
} from '../../orderer/host/operations/operations-server.ts';
import type { Log } from '../../orderer/observability/log.ts';
import { probe } from '../machine/probe.ts';
import { exampleHelp } from '../terminal/output.ts';
import { withVariables } from './chain-options.ts';
import type { GatewayFiles } from './gateway-files.ts';
import { parseOperationsListen } from './gateway-flags.ts';
import { gatewayMetrics } from './gateway-metrics.ts';

/** `getView`: undefined while the gateway reads its snapshot. Rejects as `listen` does. */
export async function openOperations(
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
  new Command('probe'),
  new Command().requiredOption(
    '--operations-listen <address>',
    'the address that the gateway was started with',
    parseOperationsListen,
  ),
)
  .description('exit with 0 if a gateway on this machine is ready')
  .option('--live', 'if it responds, ready or not')
  .addHelpText('after', exampleHelp('verbatim coordination probe --operations-listen 9181'))
  .action(async ({ operationsListen, live = false }) => {
    const problem = `The gateway does not respond at port ${operationsListen.port}`;
    const { isGood, body } = await probe(operationsListen, { live }, problem);
    if (!isGood)
      throw new Failure('failed', `The gateway does not serve: ${escapeControls(body.trim())}.`);
    console.log(`The gateway is ${live ? 'running' : 'ready'}.`);
  });
