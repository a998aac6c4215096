/**
 * The files that all executables in a bench share: certificates, `orderer.yaml` and config blocks in
 * Fabric's formats.
 */

import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createFabricNetwork } from '../../cli/fabric/create-network.ts';
import {
  blockFile,
  certificatesFolder,
  type FabricNetwork,
  peerOrganisation,
} from '../../cli/fabric/home.ts';
import { parseOrganisations } from '../../cli/fabric/options.ts';
import { portsOf } from '../../cli/fabric/orderers.ts';
import { identityFolder } from '../../cli/fabric/organisation.ts';
import { idsUpTo } from '../../cli/machine/orderer-ids.ts';
import { findFreeBasePort } from '../../cli/machine/ports.ts';
import { Failure } from '../../cli/terminal/failure.ts';
import { encodeBlock, parseBlock } from '../../ledger/block.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { encodePayload, parseHeaders } from '../../ledger/envelope.ts';
import { bytesField, getBytes } from '../../ledger/protobuf.ts';
import { toHex } from '../../ledger/text.ts';

const ordererCount = 4;
const organisations = parseOrganisations(['Org1']);

export async function createNetwork(home: string): Promise<FabricNetwork> {
  const basePort = await findFreeBasePort(ordererCount, undefined, portsOf);
  const orderers = idsUpTo(ordererCount);
  const options = { channel: 'bench', basePort, orderers, peers: '3', organisations } as const;
  return createFabricNetwork(home, options);
}

/** The client that signs the transactions: its organisation and its MSP folder. */
export function clientIdentity({ home }: FabricNetwork): {
  readonly mspId: string;
  readonly folder: string;
} {
  const [organisation] = organisations;
  if (organisation === undefined || !('domain' in organisation)) throw new Error('no organisation');
  const root = certificatesFolder(home);
  const folder = identityFolder(root, peerOrganisation(organisation), 'client', 'User1');
  return { mspId: organisation.mspId, folder: join(folder, 'msp') };
}

export const readConfigBlock = (network: FabricNetwork): Uint8Array =>
  readFileSync(blockFile(network));

/** The first block of another channel with the same config. */
export function copyConfigBlock(configBlock: Uint8Array, channel: string): Uint8Array {
  const block = parseBlock(configBlock);
  const headers = parseHeaders(getBytes(block?.data[0] ?? new Uint8Array(), 1));
  if (block === undefined || headers === undefined)
    throw new Failure('configuration', 'The config block is malformed.');
  const nonce = randomBytes(24);
  const txId = toHex(nodeCrypto.sha256(nonce));
  const payload = encodePayload({ ...headers, version: 1, channel, nonce, txId });
  const envelope = bytesField(1, payload);
  const header = { ...block.header, dataHash: nodeCrypto.sha256(envelope) };
  return encodeBlock({ ...block, header, data: [envelope] });
}
