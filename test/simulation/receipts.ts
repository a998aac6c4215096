/**
 * Verifies receipts of a finished run with the shipped verifier: of the first and the last block of
 * each epoch. A receipt must stay valid under the config of its block, whatever configs follow.
 */

import { toHex } from '../../base/text.ts';
import { parseBlock } from '../../ledger/block.ts';
import { makeReceipt, verifyReceipt } from '../../ledger/verify/receipt.ts';
import type { SimulatedCluster } from './simulated-cluster.ts';

export function verifyReceipts(cluster: SimulatedCluster): void {
  const { keys, checker, config, genesisBlock } = cluster;
  const genesisHash = toHex(cluster.genesisHash);
  const configBlocks: Uint8Array[] = [];
  for (const { faultModel, blocks } of checker.blocksByEpoch()) {
    for (const blockBytes of new Set([...blocks.slice(0, 1), ...blocks.slice(-1)])) {
      const source = { channel: config.channel, genesisHash, blockBytes, index: 0, configBlocks };
      const verdict = verifyReceipt(keys, makeReceipt(keys, source), genesisBlock);
      if (verdict.ok && verdict.faultModel.name === faultModel)
        cluster.countEvent('receipt verified');
      else {
        const why = verdict.ok
          ? `it names the fault model ${verdict.faultModel.name}`
          : verdict.why;
        const number = parseBlock(blockBytes)?.header.number;
        cluster.addFailure(`the receipt of block ${number} in ${faultModel} is wrong: ${why}`);
      }
    }
    configBlocks.push(...blocks.slice(-1));
  }
  verifyForeignReceipt(cluster);
}

/** A receipt for a block of the other chain must not verify against block 0 of this one. */
function verifyForeignReceipt(cluster: SimulatedCluster): void {
  const { keys, config, genesisBlock, otherChain } = cluster;
  const blockBytes = otherChain?.checker.blocksByEpoch()[0]?.blocks.at(-1);
  if (blockBytes === undefined) return;
  const genesisHash = toHex(cluster.genesisHash);
  const source = { channel: config.channel, genesisHash, blockBytes, index: 0, configBlocks: [] };
  if (verifyReceipt(keys, makeReceipt(keys, source), genesisBlock).ok)
    cluster.addFailure('a receipt for a block of another chain verifies');
}
