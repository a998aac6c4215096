/** Checks the options with which a network is created. */
import { resolve } from 'node:path';
import { Failure } from '../../base/failure.ts';
import { nameError } from '../../ledger/fabric/config-map.ts';
import type { FabricNetwork } from './home.ts';

/** Fabric's samples use these ports for the peers of one machine. A peer needs the next two, too. */
export const peerPorts = { first: 7051, step: 2000, max: 65_533 } as const;

export type NetworkOptions = Partial<Omit<FabricNetwork, 'home'>> & { readonly peerPort?: number };

/**
 * The organisations named by `--org`: `Org1` for a new one, or `Org1MSP=FOLDER` for one whose MSP
 * folder exists. `firstPeerPort`: that of the first organisation's peer.
 */
export function parseOrganisations(
  texts: readonly string[],
  firstPeerPort: number = peerPorts.first,
): FabricNetwork['organisations'] {
  const organisations = texts.map((text, index) => {
    if (text.includes('=')) {
      const { id, folder } = parseMspFolder('--org', text);
      return { mspId: id, mspFolder: folder };
    }
    const name = text.replace(/(.)MSP$/, '$1');
    if (!/^[a-z\d]([a-z\d-]{0,40}[a-z\d])?$/i.test(name)) {
      throw new Failure('usage', `--org ${text}: use up to 42 letters, digits and hyphens.`);
    }
    const peerPort = firstPeerPort + peerPorts.step * index;
    return { name, mspId: `${name}MSP`, domain: `${name.toLowerCase()}.example.com`, peerPort };
  });
  const keys = organisations.map((each) => ('domain' in each ? each.domain : each.mspId));
  const mspIds = organisations.map(({ mspId }) => mspId);
  if (organisations.length > organisationsMax) {
    throw new Failure('usage', `--org takes up to ${organisationsMax} organisations.`);
  }
  if (new Set(keys).size < keys.length || new Set(mspIds).size < mspIds.length) {
    throw new Failure('usage', `--org ${texts.join(' ')}: an organisation is named twice.`);
  }
  if (peerPortsOf(organisations).some((port) => port > peerPorts.max)) {
    throw new Failure(
      'usage',
      `--peer-port ${firstPeerPort} is too high: the peer of each further organisation has a port ${peerPorts.step} higher.`,
    );
  }
  return organisations;
}

const peerPortsOf = (organisations: FabricNetwork['organisations']): number[] =>
  organisations.flatMap((each) => ('domain' in each ? each.peerPort : []));

/** The value of `--peer-port` with which a network was created. */
export function firstPeerPortOf({ organisations }: Pick<FabricNetwork, 'organisations'>): number {
  const index = organisations.findIndex((each) => 'domain' in each);
  return index < 0 ? peerPorts.first : peerPortsOf(organisations)[0]! - peerPorts.step * index;
}

/** The value MSPID=FOLDER of an option. */
export function parseMspFolder(
  option: string,
  text: string,
): { readonly id: string; readonly folder: string } {
  const [, id = '', folder = ''] = /^([^=]*)=(.*)$/s.exec(text) ?? [];
  if (nameError(id) === undefined && folder !== '') return { id, folder: resolve(folder) };
  throw new Failure('usage', `${option} ${text}: use MSPID=FOLDER, such as OrdererMSP=admin/msp.`);
}

/** Keeps the ports of their peers below 65536. */
const organisationsMax = 29;

/** Throws a Failure if an option contradicts the network that exists already. */
export function requireSameNetwork(network: FabricNetwork, options: NetworkOptions): void {
  const { faultModel = 'byzantine' } = network;
  if (options.faultModel !== undefined && options.faultModel !== faultModel) {
    throw new Failure(
      'configuration',
      `${network.home} contains a network with the fault model ${faultModel}. Change it with \`verbatim fabric orderer fault-model ${options.faultModel}\`, or set VERBATIM_HOME to an empty folder for a second network.`,
    );
  }
  const names = {
    channel: '--channel',
    orderers: '--orderers',
    hosts: '--hosts',
    peers: '--peers',
    peerPort: '--peer-port',
    organisations: '--org',
    basePort: 'VERBATIM_BASE_PORT',
  } as const;
  const created = { ...network, peerPort: firstPeerPortOf(network) };
  for (const [key, name] of Object.entries(names) as [keyof typeof names, string][]) {
    const [wanted, present] = [options[key], created[key]].map((value) => JSON.stringify(value));
    if (wanted === undefined || wanted === present) continue;
    throw new Failure(
      'configuration',
      `${network.home} contains a network that was created with another ${name}. Start it without ${name}, or set VERBATIM_HOME to an empty folder for a second network.`,
    );
  }
}
