/** The operations port of a gateway, and `verbatim coordination probe`, which asks it. */
import { once } from 'node:events';
import { get, type IncomingMessage, type Server } from 'node:http';
import { text } from 'node:stream/consumers';
import { Command } from 'commander';
import { createHttpServer } from '../../api/http/http-server.ts';
import { defaultLimits } from '../../api/http/limits.ts';
import type { Metric } from '../../api/port.ts';
import { escapeControls } from '../../coordination/chain/log.ts';
import type { Address } from '../../coordination/client/link.ts';
import { formatMetrics } from '../../orderer/host/operations/operations-server.ts';
import { errorCode, Failure } from '../terminal/failure.ts';
import { exampleHelp } from '../terminal/output.ts';
import { withVariables } from './chain-options.ts';
import { parseOperationsListen } from './gateway-flags.ts';

export type OperationsPort = {
  metrics(): readonly Metric[];
  /** Undefined if the gateway serves. */
  whyNotServing(): string | undefined;
};

const limits = {
  ...defaultLimits,
  headersTimeoutMs: 5_000,
  requestTimeoutMs: 5_000,
  connectionsMax: 200,
};
const probeTimeoutMs = 4_000;

function answer(port: OperationsPort, path: string): readonly [status: number, body: string] {
  if (path === '/metrics') return [200, formatMetrics(port.metrics())];
  if (path === '/livez') return [200, 'running\n'];
  if (path !== '/readyz') return [404, 'Not found. Use GET /metrics, /livez or /readyz.\n'];
  const why = port.whyNotServing();
  return why === undefined ? [200, 'ready\n'] : [503, `${why}\n`];
}

/** The caller calls `listen`. */
export const createGatewayOperations = (port: OperationsPort): Server =>
  createHttpServer(limits, ({ method, url = '' }, response) => {
    const path = method === 'GET' || method === 'HEAD' ? url.split('?', 1)[0]! : '';
    const [status, body] = answer(port, path);
    const type = `text/plain; ${path === '/metrics' ? 'version=0.0.4; ' : ''}charset=utf-8`;
    response.writeHead(status, { 'content-type': type, 'cache-control': 'no-store' }).end(body);
  });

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
