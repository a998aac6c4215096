/** Paths, ports and addresses of a local network, and its description in `network.json`. */

import { createHash } from 'node:crypto';
import { accessSync, constants, existsSync, readdirSync } from 'node:fs';
import { homedir, networkInterfaces, tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { succeeds } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { withEnding } from '../../base/io/durable-write.ts';
import { packageFolder } from '../../base/version.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { readAnchor } from '../../ledger/verify/anchor.ts';
import { readStoredFile } from '../../orderer/files/stored-file.ts';
import type { OrdererConfig } from '../../orderer/settings/config.ts';
import { operationsPortOffset, withoutBrackets } from '../machine/addresses.ts';
import { type NetworkBase, readNetworkFile } from '../machine/network-file.ts';
import { findNicAddress } from '../machine/nics.ts';
import { describeInstalled } from '../machine/orderer-folder.ts';
import { unitHome } from '../machine/unit.ts';

/** A new network in the place of a lost one would refuse its backup. */
export const lostNetworkAdvice =
  'If its folder was lost, create no new one, and run `verbatim server restore <backup>`.';

/** The content of `network.json`. */
export type Network = NetworkBase & {
  /** With `hosts`: `host:port` of the API of orderers that were added or moved, by id. */
  readonly addresses?: Readonly<Record<string, string>>;
  /** The destination for `ssh` of each orderer whose machine the commands change themselves, by id. */
  readonly ssh?: Readonly<Record<string, string>>;
  /** The version that created the network, or started it first; undefined before 0.2.0. */
  readonly version?: string;
  /** Undefined if the API has no TLS. */
  readonly tls?: {
    /** The section `tls` of each orderer's settings. */
    readonly settings: { readonly certificateFile: string };
    /** The name of this machine that the certificate is valid for, if all orderers run here. */
    readonly host?: string;
  };
};

type Endpoints = Pick<Network, 'basePort' | 'hosts' | 'addresses' | 'tls'>;

export const clientMsp = 'ClientMSP';
export const ordererMsp = 'OrdererMSP';

/**
 * `$VERBATIM_HOME`. By default `.verbatim/` in a checkout, and a folder of the user where Verbatim is
 * installed as a package: npm deletes whatever is in `node_modules`. If that has no network, and root has made a
 * card on this machine, it is the folder of the unit. `name`: that of the default folder.
 */
export function networkHome(name = 'verbatim'): string {
  if (process.env['VERBATIM_HOME']) return resolve(process.env['VERBATIM_HOME']);
  const home = packageFolder.split('/').includes('node_modules')
    ? resolve(process.env['XDG_DATA_HOME'] || join(homedir(), '.local/share'), name)
    : join(packageFolder, `.${name}`);
  const isServer = name === 'verbatim' && existsSync(ownCardFile(unitHome));
  return isServer && !existsSync(networkFile(home)) ? unitHome : home;
}

/** The home for a new card. Root gets that of the systemd unit, so that `join --service` finds the key in its place. */
export function serverHome(): string {
  const home = networkHome();
  const isChosen = process.env['VERBATIM_HOME'] || existsSync(networkFile(home));
  return isChosen || process.geteuid?.() !== 0 ? home : unitHome;
}

/** `$VERBATIM_BASE_PORT` */
export function networkBasePort(defaultPort: number): number {
  const text = process.env['VERBATIM_BASE_PORT'] || String(defaultPort);
  const port = /^\d{1,5}$/.test(text) ? Number(text) : 0;
  if (port >= 1 && port <= 65_000) return port;
  throw new Failure('configuration', `VERBATIM_BASE_PORT must be from 1 to 65000, not "${text}".`);
}

export const networkFile = (home: string): string => join(home, 'network.json');
/** Exists in the home of a server that has made the key of its orderer. Such a home has no `network.json`. */
export const ownCardFile = (home: string): string => join(home, 'card');
export const genesisFile = (home: string): string => join(home, 'genesis.block');
export const readGenesisFile = (home: string): Uint8Array =>
  readStoredFile(genesisFile(home), 'copy it from any machine of the network');

/** What that file has: block 0, and the newest config if it is an anchor. */
export const readOwnChain = (home: string) => readAnchor(nodeCrypto, readGenesisFile(home));
/** Where gateways keep the snapshots of a channel by default. `genesis`: the hash of its block 0, in hex. */
export const localSnapshotFolder = (home: string, genesis: string): string =>
  join(home, 'coordination', genesis.slice(0, 16));
/** Block 0 of a channel that `verbatim network channels add` has created. */
export const channelFile = (home: string, name: string): string =>
  join(home, 'channels', `${name}.block`);

/**
 * The newest config block that a command on this machine has put in force. No backup has it, so after a restore of all
 * orderers it shows which changes the restore has undone.
 */
export const newestConfigFile = (home: string, channel: string): string =>
  withEnding(join(home, `newest-config.${channel}`), '.block');
/** The names of the channels with such a file. */
export const findAddedChannels = (home: string): string[] =>
  (existsSync(join(home, 'channels')) ? readdirSync(join(home, 'channels')) : [])
    .flatMap((name) => /^(.+)\.block$/.exec(name)?.[1] ?? [])
    .sort();
export const keyFile = (home: string, owner: 'client' | 'admin'): string =>
  join(home, owner, 'key.pem');
/** The token of the command line. */
export const tokenFile = (home: string): string => join(home, 'client', 'token');
/** True after `verbatim consortium join`. An owner keeps the token of the command line off its servers. */
export const isMemberHome = (home: string): boolean =>
  [ownCardFile(home), tokenFile(home)].every(existsSync);
export const clientsFile = (home: string): string => join(home, 'clients.json');
export const orderersTokenFile = (home: string): string => join(home, 'orderers.token');
/** The CA of the orderers' TLS certificates. */
export const caFile = (home: string): string => join(home, 'ca.pem');
/** The files of the network that the machine of each orderer needs beside its folder. */
export const sharedFiles = (home: string): string[] => [
  genesisFile(home),
  ...[clientsFile, orderersTokenFile, caFile].map((file) => file(home)).filter(existsSync),
];
export const ordererHome = (home: string, id: number): string => join(home, `orderer${id}`);

export const ordererKeyFile = (folder: string): string => join(folder, 'key.pem');

export const nextKeyFile = (folder: string): string => `${ordererKeyFile(folder)}.next`;
/** The default of the setting `counter.socket` leads into this folder. */
export const counterHome = (home: string, id: number): string => join(home, `counter${id}`);
/** Exists in the folder of an orderer until the configs of all channels list the orderer, and it is ready. */
export const joiningFile = (folder: string): string => join(folder, 'joining');
/** Ids of the orderers with a folder, in ascending order. They need not be members of the channel. */
export const findOrdererFolders = (home: string): number[] =>
  (existsSync(home) ? readdirSync(home) : [])
    .flatMap((name) => /^orderer(\d+)$/.exec(name)?.[1] ?? [])
    .map(Number)
    .sort((a, b) => a - b);
export const apiPort = ({ basePort, hosts, addresses }: Endpoints, id: number): number =>
  hosts === undefined ? basePort + id - 1 : Number(addresses?.[id]?.split(':').at(-1) ?? basePort);
export const apiHost = ({ hosts, addresses }: Endpoints, id: number): string =>
  addresses?.[id]?.replace(/:\d+$/, '') ?? hosts?.[id - 1] ?? '127.0.0.1';
export const apiUrl = (network: Endpoints, id: number): string =>
  `${network.tls ? 'https' : 'http'}://${network.tls?.host ?? apiHost(network, id)}:${apiPort(network, id)}`;
/** The base URL of a channel at an orderer. Undefined stands for the first channel. */
export const channelUrl = (url: string, name: string | undefined): string =>
  name === undefined ? url : `${url}/channels/${encodeURIComponent(name)}`;

/** The same at several orderers, where `first` is the name of the first channel. */
export const channelUrls = (urls: readonly string[], name: string | undefined, first?: string) =>
  urls.map((url) => channelUrl(url, name === first ? undefined : name));
/** The base URL at the orderer `endpoint` of the channel that has the base URL `url` at another one. */
export const inChannelOf = (url: string, endpoint: string): string =>
  endpoint.includes('/channels/')
    ? endpoint
    : endpoint + (/\/channels\/[^/]+$/.exec(url)?.[0] ?? '');
/**
 * The address of `GET /metrics`. `endpoints`: API URLs by consenter id. Where several orderers have
 * the same port with different addresses of this machine, each gets the next port for its metrics.
 */
export function metricsAddress(endpoints: Readonly<Record<string, string>>, id: number): string {
  const { hostname, port } = new URL(endpoints[id]!);
  const neighbours = Object.entries(endpoints).filter(([other, url]) => {
    const address = new URL(url);
    return Number(other) < id && address.port === port && isOwnAddress(address.hostname);
  });
  const step = isOwnAddress(hostname) ? neighbours.length : 0;
  return `127.0.0.1:${Number(port || 80) + operationsPortOffset + step}`;
}

/** True for an IP address of this machine. */
export function isOwnAddress(host: string): boolean {
  const ip = withoutBrackets(host);
  const interfaces = Object.values(networkInterfaces()).flat();
  return /^(127\.|localhost$)/.test(ip) || interfaces.some((entry) => entry?.address === ip);
}

/** Between orderers on several machines. The API has the port 8001 by default, this one 7001. */
export const transportPort = ({ basePort }: Endpoints): number =>
  basePort > 2000 ? basePort - 1000 : basePort + 1000;

/** Which clients may use the orderers. */
export type Access = OrdererConfig['api']['access'];

/** How the orderers of a network connect to each other. */
export type Provider = OrdererConfig['transport']['provider'];

/**
 * The IP address on which the orderers of this machine listen for each other: for tcp a second
 * loopback address, so that all ports are free, and for verbs that of an RDMA device.
 */
export const transportHost = (provider: Provider): string =>
  ({ shm: () => '', tcp: () => '127.0.0.2', verbs: findNicAddress })[provider]();

/**
 * The address on which each orderer listens for the others, by consenter id. `folder` is that of the
 * sockets, for shm.
 */
export function transportAddresses(
  network: Pick<Network, 'home' | 'basePort' | 'hosts'>,
  provider: Provider,
  ids: readonly number[],
  folder?: string,
): Record<string, string> {
  if (network.hosts !== undefined) {
    const port = transportPort(network);
    return Object.fromEntries(network.hosts.map((host, index) => [index + 1, `${host}:${port}`]));
  }
  const sockets = provider === 'shm' ? (folder ?? socketFolder(network.home)) : '';
  const host = transportHost(provider);
  const addressOf = (id: number): string =>
    provider === 'shm' ? join(sockets, String(id)) : `${host}:${apiPort(network, id)}`;
  return Object.fromEntries(ids.map((id) => [id, addressOf(id)]));
}

/** Folder for the Unix sockets of a network: in the temporary folder, or else in `/tmp`. */
export function socketFolder(home: string): string {
  const name = `verbatim-${createHash('sha256').update(home).digest('hex').slice(0, 12)}`;
  const folder = [tmpdir(), '/tmp'].map((parent) => resolve(parent, name)).find(canHoldSockets);
  if (folder !== undefined) return folder;
  throw new Failure(
    'configuration',
    `The orderers have no folder for their sockets: neither ${tmpdir()} nor /tmp exists, is writable and has a short path. Set TMPDIR to such a folder.`,
  );
}

/** The kernel's limit for the path of a socket, without the final zero. */
const socketPathBytesMax = 107;

/** True if orderers can create this folder or use it, and its path is short enough for sockets. */
export function canHoldSockets(folder: string): boolean {
  if (Buffer.byteLength(join(folder, '00')) > socketPathBytesMax) return false;
  const existing = existsSync(folder) ? folder : dirname(folder);
  return succeeds(() => accessSync(existing, constants.W_OK | constants.X_OK));
}

const networkRemedy =
  'write it again with the values of this network, such as {"channel": "main", "basePort": 8001, "orderers": [1, 2, 3, 4]}';

/** Undefined if there is no network in this folder. */
export function findNetwork(home = networkHome()): Network | undefined {
  return readNetworkFile(networkFile(home), networkRemedy, ({ addresses, ssh, version, tls }) => ({
    ...(ssh instanceof Object && { ssh }),
    ...(addresses instanceof Object && { addresses }),
    ...(typeof version === 'string' && { version }),
    ...(typeof tls?.settings === 'object' && { tls }),
  }));
}

export const memberAdvice =
  "On a member's server, `verbatim consortium join` starts the orderer, `verbatim consortium stop` stops it, `verbatim status` shows all of them, and `verbatim consortium propose` changes the network.";

export function openNetwork(home = networkHome()): Network {
  const network = findNetwork(home);
  if (network) return network;
  if (isMemberHome(home))
    throw new Failure(
      'configuration',
      `This command is for the owner of a network. ${memberAdvice}`,
    );
  throw new Failure(
    'configuration',
    `There is no network in ${home}. ${describeInstalled(home) ?? `Create one with \`verbatim network init\`. ${lostNetworkAdvice}`}`,
  );
}
