/**
 * Paths, ports and addresses of a network of Fabric orderers that `verbatim fabric network` made, and
 * its description in `fabric-network.json`.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { formatAddress, withoutBrackets } from '../machine/addresses.ts';
import { type Access, apiHost, apiPort, networkHome, type Provider } from '../network/home.ts';
import { errorCode, Failure } from '../terminal/failure.ts';
import type { ChannelOptions } from './config-block.ts';
import {
  identityFolder,
  type Organisation,
  organisationFolder,
  tlsAuthorityFile,
} from './organisation.ts';

/** The content of `fabric-network.json`. */
export type FabricNetwork = {
  readonly home: string;
  readonly channel: string;
  /** Orderer i has the port basePort + i − 1, or basePort where each has a machine of its own. */
  readonly basePort: number;
  readonly orderers: readonly number[];
  /** The machine of each orderer, by number from 1. Undefined if all run on this one. */
  readonly hosts?: readonly string[];
  /** The oldest version of peers that can join the channel. */
  readonly peers: ChannelOptions['peers'];
  /** Undefined if the settings of the orderers name none: they use tcp then. */
  readonly provider?: Provider;
  /** Undefined if they name no rule: anyone has access then. */
  readonly access?: Access;
  /** The organisations whose peers and clients use the channel. */
  readonly organisations: readonly (PeerOrganisation | ExistingOrganisation)[];
};

/** An organisation whose certificates are in this folder. */
export type PeerOrganisation = {
  readonly name: string;
  readonly mspId: string;
  readonly domain: string;
  /** Port of its first peer, `peer0`, on this machine. */
  readonly peerPort: number;
};

/** An organisation that had certificates before. */
export type ExistingOrganisation = { readonly mspId: string; readonly mspFolder: string };

type Endpoints = Pick<FabricNetwork, 'basePort' | 'hosts'>;

export const ordererMsp = 'OrdererMSP';
export const ordererOrganisation: Organisation = { kind: 'orderer', domain: 'example.com' };
export const peerOrganisation = ({ domain }: PeerOrganisation): Organisation => ({
  kind: 'peer',
  domain,
});

export const fabricHome = (): string => networkHome('verbatim-fabric');
export const networkFile = (home: string): string => join(home, 'fabric-network.json');
export const blockFile = ({ home, channel }: Pick<FabricNetwork, 'home' | 'channel'>): string =>
  join(home, `${channel}.block`);
/** The folder of all certificates. */
export const certificatesFolder = (home: string): string => join(home, 'organizations');

/** Host name of an orderer within its organisation. */
export const ordererName = (id: number): string => `orderer${id}`;
/** An orderer's identity, settings and ledger. It can be moved to another machine as a whole. */
export const ordererFolder = (home: string, id: number): string =>
  identityFolder(certificatesFolder(home), ordererOrganisation, 'orderer', ordererName(id));
/** Written last when an orderer is created. */
export const settingsFile = (home: string, id: number): string =>
  join(ordererFolder(home, id), 'orderer.yaml');
export const administratorFolder = (home: string): string =>
  identityFolder(certificatesFolder(home), ordererOrganisation, 'admin', 'Admin');
export const administratorMspFolder = (home: string): string =>
  join(administratorFolder(home), 'msp');
/** The certificate that verifies the TLS certificates of all orderers. */
export const ordererTlsRoot = (home: string): string =>
  tlsAuthorityFile(certificatesFolder(home), ordererOrganisation);
export const ordererMspFolder = (home: string): string =>
  join(organisationFolder(certificatesFolder(home), ordererOrganisation), 'msp');

export const ordererPort = (network: Endpoints, id: number): number => apiPort(network, id);
/** The port of `osnadmin`. */
export const adminPort = (network: Endpoints, id: number): number => apiPort(network, id) + 100;
/** The port of `/healthz` and `/metrics`. */
export const operationsPort = (network: Endpoints, id: number): number =>
  apiPort(network, id) + 200;
/** The port of the REST interface, on this machine only. */
export const restPort = (network: Endpoints, id: number): number => apiPort(network, id) + 300;
/** The address that `$VERBATIM_API` takes. */
export const restUrl = (network: FabricNetwork, id: number): string =>
  `127.0.0.1:${restPort(network, id)}/channels/${network.channel}`;
export const ordererHost = (network: Endpoints, id: number): string =>
  withoutBrackets(apiHost(network, id));
export const ordererAddress = (network: Endpoints, id: number): string =>
  formatAddress(ordererHost(network, id), ordererPort(network, id));
export const adminAddress = (network: Endpoints, id: number): string =>
  formatAddress(ordererHost(network, id), adminPort(network, id));

/** Undefined if there is no such network in this folder. */
export function findFabricNetwork(home: string): FabricNetwork | undefined {
  const file = networkFile(home);
  let text: string;
  try {
    text = readFileSync(file, 'utf8');
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return undefined;
    throw error;
  }
  try {
    const { channel, basePort, orderers, hosts, peers, organisations, provider, access } =
      JSON.parse(text);
    const isValid =
      typeof channel === 'string' &&
      Number.isInteger(basePort) &&
      [orderers, organisations].every(Array.isArray) &&
      orderers.every(Number.isInteger);
    if (isValid) {
      const network = { home, channel, basePort, orderers, peers, organisations };
      return {
        ...network,
        ...(Array.isArray(hosts) && { hosts }),
        ...(provider && { provider }),
        ...(access && { access }),
      };
    }
  } catch {
    // Reported below, like any other invalid content.
  }
  throw new Failure(
    'configuration',
    `${file} is damaged: channel, basePort, orderers or organisations is missing or invalid.`,
  );
}

export function openFabricNetwork(home: string): FabricNetwork {
  const network = findFabricNetwork(home);
  if (network) return network;
  throw new Failure(
    'configuration',
    `There is no network of Fabric orderers in ${home}. Create one with \`verbatim fabric network\`.`,
  );
}
