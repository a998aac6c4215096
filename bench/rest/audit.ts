/**
 * Checks after a bench with faults that all orderers have the same valid chain, with every
 * certified transaction exactly once.
 */

import { Failure } from '../../base/failure.ts';
import { toHex } from '../../base/text.ts';
import { verifyChain } from '../../cli/client/block-source.ts';
import { apiUrl, type Network, readGenesisFile } from '../../cli/network/home.ts';
import { parseBlock } from '../../ledger/block.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { computeEnvelopeId } from '../../ledger/envelope.ts';
import { waitUntil } from '../harness/servers.ts';
import { clientOf } from './network.ts';

/** Maximum time until all orderers have the same height. */
const convergenceTimeoutMs = 30_000;

/**
 * Reads and verifies every block of every orderer. `certifiedIds`: IDs, in hex, of the transactions
 * that were reported as certified. Throws a Failure with the first problem.
 */
export async function auditNetwork(network: Network, certifiedIds: Iterable<string>) {
  const height = await waitForEqualHeights(network);
  const genesis = readGenesisFile(network.home);
  const transactionIds = new Set<string>();
  const addTransactionIds = (block: Uint8Array): void => {
    for (const envelope of parseBlock(block)?.data ?? []) {
      const id = toHex(computeEnvelopeId(nodeCrypto.sha256, envelope));
      if (transactionIds.has(id))
        throw new Failure('unverified', `Transaction ${id} occurs twice.`);
      transactionIds.add(id);
    }
  };
  const tips = await Promise.all(
    network.orderers.map(async (id, index) => {
      const url = apiUrl(network, id);
      // If the tips are equal, all chains are equal, so the transactions of one chain are enough.
      const verified = await verifyChain(url, genesis, index === 0 ? addTransactionIds : () => {});
      if (typeof verified === 'string') throw new Failure('unverified', `${url}: ${verified}.`);
      return toHex(verified.head.tip);
    }),
  );
  const divergentIndex = tips.findIndex((tip) => tip !== tips[0]);
  if (divergentIndex >= 0)
    throw new Failure('unverified', `Orderers 1 and ${divergentIndex + 1} have different chains.`);
  for (const transactionId of certifiedIds) {
    if (!transactionIds.has(transactionId)) {
      throw new Failure(
        'unverified',
        `Transaction ${transactionId} was reported as certified, but is in no block.`,
      );
    }
  }
  return { blocks: height, transactions: transactionIds.size };
}

async function waitForEqualHeights(network: Network): Promise<number> {
  const clients = network.orderers.map((id) => clientOf(network, id));
  let heights: string[] = [];
  const areEqual = async (): Promise<boolean> => {
    heights = await Promise.all(clients.map(async (client) => (await client.chain()).height));
    return new Set(heights).size === 1;
  };
  const problem = () => `The orderers have the heights ${heights.join(', ')}`;
  await waitUntil(problem, areEqual, convergenceTimeoutMs);
  return Number(heights[0]);
}
