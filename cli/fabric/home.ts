/**
 * Paths, ports and addresses of a network of Fabric orderers that `verbatim fabric network` made, and
 * its description in `fabric-network.json`.
 */

import { join } from 'node:path';
import { Failure } from '../../base/failure.ts';
import { formatAddress } from '../../base/text.ts';
import type { ChannelOptions } from '../../ledger/config/fabric-genesis.ts';
import type { FabricConfig } from '../../ledger/fabric/config.ts';
import type { FabricConsenter } from '../../ledger/fabric/values.ts';
import { withoutBrackets } from '../machine/addresses.ts';
import { type NetworkBase, readNetworkFile } from '../machine/network-file.ts';
import { fabricNetworkFile } from '../network/fabric-files.ts';
import {
  type Access,
  apiHost,
  apiPort,
  lostNetworkAdvice,
  networkHome,
  type Provider,
} from '../network/home.ts';
import {
  identityFolder,
  type Organisation,
  organisationFolder,
  tlsAuthorityFile,
} from './organisation.ts';

/** The content of `fabric-network.json`. */
export type FabricNetwork = NetworkBase & {
  /** The oldest version of peers that can join the channel. */
  readonly peers: ChannelOptions['peers'];
  /** Undefined if the settings of the orderers name none: they use tcp then. */
  readonly provider?: Provider;
  /** Undefined if the settings name no rule, which means `anyone`. */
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
export const networkFile = fabricNetworkFile;
/** The folder of all certificates. */
export const certificatesFolder = (home: string): string => join(home, 'organizations');

/** Host name of an orderer within its organisation. */
export const ordererName = (id: number): string => `orderer${id}`;
/** An orderer's identity, settings and ledger. It can be moved to another machine as a whole. */
export const ordererFolder = (home: string, id: number): string =>
  identityFolder(certificatesFolder(home), ordererOrganisation, 'orderer', ordererName(id));
export const settingsFile = (home: string, id: number): string =>
  join(ordererFolder(home, id), 'orderer.yaml');
/** Where an orderer keeps a channel, with the settings that it was created with. */
export const channelFolder = (home: string, id: number, channel: string): string =>
  join(ordererFolder(home, id), 'ledger', channel);
/** An orderer looks for the socket of its trusted counter here, unless its settings name another. */
export const counterFolder = (home: string, id: number): string =>
  join(ordererFolder(home, id), 'counter');
export const administratorFolder = (home: string): string =>
  identityFolder(certificatesFolder(home), ordererOrganisation, 'admin', 'Admin');
export const administratorMspFolder = (home: string): string =>
  join(administratorFolder(home), 'msp');
/** The certificate that verifies the TLS certificates of all orderers. */
export const ordererTlsRoot = (home: string): string =>
  tlsAuthorityFile(certificatesFolder(home), ordererOrganisation);
export const ordererMspFolder = (home: string): string =>
  join(organisationFolder(certificatesFolder(home), ordererOrganisation), 'msp');

const portAtOffset =
  (offset: number) =>
  (network: Endpoints, id: number): number =>
    apiPort(network, id) + offset;
export const ordererPort = portAtOffset(0);
/** The port of `osnadmin`. */
export const adminPort = portAtOffset(100);
/** The port of `/healthz` and `/metrics`. */
export const operationsPort = portAtOffset(200);
export const ordererHost = (network: Endpoints, id: number): string =>
  withoutBrackets(apiHost(network, id));
export const ordererAddress = (network: Endpoints, id: number): string =>
  formatAddress({ host: ordererHost(network, id), port: ordererPort(network, id) });
export const adminAddress = (network: Endpoints, id: number): string =>
  formatAddress({ host: ordererHost(network, id), port: adminPort(network, id) });

/** Undefined if there is no such network in this folder. */
export function findFabricNetwork(home: string): FabricNetwork | undefined {
  const remedy = 'restore it from a backup';
  return readNetworkFile(
    networkFile(home),
    remedy,
    ({ peers, organisations, provider, access }) => {
      if (!Array.isArray(organisations)) throw new TypeError('organisations is not a list');
      return { peers, organisations, ...(provider && { provider }), ...(access && { access }) };
    },
  );
}

export function openFabricNetwork(home = fabricHome()): FabricNetwork {
  const network = findFabricNetwork(home);
  if (network) return network;
  throw new Failure(
    'configuration',
    `There is no network of Fabric orderers in ${home}. Create one with \`verbatim fabric network\`. ${lostNetworkAdvice}`,
  );
}

/**
 * The consenter that an orderer is in the channel config, found by its address: in Raft channels, the id of a
 * consenter is its position in the list.
 */
export function findConsenterOf(
  network: FabricNetwork,
  id: number,
  { consenters }: FabricConfig,
): FabricConsenter | undefined {
  const [host, port] = [ordererHost(network, id), ordererPort(network, id)];
  return consenters.find((each) => each.host === host && each.port === port);
}
