/** Opens the ports of the orderer. */
import { once } from 'node:events';
import type { AddressInfo, Server } from 'node:net';
import type { Log } from '../observability/log.ts';

/** Resolves with the address in use. An empty host: all addresses. `key` names the setting in errors. */
export async function listen(
  server: Server,
  { host, port }: { readonly host: string; readonly port: number },
  key: string,
  log: Log,
): Promise<AddressInfo> {
  try {
    server.listen(host === '' ? { port } : { host, port });
    await once(server, 'listening');
    // For example, because the process has too many open files. Later connections may succeed.
    server.on('error', ({ message }) =>
      log({ level: 'warn', message: 'connection not accepted', reason: message }),
    );
    return server.address() as AddressInfo;
  } catch (cause) {
    const { message } = cause as Error;
    throw new Error(`${key} ${host}:${port} cannot be opened: ${message}`, { cause });
  }
}
