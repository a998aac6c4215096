/** The REST interface of an orderer of either kind, with the host's access control, status and draining. */
import { hostname } from 'node:os';
import type { Port } from '../../api/port.ts';
import { buildServer, type ServerOptions } from '../../api/rest/server.ts';
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import type { Log } from '../observability/log.ts';
import type { Host } from './host.ts';

export type ApiServerOptions = Pick<ServerOptions, 'getTls'> & {
  readonly host: Host;
  readonly log: Log;
};

/** `names`: those under which the orderers are known. The caller calls `listen`. */
export function buildApiServer(
  port: Port,
  names: readonly string[],
  { host, getTls, log }: ApiServerOptions,
): ReturnType<typeof buildServer> {
  const checks: Port['checks'] = (channel) => [...host.checks(), ...port.checks(channel)];
  const ofHost = { checks: { value: checks }, localStatus: { value: () => host.status() } };
  return buildServer(Object.create(port, ofHost), {
    crypto: fastestCrypto,
    browsers: { names: [hostname(), ...names], hosts: host.settings.get().api.hosts },
    access: host.access,
    getTls,
    isDraining: () => host.isDraining,
    logger: { error: (details, message) => log({ level: 'error', message, ...details }) },
  });
}
