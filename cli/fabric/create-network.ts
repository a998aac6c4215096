/** Creates the files of a network: certificates, config block, and a folder for each orderer. */

import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { Failure } from '../../base/failure.ts';
import { createWholeFolder } from '../../base/io/durable-folder.ts';
import { readMspFolder, readPemFiles } from '../../fabric/settings/msp-folder.ts';
import { type ChannelOptions, createConfigBlock } from '../../ledger/config/fabric-genesis.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { fabricConfigOfBlock } from '../../ledger/fabric/config.ts';
import { readMsp } from '../../ledger/fabric/msp/msp.ts';
import type { FabricConsenter } from '../../ledger/fabric/values.ts';
import { createHome } from '../machine/create-home.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { idsUpTo, orderersMax } from '../machine/network-file.ts';
import { blockFile } from '../network/fabric-files.ts';
import { isFastPathDefault } from '../network/fast-path.ts';
import { writeJson } from '../network/orderer-settings.ts';
import { prepareCounter } from './counters.ts';
import {
  certificatesFolder,
  counterFolder,
  type FabricNetwork,
  findFabricNetwork,
  networkFile,
  openFabricNetwork,
  ordererFolder,
  ordererHost,
  ordererMsp,
  ordererMspFolder,
  ordererName,
  ordererOrganisation,
  ordererPort,
  type PeerOrganisation,
  peerOrganisation,
  settingsFile,
} from './home.ts';
import { ordererYaml, withOwnSettings, type YamlOptions } from './orderer-yaml.ts';
import { createIdentity, createOrganisation, organisationFolder } from './organisation.ts';

export type FabricNetworkOptions = Omit<FabricNetwork, 'home'>;

/** `home` is complete afterwards, or does not exist. */
export async function createFabricNetwork(
  home: string,
  options: FabricNetworkOptions,
  fastPath = isFastPathDefault,
): Promise<FabricNetwork> {
  await createHome(home, findFabricNetwork, (folder) =>
    createFiles({ ...options, home: folder }, fastPath),
  );
  return openFabricNetwork(home);
}

async function createFiles(network: FabricNetwork, fastPath: boolean): Promise<void> {
  const { home, channel, peers, faultModel } = network;
  const certificates = certificatesFolder(home);
  await createOrganisation(certificates, ordererOrganisation);
  await createIdentity(certificates, ordererOrganisation, 'admin', 'Admin');
  const consenters: FabricConsenter[] = [];
  for (const id of network.orderers) {
    const consenter = await createOrderer(home, network, id);
    const counter =
      faultModel === 'hybrid'
        ? await prepareCounter(counterFolder(home, id), channel, network)
        : undefined;
    consenters.push({ ...consenter, counter });
  }
  const peerOrganisations: ChannelOptions['peerOrganisations'][number][] = [];
  for (const organisation of network.organisations) {
    const { mspId } = organisation;
    const isNew = 'domain' in organisation;
    const folder = isNew ? await createPeers(home, organisation) : organisation.mspFolder;
    // Peers of other organisations on this machine find each other there.
    const hasPeerHere = isNew && network.hosts === undefined;
    const anchorPeers = hasPeerHere ? [{ host: '127.0.0.1', port: organisation.peerPort }] : [];
    const msp = readOrganisation(folder, mspId, network);
    peerOrganisations.push({ name: mspId, mspId, msp, anchorPeers });
  }
  const block = createConfigBlock({
    channel,
    peers,
    ordererOrganisation: {
      name: 'OrdererOrg',
      mspId: ordererMsp,
      msp: readOrganisation(ordererMspFolder(home), ordererMsp, network),
    },
    consenters,
    peerOrganisations,
    fastPath,
    strictBlocks: true,
    hardened: true,
    faultModel,
    timestampMs: Date.now(),
    nonce: randomBytes(24),
  });
  fabricConfigOfBlock(nodeCrypto, block); // throws if orderers would refuse it
  await writeFile(blockFile(network), block);
  await writeFabricNetwork(network);
}

