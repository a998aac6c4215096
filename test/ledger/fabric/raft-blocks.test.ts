import t from 'tap';
import { toHex } from '../../../base/text.ts';
import { encodeBlock, parseBlock } from '../../../ledger/block.ts';
import { certificateMetadata, parseCertificate } from '../../../ledger/certificate.ts';
import { channelConfig } from '../../../ledger/config/config.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { makeReceipt, verifyReceipt } from '../../../ledger/verify/receipt.ts';
import { verifyBlocks } from '../../../ledger/verify/verify-blocks.ts';
import { Auditor } from '../../support/auditor.ts';
import { raftChain } from '../../support/raft-chain.ts';
import { flipped } from '../../support/vectors.ts';

const [genesis, ...blocks] = raftChain as [Uint8Array, ...Uint8Array[]];

/** The block with other signatures. */
function resigned(bytes: Uint8Array, change: (signature: Uint8Array) => Uint8Array[]): Uint8Array {
  const block = parseBlock(bytes)!;
  const { value, lastConfig, signatures } = parseCertificate(block.metadata)!;
  const changed = signatures.flatMap((each) =>
    change(each.signature).map((signature) => ({ ...each, signature })),
  );
  return encodeBlock({ ...block, metadata: certificateMetadata(value, changed, lastConfig) });
}

t.test("raft blocks: the auditor verifies the chain of Fabric's orderers", async (t) => {
  const auditor = new Auditor(nodeCrypto, genesis);
  for (const block of blocks) {
    const name = `block ${auditor.height}`;
    const unsigned = resigned(block, () => []);
    t.match(auditor.check(unsigned), /not signed .*BlockValidation/, name);
    const damaged = resigned(block, (signature) => [flipped(signature, signature.length - 1)]);
    t.match(auditor.check(damaged), /not signed .*BlockValidation/, name);
    t.equal(auditor.check(block), undefined, name);
  }
  t.equal(auditor.config.consenters.length, 4, 'the last block names the consenters');
});

t.test(
  'raft blocks: one signature is not enough for blocks that nothing else proves',
  async (t) => {
    const config = channelConfig(nodeCrypto, genesis);
    const { error } = verifyBlocks({ crypto: nodeCrypto, config }, 1, blocks.slice(0, 1));
    t.match(error, /^block 1 .* 1 of the 3 signatures/);
  },
);

t.test('raft blocks: a receipt claims no tolerance of Byzantine orderers', async (t) => {
  const { config, genesisHash } = new Auditor(nodeCrypto, genesis);
  const source = { channel: config.channel, genesisHash: toHex(genesisHash), index: 0 };
  const receipt = makeReceipt(nodeCrypto, { ...source, blockBytes: blocks[0]! });
  t.match(verifyReceipt(nodeCrypto, receipt, genesis), {
    ok: true,
    signatures: 1,
    faultModel: { name: 'crash', b: 0 },
  });
});
