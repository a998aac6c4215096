/** The REST interface of an orderer of either kind, with the host's access control, status and draining. */

import { hostname } from 'node:os';
import type { Port } from '../../api/port.ts';
import type { ServerOptions } from '../../api/rest/context.ts';
import { buildServer } from '../../api/rest/server.ts';
import { createRandomIdentity } from '../../client/transport/key-connection.ts';
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import type { Log } from '../observability/log.ts';
import type { Host } from './host.ts';

export type ApiServerOptions = Pick<ServerOptions, 'getTls' | 'getKeys'> & {
  readonly host: Host;
  readonly log: Log;
};

/** The port with the checks and the status that concern no channel. */
function withHostStatus(port: Port, host: Host): Port {
  const checks: Port['checks'] = (channel) => [...host.checks(), ...port.checks(channel)];
  return Object.create(port, {
    checks: { value: checks },
    localStatus: { value: () => host.status() },
  });
}

/** The host names under which browsers may reach a port. */
export const browserHosts = (names: readonly string[], host: Host) => ({
  names: [hostname(), ...names],
  hosts: host.settings.get().api.hosts,
});

/** The keys of a server whose clients ask for no particular one, as commands with a key token do. */
export function createRandomServerKeys(): NonNullable<ApiServerOptions['getKeys']> {
  const keys = [createRandomIdentity()];
  return () => keys;
}

/** `names`: those under which the orderers are known. The caller calls `listen`. */
export function buildApiServer(
  port: Port,
  names: readonly string[],
  { host, getTls, getKeys, log }: ApiServerOptions,
): ReturnType<typeof buildServer> {
  return buildServer(withHostStatus(port, host), {
    crypto: fastestCrypto,
    browsers: browserHosts(names, host),
    access: host.access,
    getTls,
    getKeys,
    isDraining: () => host.isDraining,
    logger: { error: (details, message) => log({ level: 'error', message, ...details }) },
  });
}