export const writeFabricNetwork = ({ home, ...options }: FabricNetwork): Promise<void> =>
  writeJson(networkFile(home), options);

/** Changes the provider or the access rule of all orderers. If one file is invalid, none is changed. */
export async function changeOwnSettings(
  { home, ...network }: FabricNetwork,
  change: Pick<FabricNetwork, 'provider' | 'access'>,
): Promise<void> {
  // The folders of orderers on other machines may have been moved there.
  const files = idsUpTo(orderersMax)
    .map((id) => settingsFile(home, id))
    .filter(existsSync);
  const options = { ...(network.hosts && { hosts: network.hosts }), ...change };
  const texts = files.map((file) => withOwnSettings(readFileSync(file, 'utf8'), options, file));
  for (const [index, file] of files.entries()) await writeDurably(file, texts[index]!);
  await writeFabricNetwork({ home, ...network, ...change });
}

/** msp.MSPConfig. Throws a Failure that names the folder if channels would refuse it. */
function readOrganisation(
  folder: string,
  mspId: string,
  { peers }: Pick<FabricNetwork, 'peers'>,
): Uint8Array {
  try {
    const msp = readMspFolder(folder, mspId);
    readMsp(nodeCrypto, msp, peers === '3' ? 'v3.0' : 'v1.4.3');
    return msp;
  } catch (error) {
    const { message } = error as Error;
    throw new Failure('configuration', `${folder} is no valid MSP folder: ${message}.`);
  }
}

/**
 * Creates the folder of an orderer, with its certificates. It is complete or does not exist. Returns its entry for
 * the config.
 */
export async function createOrderer(
  home: string,
  network: YamlOptions,
  id: number,
): Promise<FabricConsenter> {
  const host = ordererHost(network, id);
  const hosts = network.hosts === undefined ? ['localhost', host] : [host];
  const [root, folder] = [certificatesFolder(home), ordererFolder(home, id)];
  await createWholeFolder(folder, async (unfinished) => {
    await createIdentity(root, ordererOrganisation, 'orderer', ordererName(id), hosts, unfinished);
    await writeFile(join(unfinished, basename(settingsFile(home, id))), ordererYaml(network, id));
  });
  return readOrderer(home, network, id);
}

/** The entry for the config of an orderer that was created before. */
export function readOrderer(
  home: string,
  network: Pick<FabricNetwork, 'basePort' | 'hosts'>,
  id: number,
): FabricConsenter {
  const folder = ordererFolder(home, id);
  const place = { id, host: ordererHost(network, id), port: ordererPort(network, id) };
  return { ...place, ...readCertificates(folder, ordererMsp) };
}

/** The certificates of an orderer, in a folder as `cryptogen` lays it out. */
export function readCertificates(
  folder: string,
  mspId: string,
): Omit<FabricConsenter, 'id' | 'host' | 'port'> {
  const [identity] = readPemFiles(join(folder, 'msp/signcerts'));
  if (identity === undefined) {
    throw new Failure('configuration', `${join(folder, 'msp/signcerts')} has no certificate.`);
  }
  const tlsCertificate = readFileSync(join(folder, 'tls/server.crt'), 'utf8');
  return {
    mspId,
    identity: identity.toString(),
    clientTlsCertificate: tlsCertificate,
    serverTlsCertificate: tlsCertificate,
  };
}

/** Creates an organisation with a peer, an administrator and a user. Returns its MSP folder. */
async function createPeers(home: string, description: PeerOrganisation): Promise<string> {
  const certificates = certificatesFolder(home);
  const organisation = peerOrganisation(description);
  await createOrganisation(certificates, organisation);
  const hosts = ['localhost', '127.0.0.1'];
  await createIdentity(certificates, organisation, 'peer', 'peer0', hosts);
  await createIdentity(certificates, organisation, 'admin', 'Admin');
  await createIdentity(certificates, organisation, 'client', 'User1');
  return join(organisationFolder(certificates, organisation), 'msp');
}
