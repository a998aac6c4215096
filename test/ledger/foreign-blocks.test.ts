/** What the same keys have signed for another chain or epoch proves nothing to an offline verifier. */
import { randomBytes } from 'node:crypto';
import t from 'tap';
import { toHex } from '../../base/text.ts';
import { encodeBlock, headerDer, parseBlock } from '../../ledger/block.ts';
import {
  certificateMetadata,
  parseCertificate,
  signBlock,
  signedBytes,
} from '../../ledger/certificate.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { epochNonce } from '../../ledger/epoch-nonce.ts';
import { auditBlock, readGenesis } from '../../ledger/verify/audit.ts';
import {
  makeEvidence,
  type SignedStatement,
  verifyEvidence,
} from '../../ledger/verify/evidence.ts';
import { makeReceipt, verifyReceipt } from '../../ledger/verify/receipt.ts';
import { members } from '../support/model-chain.ts';
import { TwinChain, twinCases } from '../support/twin-chain.ts';

/** Verifies a receipt for the newest block of `source` against block 0 of `trusted`. */
function verifyNewest(trusted: TwinChain, source: TwinChain, configBlocks: Uint8Array[] = []) {
  const genesisHash = toHex(readGenesis(nodeCrypto, trusted.genesis).hash);
  const blockBytes = source.blocks.at(-1)!;
  const receipt = makeReceipt(nodeCrypto, {
    channel: 'main',
    genesisHash,
    blockBytes,
    configBlocks,
    index: 0,
  });
  return verifyReceipt(nodeCrypto, receipt, trusted.genesis);
}

/** The block with these nonces in the signatures of the first consenters. */
function withNonces(bytes: Uint8Array, ...nonces: readonly Uint8Array[]): Uint8Array {
  const block = parseBlock(bytes)!;
  const { value, signatures, lastConfig } = parseCertificate(block.metadata)!;
  const replaced = signatures.map((signature, index) =>
    index < nonces.length
      ? signBlock(members[index]!, nonces[index]!, value, headerDer(block.header))
      : signature,
  );
  return encodeBlock({ ...block, metadata: certificateMetadata(value, replaced, lastConfig) });
}

for (const [title, [ownOptions, otherOptions]] of Object.entries(twinCases)) {
  t.test(`receipt: one of another chain with the same keys is invalid: ${title}`, async (t) => {
    const own = new TwinChain(ownOptions).extend(2);
    t.match(verifyNewest(own, own), { ok: true });
    const why = /another channel|another chain or epoch|names no chain|config for channel other/;
    t.match(verifyNewest(own, new TwinChain(otherOptions).extend(2)), { ok: false, why });
    const changed = new TwinChain(otherOptions).reconfigure().extend();
    t.match(
      verifyNewest(own, changed, [changed.configBlock]),
      { ok: false, why },
      'by its config block',
    );
    const restarted = new TwinChain(otherOptions).restart().extend();
    t.match(
      verifyNewest(own, restarted, [restarted.configBlock]),
      { ok: false },
      'by its restart block',
    );
  });
}

t.test(
  'receipt: a block does not verify under another config block of the same number',
  async (t) => {
    // After a restart from a backup, the abandoned branch of the chain can have such a config block.
    const own = new TwinChain({ strictBlocks: true }).extend();
    const [genesis, fork] = [own.genesis, own.blocks.length];
    const restartBlock = own.restart().configBlock;
    own.blocks.length = fork;
    own.configBlock = genesis;
    own.reconfigure().extend();
    t.match(verifyNewest(own, own, [own.configBlock]), { ok: true });
    t.match(verifyNewest(own, own, [restartBlock]), { why: /another chain or epoch/ });
  },
);

t.test('audit: without strictBlocks, the nonces of liars do not spoil a certificate', async (t) => {
  const foreign = epochNonce(randomBytes(32));
  const audit = (chain: TwinChain, ...nonces: Uint8Array[]) =>
    auditBlock(nodeCrypto, chain.config, withNonces(chain.blocks[1]!, ...nonces));
  const chain = new TwinChain().extend();
  t.type(audit(chain, foreign), 'object');
  t.type(audit(chain, foreign, randomBytes(24), randomBytes(24)), 'object');
  t.match(audit(chain, foreign, foreign), /another chain or epoch/);
  const strict = new TwinChain({ strictBlocks: true }).extend();
  t.match(audit(strict, foreign), /another chain or epoch/);
  t.match(audit(strict, randomBytes(24)), /names no chain/);
  t.match(audit(strict, Uint8Array.of(0, ...epochNonce(strict.config.hash))), /names no chain/);
});

t.test(
  'audit: the config that sets or clears strictBlocks is signed under the one before',
  async (t) => {
    const chain = new TwinChain({ isOfEarlierVersion: true });
    for (const strictBlocks of [true, false]) {
      const { config } = chain;
      const audited = auditBlock(
        nodeCrypto,
        config,
        chain.reconfigure({ settings: { strictBlocks } }).configBlock,
      );
      t.match(audited, strictBlocks ? { head: { height: 2 } } : /names no chain/);
    }
  },
);

t.test('evidence: an equivocation counts only in the chain in which it was signed', async (t) => {
  const statementOf = (bytes: Uint8Array): SignedStatement => {
    const { header, metadata } = parseBlock(bytes)!;
    const { value, signatures } = parseCertificate(metadata)!;
    const { identifierHeader, signature } = signatures[0]!;
    return { signed: signedBytes(value, identifierHeader, headerDer(header)), signature };
  };
  /** Two blocks with one parent. */
  const equivocate = (chain: TwinChain) =>
    [chain.extend().blocks.pop()!, chain.extend().blocks.pop()!] as const;
  const verify = ({ genesis }: TwinChain, [a, b]: readonly [Uint8Array, Uint8Array]) =>
    verifyEvidence(
      nodeCrypto,
      makeEvidence(1, 'block', [statementOf(a), statementOf(b)], 0),
      genesis,
    );
  for (const strictBlocks of [true, false]) {
    const [own, other] = [new TwinChain({ strictBlocks }), new TwinChain({ strictBlocks })];
    const [first, second] = equivocate(own);
    t.match(verify(own, [first, second]), { ok: true });
    const disguised = withNonces(second, epochNonce(other.config.hash));
    t.match(verify(own, [first, disguised]), { ok: true }, 'another nonce does not hide it');
    t.match(verify(own, equivocate(other)), { why: /another config/ });
    t.match(verify(own, [first, equivocate(other)[0]]), { why: /do not contradict/ });
    const ofEarlierVersion = equivocate(new TwinChain({ isOfEarlierVersion: true }));
    t.match(verify(own, ofEarlierVersion), { ok: !strictBlocks }, 'signatures without an epoch');
  }
});
