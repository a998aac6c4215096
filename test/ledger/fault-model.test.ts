/** The numbers of the fault models, and the certificates and receipts that follow from them. */
import t from 'tap';
import { toHex } from '../../base/text.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { portableCrypto } from '../../ledger/crypto/portable.ts';
import { encodeEnvelope } from '../../ledger/envelope.ts';
import { describeTolerance, faultModelNames, faultModelOf } from '../../ledger/fault-model.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import { makeReceipt, verifyReceipt } from '../../ledger/verify/receipt.ts';
import { ModelChain, members } from '../support/model-chain.ts';

const sizes = Array.from({ length: 33 }, (_, index) => index + 1);

t.test('fault model: f, b and the quorum of the usual sizes', async (t) => {
  const expected = {
    byzantine: ['0 0 1', '0 0 2', '0 0 2', '1 1 3', '1 1 4', '1 1 4', '2 2 5'],
    hybrid: ['0 0 1', '0 0 2', '1 1 2', '1 1 3', '2 2 3', '2 2 4', '3 3 4'],
    crash: ['0 0 1', '0 0 2', '1 0 2', '1 0 3', '2 0 3', '2 0 4', '3 0 4'],
  };
  for (const name of faultModelNames) {
    const models = sizes.slice(0, 7).map((n) => faultModelOf(name, n));
    t.strictSame(
      models.map(({ f, b, quorum }) => `${f} ${b} ${quorum}`),
      expected[name],
      name,
    );
  }
});

t.test(
  'fault model: quorums intersect, outlast f faults, and include a correct orderer',
  async (t) => {
    const violations = faultModelNames
      .flatMap((name) => sizes.map((n) => faultModelOf(name, n)))
      .filter(({ name, n, f, b, quorum }) => {
        const sharedMin = name === 'byzantine' ? b + 1 : 1;
        return 2 * quorum - n < sharedMin || n - f < quorum || quorum <= b;
      });
    t.strictSame(violations, []);
  },
);

t.test(
  'fault model: a verifier that knows only byzantine never requires too few signatures',
  async (t) => {
    // The rule of the released versions, which skip the setting as an unknown field.
    const releasedQuorum = (n: number) => Math.ceil((n + Math.floor((n - 1) / 3) + 1) / 2);
    for (const name of faultModelNames) {
      const difference = (n: number) => releasedQuorum(n) - faultModelOf(name, n).quorum;
      t.strictSame(
        sizes.filter((n) => difference(n) < 0),
        [],
        name,
      );
      const equal = sizes.filter((n) => difference(n) === 0);
      t.strictSame(equal, name === 'byzantine' ? sizes : [1, 2, 3, 4, 6], name);
    }
  },
);

t.test('fault model: the description has the limits of each model', async (t) => {
  const describe = (...model: Parameters<typeof faultModelOf>) =>
    describeTolerance(faultModelOf(...model));
  t.equal(describe('byzantine', 4), 'It tolerates 1 of 4 orderers that crashes or is Byzantine.');
  t.equal(describe('byzantine', 3), 'With 3 orderers, it tolerates no faulty one.');
  t.equal(describe('crash', 1), 'With 1 orderer, it tolerates no faulty one.');
  t.match(describe('crash', 5), /2 of 5 .*crash.* no Byzantine/);
  t.match(describe('hybrid', 5), /2 of 5 .* are Byzantine.* not against root/);
});

t.test('receipts: each needs the quorum of its own model, across all changes', async (t) => {
  const consenters = members.slice(0, 5);
  const chain = new ModelChain('byzantine', consenters);
  const genesis = chain.configBlock;
  const genesisHash = toHex(readGenesis(nodeCrypto, genesis).hash);
  const receiptOf = (blockBytes: Uint8Array) => {
    const configBlocks = chain.configBlocks.slice(1);
    const source = { channel: 'main', genesisHash, blockBytes, index: 0, configBlocks };
    return makeReceipt(nodeCrypto, source)!;
  };
  const verify = (block: Uint8Array) => verifyReceipt(nodeCrypto, receiptOf(block), genesis);
  const transaction = encodeEnvelope(Uint8Array.of(1), Uint8Array.of(2));
  // Each of the six changes occurs once.
  const models = ['hybrid', 'crash', 'byzantine', 'crash', 'hybrid', 'byzantine'] as const;
  const receipts = [];
  for (const faultModel of models) {
    const update = chain.update({ settings: { faultModel }, consenters });
    const oldQuorum = chain.config.faultModel.quorum;
    const weakChange = chain.certify(update, oldQuorum - 1, chain.blocks.length);
    t.match(verify(weakChange), { why: `of the ${oldQuorum} signatures` }, `to ${faultModel}`);
    chain.appendConfig(update);
    const quorum = faultModel === 'byzantine' ? 4 : 3;
    t.match(verify(chain.certify(transaction, quorum - 1)), { why: `of the ${quorum} signatures` });
    chain.blocks.push(chain.certify(transaction, quorum));
    receipts.push(receiptOf(chain.blocks.at(-1)!));
  }
  for (const [index, name] of models.entries()) {
    const faultModel = faultModelOf(name, 5);
    const expected = { ok: true, quorum: faultModel.quorum, faultModel };
    t.hasStrict(verifyReceipt(nodeCrypto, receipts[index], genesis), expected, name);
  }
  t.match(verifyReceipt(portableCrypto, receipts[0], genesis), { ok: true }, 'in a browser');
});
