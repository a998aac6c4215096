/** Finds free TCP ports on this machine. */
import { createServer } from 'node:net';
import { apiPort, operationsPort } from '../network/home.ts';

/** Returns the error of listening on this port, or undefined if the port is free. */
export function portError(port: number): Promise<NodeJS.ErrnoException | undefined> {
  const server = createServer();
  return new Promise((resolve) => {
    server.once('error', resolve);
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(undefined)));
  });
}

/**
 * Returns a base port for which the ports of all orderers are free at the moment. `first`: the one
 * to try first, before random ones. `portsOf`: the ports of one orderer, by default those of its API
 * and its operations.
 */
export async function findFreeBasePort(
  orderers: number,
  first?: number,
  portsOf = (basePort: number, id: number): readonly number[] =>
    [apiPort, operationsPort].map((port) => port({ basePort }, id)),
): Promise<number> {
  // Below the range that the kernel uses for outgoing connections.
  const randomPort = (): number => 10_000 + Math.floor(Math.random() * 20_000);
  for (let basePort = first ?? randomPort(); ; basePort = randomPort()) {
    const ids = Array.from({ length: orderers }, (_, index) => index + 1);
    const ports = ids.flatMap((id) => portsOf(basePort, id));
    if (basePort > 65_000) continue;
    const errors = await Promise.all(ports.map(portError));
    if (errors.every((error) => error === undefined)) return basePort;
  }
}
