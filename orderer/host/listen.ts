/** Opens the ports of the orderer. */
import { once } from 'node:events';
import type { AddressInfo, Server } from 'node:net';
import type { Address } from '../../fabric/settings/settings-file.ts';
import type { Log } from '../observability/log.ts';

/**
 * Resolves with the address in use. `key` names the setting in errors. As in Fabric, `0.0.0.0` stands
 * for all addresses of the machine, IPv6 included.
 */
export async function listen(
  server: Server,
  { host, port }: Address,
  key: string,
  log: Log,
): Promise<AddressInfo> {
  const isAnyHost = ['', '0.0.0.0'].includes(host);
  try {
    server.listen(isAnyHost ? { port } : { host, port });
    await once(server, 'listening');
    // For example, because the process has too many open files. Later connections may succeed.
    server.on('error', ({ message }) =>
      log({ level: 'warn', message: 'connection not accepted', reason: message }),
    );
    return server.address() as AddressInfo;
  } catch (error) {
    throw new Error(`${key} ${host}:${port} cannot be opened: ${(error as Error).message}`);
  }
}
