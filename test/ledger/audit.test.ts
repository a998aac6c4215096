import t from 'tap';
import { type Block, encodeBlock, parseBlock } from '../../ledger/block.ts';
import { certificateMetadata, parseCertificate } from '../../ledger/certificate.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { portableCrypto } from '../../ledger/crypto/portable.ts';
import { concat } from '../../ledger/protobuf.ts';
import { Auditor } from '../support/auditor.ts';
import { fabricChain, fabricConfigBlocks, fabricGenesis, flipped } from '../support/vectors.ts';

/** An auditor that has accepted these blocks. */
function auditorAfter(blocks: readonly Uint8Array[], crypto = nodeCrypto): Auditor {
  const auditor = new Auditor(crypto, fabricGenesis);
  for (const block of blocks) {
    const error = auditor.check(block);
    if (error !== undefined) throw new Error(error);
  }
  return auditor;
}

const mustParse = (bytes: Uint8Array): Block => {
  const block = parseBlock(bytes);
  if (block === undefined) throw new Error('a real block cannot be parsed');
  return block;
};

t.test(
  'audit: accepts the chains of four real Fabric orderers, with each crypto implementation',
  async (t) => {
    for (const orderer of [1, 2, 3, 4]) {
      t.equal(auditorAfter(fabricChain(orderer)).height, 7);
    }
    t.equal(auditorAfter(fabricChain(2).slice(0, 2), portableCrypto).height, 3);
  },
);

t.test('audit: applies the config of a config block to the blocks after it', async (t) => {
  const auditor = auditorAfter(fabricConfigBlocks());
  t.match(auditor.config, { sequence: 2, block: 2, settings: { blockEnvelopesMax: 20 } });
});

t.test('audit: detects a change of any byte of a real chain', async (t) => {
  for (const orderer of [1, 2, 3, 4]) {
    const auditor = auditorAfter([]);
    for (const [index, bytes] of fabricChain(orderer).entries()) {
      for (let at = 0; at < bytes.length; at++) {
        if (auditor.check(flipped(bytes, at)) === undefined)
          t.fail(`orderer ${orderer}, block ${index + 1}, byte ${at}`);
      }
      t.equal(auditor.check(bytes), undefined, 'the unchanged block is still valid');
    }
  }
});

t.test('audit: a change of any byte of block 0 makes it another chain', async (t) => {
  const [next] = fabricChain(1) as [Uint8Array];
  for (let at = 0; at < fabricGenesis.length; at++) {
    let auditor: Auditor;
    try {
      auditor = new Auditor(nodeCrypto, flipped(fabricGenesis, at));
    } catch {
      continue;
    }
    if (auditor.check(next) === undefined) t.fail(`byte ${at}`);
  }
});

/**
 * Some bytes of a block are covered by neither a hash nor a signature, because these cover the
 * parts and not the message around them. Canonical encoding fixes them:
 *
 * - tags and lengths of protobuf;
 * - the metadata slot LAST_CONFIG, a copy of a signed value for old readers;
 * - the other three slots, which peers fill for themselves and orderers leave empty.
 *
 * Only the set and the order of the signatures may vary: any quorum is valid.
 */
t.test(
  'audit: bytes that no hash or signature covers must be canonical, except the set of signatures',
  async (t) => {
    const [bytes] = fabricChain(1) as [Uint8Array];
    const block = mustParse(bytes);
    const certificate = parseCertificate(block.metadata);
    if (certificate === undefined) throw new Error('a real block has no certificate');
    const check = (metadata: readonly Uint8Array[]) =>
      auditorAfter([]).check(encodeBlock({ ...block, metadata }));
    const [signatures = bytes, ...slots] = block.metadata;
    const filled = Uint8Array.of(1);
    for (const slot of slots.keys()) {
      const changed = slots.map((old, index) => (index === slot ? filled : old));
      t.match(check([signatures, ...changed]), /no canonically encoded certificate/);
    }
    const { value, lastConfig } = certificate;
    const withSignatures = (chosen: typeof certificate.signatures) =>
      certificateMetadata(value, chosen, lastConfig);
    t.equal(check(withSignatures(certificate.signatures.toReversed())), undefined, 'another order');
    t.match(
      check(withSignatures(certificate.signatures.slice(1))),
      /2 of the 3 signatures required/,
    );
    const [first, second] = certificate.signatures as [never, never];
    t.match(check(withSignatures([first, second, first])), /two signatures/);
    t.match(auditorAfter([]).check(concat([bytes, filled])), /canonically encoded block/);
  },
);

t.test('audit: accepts each block once, in order, and only from the same chain', async (t) => {
  const [one, two] = fabricChain(1) as [Uint8Array, Uint8Array];
  const [otherOne] = fabricConfigBlocks() as [Uint8Array];
  const auditor = auditorAfter([]);
  t.equal(auditor.check(two), 'expected block 1, got block 2');
  t.equal(auditor.check(one), undefined);
  t.equal(auditor.check(one), 'expected block 2, got block 1');
  const [, otherTwo] = fabricConfigBlocks() as [Uint8Array, Uint8Array];
  t.match(auditor.check(otherTwo), /^block 2 .*previous hash$/);
  t.equal(auditor.height, 2, 'a rejected block does not change the state');
  t.equal(auditorAfter([]).check(otherOne), undefined);
  t.throws(() => new Auditor(nodeCrypto, one), /valid genesis/);
});
