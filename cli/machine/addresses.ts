/** The addresses and ports of machines: how they are written, and whether an orderer can run at them on this machine. */
import { createServer, isIP } from 'node:net';
import { Failure } from '../../base/failure.ts';
import { formatAddress } from '../../base/text.ts';
import type { OrdererConfig } from '../../orderer/settings/config.ts';
import { loadAddon } from '../../rdma-binding/addon.ts';
import { idsUpTo, orderersMax } from './network-file.ts';
import { findNicAddress } from './nics.ts';

export type Address = { readonly host: string; readonly port: number };

/** The host at which this machine reaches a server that listens at `host`. */
export const reachableHost = (host: string): string =>
  ({ '0.0.0.0': '127.0.0.1', '::': '::1' })[host] ?? host;

export const withoutBrackets = (host: string): string => host.replace(/^\[(.*)\]$/, '$1');

/** An address with a port, such as `10.0.0.5:7050` or `[fd00::5]:7050`. */
export function parseAddress(text: string): Address {
  const [, address = '', digits = ''] = /^(.+):(\d{1,5})$/.exec(text) ?? [];
  const host = withoutBrackets(address);
  const isAddress = isIP(host) === (host === address ? 4 : 6) || isHostName(address);
  const port = Number(digits);
  if (isAddress && port >= 1 && port <= 65_535) return { host, port };
  throw new Failure(
    'usage',
    `"${text}" is not an address with a port: use host:port, such as 10.0.0.5:7050.`,
  );
}

/** Checks the value of `--hosts`. */
export function requireHosts(hosts: readonly string[], provider?: string): void {
  if (provider === 'shm')
    throw new Failure('usage', 'With --hosts, the provider must be tcp or verbs.');
  const invalid = hosts.find((host) => isIP(host) === 0 && !isHostName(host));
  if (invalid !== undefined) {
    throw new Failure('usage', `"${invalid}" is not the name or IP address of a machine.`);
  }
  if (hosts.length > orderersMax || new Set(hosts).size < hosts.length)
    throw new Failure('usage', `--hosts needs up to ${orderersMax} different machines.`);
}

export const isHostName = (text: string): boolean =>
  text.length <= 253 &&
  text
    .replace(/\.$/, '')
    .split('.')
    .every((label) => /^[\w-]{1,63}$/i.test(label) && !/^-|-$/.test(label));

/** Checks a `host:port` that an operator has typed, and returns its usual form. */
export function normaliseAddress(text: string): string {
  return formatAddress(parseAddress(text));
}

/** The port of a REST orderer's metrics is this much higher than that of its API. */
export const operationsPortOffset = 100;

/** The ports of a REST orderer in a local network: those of its API and its metrics. */
export const restPorts = (basePort: number, id: number): readonly number[] => [
  basePort + id - 1,
  basePort + id - 1 + operationsPortOffset,
];

/** As after a restore on another machine. */
const foreignAddress =
  'this machine does not have that address. Give it the address, or move the orderer: a member of a consortium runs `verbatim consortium move --host <host>` here, and an owner runs `verbatim network move` or `replace`.';

/** The addresses that an orderer with these settings opens. For a name, that is every address of the machine. */
export function listeningOf({ id, api, transport }: OrdererConfig): Address[] {
  if (transport.provider !== 'tcp') return [api.listen];
  const { host, port } = parseAddress(transport.listen ?? transport.addresses[id]!);
  return [api.listen, { host: isIP(host) === 0 ? '0.0.0.0' : host, port }];
}

/** Returns the error of listening on this port, or undefined if the port is free. */
function portError(port: number, host = '127.0.0.1'): Promise<NodeJS.ErrnoException | undefined> {
  const server = createServer();
  return new Promise((resolve) => {
    server.once('error', resolve);
    server.listen(port, host, () => server.close(() => resolve(undefined)));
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
    const errors = await Promise.all(ports.map((port) => portError(port)));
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

/**
 * An orderer that only copies the chain needs neither the addon nor its transport port. So without this check, it
 * would fail only when the config lists it. `listening`: the addresses that it would open.
 */
export async function requireFitMachine(
  provider: string,
  listening: readonly Address[] = [],
): Promise<void> {
  try {
    loadAddon();
  } catch (error) {
    throw new Failure(
      'configuration',
      `No orderer can run on this machine, because its native addon does not load: ${(error as Error).message.split('\n')[0]}. Build Verbatim on this machine, as docs/installing.md shows.`,
    );
  }
  if (provider === 'verbs') findNicAddress();
  for (const address of listening) {
    const error = await portError(address.port, address.host);
    if (error === undefined) continue;
    const causes: Readonly<Record<string, string>> = {
      EADDRINUSE: 'another program uses that port. Stop that program, or choose another port.',
      EADDRNOTAVAIL: foreignAddress,
    };
    const cause = causes[error.code ?? ''] ?? error.message;
    throw new Failure(
      'configuration',
      `The orderer cannot listen at ${formatAddress(address)}: ${cause}`,
    );
  }
}
