/** Finds free TCP ports on this machine, and ports of orderers that other programs use. */
import { createServer } from 'node:net';
import { Failure } from '../../base/failure.ts';
import { idsUpTo, orderersMax } from './orderer-ids.ts';

/** The port of a REST orderer's metrics is this much higher than that of its API. */
export const operationsPortOffset = 100;

/** The ports of a REST orderer in a local network: those of its API and its metrics. */
export const restPorts = (basePort: number, id: number): readonly number[] => [
  basePort + id - 1,
  basePort + id - 1 + operationsPortOffset,
];

/** Returns the error of listening on this port, or undefined if the port is free. */
function portError(port: number): Promise<NodeJS.ErrnoException | undefined> {
  const server = createServer();
  return new Promise((resolve) => {
    server.once('error', resolve);
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(undefined)));
  });
}

/**
 * Returns a base port for which the ports of all orderers are free at the moment. `first`: the one
 * to try first, before random ones. `portsOf`: the ports of one orderer.
 */
export async function findFreeBasePort(
  orderers: number,
  first?: number,
  portsOf = restPorts,
): Promise<number> {
  // Above the ports that `fetch` refuses, and below those that the kernel uses for outgoing connections.
  const randomPort = (): number => 10_100 + Math.floor(Math.random() * 20_000);
  for (let basePort = first ?? randomPort(); ; basePort = randomPort()) {
    const ports = idsUpTo(orderers).flatMap((id) => portsOf(basePort, id));
    if (basePort > 65_000) continue;
    const errors = await Promise.all(ports.map(portError));
    if (errors.every((error) => error === undefined)) return basePort;
  }
}

type Ports = {
  readonly basePort: number;
  ports(basePort: number, id: number): readonly number[];
};

/** Why orderer `id` cannot listen. `isMovable`: true if the network can get another base port. */
export async function findPortConflict(
  { basePort, ports }: Ports,
  id: number,
  isMovable: boolean,
): Promise<Failure | undefined> {
  for (const port of ports(basePort, id)) {
    const error = await portError(port);
    if (error === undefined) continue;
    if (error.code !== 'EADDRINUSE')
      return new Failure('configuration', `Port ${port} cannot be used: ${error.message}`);
    const other = isMovable
      ? `, or stop the network and use other ports with VERBATIM_BASE_PORT=${await findFreeBasePort(orderersMax, port + 1000, ports)}`
      : '';
    return new Failure(
      'configuration',
      `Port ${port} is in use by another program, and orderer ${id} needs it. Stop that program${other}.`,
    );
  }
  return undefined;
}

/** Throws if another program uses a port that one of these orderers needs. */
export async function requireFreePorts(network: Ports, ids: readonly number[]): Promise<void> {
  for (const id of ids) {
    const conflict = await findPortConflict(network, id, true);
    if (conflict !== undefined) throw conflict;
  }
}
