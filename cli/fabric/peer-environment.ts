/** The variables with which Fabric's program `peer` uses the certificates of a network. */
import { join } from 'node:path';
import { Failure } from '../../base/failure.ts';
import {
  certificatesFolder,
  type FabricNetwork,
  ordererTlsRoot,
  type PeerOrganisation,
  peerOrganisation,
} from './home.ts';
import { identityFolder } from './organisation.ts';

/** The organisations whose certificates are in the folder of the network. */
export function createdOrganisations({ organisations }: FabricNetwork): PeerOrganisation[] {
  return organisations.filter((organisation) => 'domain' in organisation);
}

/** Throws a Failure that lists the organisations if there is none with this name or MSP ID. */
export function findOrganisation(network: FabricNetwork, name: string): PeerOrganisation {
  const created = createdOrganisations(network);
  const found = created.find((each) => each.name === name || each.mspId === name);
  if (found) return found;
  const names = created.map((each) => each.name).join(', ') || 'none';
  throw new Failure(
    'usage',
    `There are no certificates of "${name}" here. Organisations: ${names}.`,
  );
}

/**
 * For `peer node start` with `role` peer, and for the other commands of `peer` with `role` admin.
 */
export function peerEnvironment(
  network: FabricNetwork,
  organisation: PeerOrganisation,
  role: 'peer' | 'admin',
): Record<string, string> {
  const certificates = certificatesFolder(network.home);
  const folderOf = (role: 'peer' | 'admin', name: string) =>
    identityFolder(certificates, peerOrganisation(organisation), role, name);
  const peer = folderOf('peer', 'peer0');
  const { mspId, domain, peerPort } = organisation;
  const address = `127.0.0.1:${peerPort}`;
  const common = {
    CORE_PEER_ADDRESS: address,
    CORE_PEER_LOCALMSPID: mspId,
    CORE_PEER_TLS_ENABLED: 'true',
    CORE_PEER_TLS_ROOTCERT_FILE: join(peer, 'tls/ca.crt'),
  };
  if (role === 'admin') {
    return {
      ...common,
      CORE_PEER_MSPCONFIGPATH: join(folderOf('admin', 'Admin'), 'msp'),
      ORDERER_CA: ordererTlsRoot(network.home),
    };
  }
  return {
    ...common,
    CORE_PEER_ID: `peer0.${domain}`,
    CORE_PEER_LISTENADDRESS: address,
    CORE_PEER_CHAINCODELISTENADDRESS: `127.0.0.1:${peerPort + 1}`,
    CORE_OPERATIONS_LISTENADDRESS: `127.0.0.1:${peerPort + 2}`,
    CORE_PEER_GOSSIP_BOOTSTRAP: address,
    CORE_PEER_GOSSIP_EXTERNALENDPOINT: address,
    CORE_PEER_MSPCONFIGPATH: join(peer, 'msp'),
    CORE_PEER_TLS_CERT_FILE: join(peer, 'tls/server.crt'),
    CORE_PEER_TLS_KEY_FILE: join(peer, 'tls/server.key'),
    CORE_PEER_FILESYSTEMPATH: join(peer, 'production'),
    CORE_LEDGER_SNAPSHOTS_ROOTDIR: join(peer, 'production/snapshots'),
  };
}

/** Lines for a shell. */
export function exportLines(environment: Record<string, string>): string {
  const quote = (value: string) => `'${value.replaceAll("'", `'\\''`)}'`;
  return Object.entries(environment)
    .map(([name, value]) => `export ${name}=${quote(value)}`)
    .join('\n');
}
