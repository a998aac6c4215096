import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import { loadAdministrator } from '../../../cli/fabric/change-consenters.ts';
import { readOrderer } from '../../../cli/fabric/create-network.ts';
import {
  administratorFolder,
  openFabricNetwork,
  ordererAddress,
  ordererMspFolder,
} from '../../../cli/fabric/home.ts';
import { fetchFabricState, participationClient } from '../../../cli/fabric/orderers.ts';
import { readAdminTls } from '../../../cli/fabric/participation.ts';
import { blockFile, restUrl } from '../../../cli/network/fabric-files.ts';
import { waitForState } from '../../../cli/supervisor/orderer-state.ts';
import { DeliverClient } from '../../../fabric/channels/deliver-client.ts';
import { readMspFolder } from '../../../fabric/settings/msp-folder.ts';
import { parseBlock } from '../../../ledger/block.ts';
import { createConfigBlock } from '../../../ledger/config/fabric-genesis.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { verifyBlockSignatures } from '../../../ledger/fabric/block-signatures.ts';
import { fabricConfigOfBlock } from '../../../ledger/fabric/config.ts';
import { verbatim } from '../../networks/command-line.ts';
import { reserveBasePort } from '../../networks/ports.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';

export const organisation = 'organizations/peerOrganizations/org1.example.com';

/** `options`: those of `verbatim fabric network`. */
export async function startNetwork(t: Test, ...options: string[]) {
  const folder = await makeTempFolder(t);
  const home = join(folder, 'home');
  // A restart asks the peer of the network, which must not be another program on this machine.
  const peerPortOf = (basePort: number): number => basePort + 400;
  const basePort = await reserveBasePort(t);
  const environment = { VERBATIM_HOME: home, VERBATIM_BASE_PORT: String(basePort) };
  const run = (...args: string[]) => verbatim(args, environment);
  const fabric = (...args: string[]) => run('fabric', 'network', ...args);
  t.teardown(() => fabric('down'));
  t.match(await fabric('--peer-port', `${peerPortOf(basePort)}`, ...options), { code: 0 });
  const network = openFabricNetwork(home);
  const user = join(home, organisation, 'users/User1@org1.example.com/msp');
  const submit = async (id: number): Promise<string> => {
    const args = ['submit', '--wait', 'certified', '--msp', 'Org1MSP', '--msp-folder', user];
    const { stdout, stderr } = await verbatim(
      args,
      { ...environment, VERBATIM_API: restUrl(network, id) },
      'data',
    );
    return /block \d+/.exec(stdout)?.[0] ?? stderr;
  };
  /** The chain as an orderer delivers it to peers. */
  const fetchChain = async (id: number): Promise<readonly Uint8Array[]> => {
    const { ca, cert, key } = readAdminTls(join(administratorFolder(home), 'tls'));
    const tls = { roots: [`${ca}`], certificate: `${cert}`, privateKey: `${key}` };
    const identity = loadAdministrator('Org1MSP', user);
    const client = new DeliverClient({
      address: ordererAddress(network, id),
      channel: 'mychannel',
      identity,
      tls,
    });
    return client.blocks(0, await client.height(0), 1 << 24).finally(() => client.close());
  };
  /** Why peers of this version reject each block; the policy for blocks must be that of block 0. */
  const findRejections = (chain: readonly Uint8Array[], peers: 'v2.5' | 'v3') => {
    const config = fabricConfigOfBlock(nodeCrypto, readFileSync(blockFile(network)));
    return chain
      .slice(1)
      .flatMap((block) => verifyBlockSignatures(config, parseBlock(block)!, peers) ?? []);
  };
  const peer = `127.0.0.1:${peerPortOf(basePort)}`;
  return { folder, home, network, peer, run, fabric, submit, fetchChain, findRejections };
}

/** Joins a second channel on all orderers, as an operator does with `osnadmin`. */
export async function joinSecondChannel(home: string): Promise<void> {
  const network = openFabricNetwork(home);
  const msp = readMspFolder(ordererMspFolder(home), 'OrdererMSP');
  const block = createConfigBlock({
    channel: 'second',
    peers: '3',
    ordererOrganisation: { name: 'OrdererOrg', mspId: 'OrdererMSP', msp },
    consenters: network.orderers.map((id) => readOrderer(home, network, id)),
    peerOrganisations: [],
    timestampMs: Date.now(),
    nonce: new Uint8Array(24),
  });
  for (const id of network.orderers) await participationClient(network, id).join(block);
  for (const id of network.orderers)
    await waitForState(id, () => fetchFabricState(network, id, 'second'));
}
