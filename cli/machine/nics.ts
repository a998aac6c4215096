/** Lists the RDMA devices that the system reports, and checks whether orderers can use them. */
import { accessSync, constants, existsSync, readdirSync, readFileSync } from 'node:fs';
import { isIPv6, SocketAddress } from 'node:net';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { attempt, succeeds } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import type { NicReport } from '../../rdma-binding/nic.ts';

/** `other`: a device without reliable connections, such as usNIC. */
type NicKind = 'InfiniBand' | 'RoCE v2' | 'RoCE v1' | 'iWARP' | 'EFA' | 'other';

export type NicPort = {
  /** Name of the device, such as `mlx5_0`. */
  readonly card: string;
  readonly port: number;
  readonly state: string;
  readonly rate: string;
  readonly kind: NicKind;
  /** IP addresses that can be used in `transport.addresses`, those of IPv4 first. */
  readonly addresses: readonly string[];
};

/**
 * Memory that an orderer pins for each other orderer: two memory regions, the rendezvous buffer,
 * the buffer for RDMA reads, and the message slots.
 */
export const pinnedPerPeerBytes = 24 << 20;

const unsupportedKinds: Partial<Record<NicKind, string>> = {
  iWARP:
    'The device uses iWARP, which is not supported: switch it to RoCE if it has that mode, or use the provider tcp.',
  EFA: 'The device is an EFA, which has no reliable connections: use the provider tcp.',
  other: 'The device is neither InfiniBand nor RoCE: use the provider tcp.',
};

/** The IP addresses of each network interface. */
type Interfaces = NodeJS.Dict<readonly { readonly address: string }[]>;

export function listNicPorts(folder = '/sys/class/infiniband', interfaces?: Interfaces): NicPort[] {
  return list(folder).flatMap((card) =>
    list(join(folder, card, 'ports')).map((port) => {
      const portFolder = join(folder, card, 'ports', port);
      const kind = readKind(join(folder, card), portFolder);
      const addresses =
        kind === 'InfiniBand'
          ? readIpoibAddresses(folder, card, Number(port), interfaces ?? networkInterfaces())
          : readRoceAddresses(portFolder, kind);
      // A link-local address names no host without an interface, which differs between machines.
      const usable = [...new Set(addresses)].filter((address) => !/^(fe80:|::$)/.test(address));
      return {
        card,
        port: Number(port),
        state: read(portFolder, 'state')
          .replace(/^\d+: /, '')
          .toLowerCase(),
        rate: read(portFolder, 'rate'),
        kind,
        addresses: usable.sort((a, b) => Number(isIPv6(a)) - Number(isIPv6(b))),
      };
    }),
  );
}

/** An IP address as it is written before a port. */
export const toHost = (address: string): string => (isIPv6(address) ? `[${address}]` : address);

/** The first address of the first active port, as a host. */
export function findNicAddress(ports: readonly NicPort[] = requireNicPorts()): string {
  const active = ports.filter(({ state }) => state === 'active');
  const [address] = active.flatMap(({ addresses }) => addresses);
  if (address !== undefined) return toHost(address);
  throw new Failure(
    'configuration',
    'No usable RDMA device. `verbatim server rdma check` shows the reasons.',
  );
}

/** The ports of all devices. Throws a Failure if there are none. */
export function requireNicPorts(): NicPort[] {
  const ports = listNicPorts();
  if (ports.length > 0) return ports;
  throw new Failure('failed', 'This machine has no RDMA device. Use the provider shm or tcp.');
}

/**
 * Returns the reasons why orderers cannot use a device, each with its remedy. `lockableBytes`:
 * limit on pinned memory.
 */
