import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import { loadAdministrator } from '../../../cli/fabric/change-consenters.ts';
import {
  administratorFolder,
  blockFile,
  openFabricNetwork,
  ordererAddress,
  restUrl,
} from '../../../cli/fabric/home.ts';
import { portsOf } from '../../../cli/fabric/orderers.ts';
import { readAdminTls } from '../../../cli/fabric/participation.ts';
import { findFreeBasePort } from '../../../cli/machine/ports.ts';
import { DeliverClient } from '../../../fabric/channels/deliver-client.ts';
import { parseBlock } from '../../../ledger/block.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { verifyBlockSignatures } from '../../../ledger/fabric/block-signatures.ts';
import { fabricConfigOfBlock } from '../../../ledger/fabric/config.ts';
import { verbatim } from '../../support/command-line.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';

export const organisation = 'organizations/peerOrganizations/org1.example.com';

/** `options`: those of `verbatim fabric network`. */
export async function startNetwork(t: Test, ...options: string[]) {
  const folder = await makeTempFolder(t);
  const home = join(folder, 'home');
  const basePort = await findFreeBasePort(4, undefined, portsOf);
  const environment = { VERBATIM_HOME: home, VERBATIM_BASE_PORT: String(basePort) };
  const run = (...args: string[]) => verbatim(args, environment);
  const fabric = (...args: string[]) => run('fabric', 'network', ...args);
  t.teardown(() => fabric('down'));
  t.match(await fabric(...options), { code: 0 });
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
  return { folder, home, network, run, fabric, submit, fetchChain, findRejections };
}