export function findNicProblems(
  ports: readonly NicPort[],
  report: NicReport | string,
  lockableBytes: number,
  connectionManager = '/dev/infiniband/rdma_cm',
): string[] {
  const unsupported = ports.map(({ kind }) => unsupportedKinds[kind]).find(Boolean);
  if (unsupported !== undefined) return [unsupported];
  const problems: string[] = [];
  if (typeof report === 'string') problems.push(`The device cannot be used: ${report}.`);
  const portProblem = findPortProblem(ports);
  if (portProblem !== undefined) problems.push(portProblem);
  if (!succeeds(() => accessSync(connectionManager, constants.R_OK | constants.W_OK))) {
    problems.push(
      `${connectionManager} cannot be opened: load the kernel module rdma_ucm, and give this user read and write access.`,
    );
  }
  if (lockableBytes < 3 * pinnedPerPeerBytes) {
    problems.push(
      `Only ${mebibytes(lockableBytes)} of memory can be locked, and each other orderer takes ${mebibytes(pinnedPerPeerBytes)}: raise the limit (LimitMEMLOCK=infinity, ulimit -l unlimited).`,
    );
  }
  return problems;
}

export function mebibytes(bytes: number): string {
  return `${Math.round(bytes / 2 ** 20)} MiB`;
}

function findPortProblem(ports: readonly NicPort[]): string | undefined {
  const active = ports.filter(({ state }) => state === 'active');
  if (active.length === 0) {
    return ports.some(({ kind, state }) => kind === 'InfiniBand' && /^(init|armed)/.test(state))
      ? 'No port is active, although one has a link: start a subnet manager, such as opensm.'
      : 'No port is active: connect the cable, and bring its interface up.';
  }
  if (active.some(({ addresses }) => addresses.length > 0)) return undefined;
  return active.some(({ kind }) => kind === 'InfiniBand')
    ? 'No active port has an IP address: load the kernel module ib_ipoib, give the IPoIB interface of the port an address, and bring it up.'
    : 'No active port has an IPv4 address, or an IPv6 address that is not link-local: give its network interface an address.';
}

function readKind(card: string, port: string): NicKind {
  const nodeType = read(card, 'node_type');
  if (nodeType.endsWith('RNIC')) return 'iWARP';
  const isEfa = /^DRIVER=efa$/m.test(read(card, 'device', 'uevent')) || /\/efa[^/]*$/.test(card);
  if (isEfa) return 'EFA';
  if (nodeType !== '' && !nodeType.endsWith('CA')) return 'other';
  if (read(port, 'link_layer') === 'InfiniBand') return 'InfiniBand';
  const types = list(join(port, 'gids')).map((index) => readGidType(port, index));
  // The GID table of a port that is down may be empty.
  return types.includes('RoCE v1') && !types.includes('RoCE v2') ? 'RoCE v1' : 'RoCE v2';
}

const readGidType = (port: string, index: string): string =>
  read(port, 'gid_attrs', 'types', index).replace('IB/', '');

/** The GID table of a RoCE port has the addresses of its interfaces, including VLANs and bonds. */
function readRoceAddresses(port: string, kind: NicKind): string[] {
  return list(join(port, 'gids')).flatMap((index) => {
    const gid = read(port, 'gids', index);
    if (!isIPv6(gid) || readGidType(port, index) !== kind) return [];
    const { address } = new SocketAddress({ address: gid, family: 'ipv6' });
    return [address.replace(/^::ffff:(?=\d+\.)/, '')];
  });
}

/**
 * The connection manager finds an InfiniBand port by the address of an IPoIB interface. That is an
 * interface of the card itself, or a bond whose hardware address ends in the GUID of the port.
 */
function readIpoibAddresses(
  folder: string,
  card: string,
  port: number,
  interfaces: Interfaces,
): string[] {
  const guidOf = (text: string): string => text.replaceAll(':', '').slice(-16);
  const guid = guidOf(read(folder, card, 'ports', `${port}`, 'gids', '0'));
  return Object.entries(interfaces).flatMap(([label, addresses = []]) => {
    const name = label.split(':')[0]!;
    const isOfPort =
      read(folder, card, 'device', 'net', name, 'dev_port') === `${port - 1}` ||
      (guid !== '' && guidOf(read(folder, '..', 'net', name, 'address')) === guid);
    return isOfPort ? addresses.map(({ address }) => address) : [];
  });
}

function list(folder: string): string[] {
  return existsSync(folder) ? readdirSync(folder).sort() : [];
}

function read(...path: string[]): string {
  // Reading an unset attribute fails.
  return attempt(() => readFileSync(join(...path), 'utf8').trim()) ?? '';
}
