/** Two heads for one vote of a counter are evidence. The reports of a sound counter never are. */

import t from 'tap';
import { toBase64 } from '../../base/text.ts';
import type { Report } from '../../counter/interface.ts';
import { epochDigestOf, signedBytesOf } from '../../counter/report.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import {
  counterKeyOf,
  makeEvidence,
  parseStatement,
  type SignedStatement,
  verifyEvidence,
} from '../../ledger/verify/evidence.ts';
import { areOfEpoch } from '../../ledger/verify/evidence-scope.ts';
import { counterEpochOf, epochFromBlock } from '../../orderer/epoch/epoch.ts';
import { type Equivocation, EquivocationDetector } from '../../orderer/evidence/equivocation.ts';
import { ModelChain, members } from '../support/model-chain.ts';

const chain = new ModelChain('hybrid', members.slice(0, 3));
const [first, second] = ['a'.repeat(64), 'b'.repeat(64)] as const;
const digestOf = ({ configBlock }: ModelChain) =>
  epochDigestOf(nodeCrypto.sha256, counterEpochOf(epochFromBlock(nodeCrypto, configBlock))!);
const ownEpoch = digestOf(chain);

function report(
  fields: Partial<Report>,
  epoch = ownEpoch,
  key: 'signer' | 'counterSigner' = 'counterSigner',
) {
  const report = { replica: 0, view: 3, votedView: 3, sequence: 7, head: first, ...fields };
  const signed = signedBytesOf(epoch, report);
  return { signed, signature: members[report.replica]![key].sign(signed) };
}

const verify = (a: SignedStatement, b: SignedStatement, genesis = chain.configBlock) =>
  verifyEvidence(nodeCrypto, makeEvidence(1, 'report', [a, b], 0), genesis);

t.test('evidence: two heads for one vote of a counter are proof, in any view', async (t) => {
  const proof = { ok: true, consenter: 1, kind: 'report' };
  t.strictSame(verify(report({}), report({ head: second })), proof);
  t.strictSame(verify(report({}), report({ head: second, view: 4 })), proof);
});

t.test('evidence: two heads are proof only in the epoch in which they were signed', async (t) => {
  const later = new ModelChain('hybrid', members.slice(0, 3));
  later.appendConfig(later.update({ settings: { depth: 8 } }));
  const statements = [
    report({}, digestOf(later)),
    report({ head: second }, digestOf(later)),
  ] as const;
  t.match(verify(...statements), { why: /another config/ });
  const blocks = [toBase64(later.configBlock)];
  const evidence = { ...makeEvidence(1, 'report', statements, 1), members: { blocks } };
  t.match(verifyEvidence(nodeCrypto, evidence, later.blocks[0]!), { ok: true });
});

t.test('evidence: the reports of a sound counter are no proof', async (t) => {
  const others = {
    'the same report': report({}),
    'the same vote after it left the view': report({ view: 4 }),
    'the next sequence': report({ sequence: 8, head: second }),
    'a later view': report({ view: 4, votedView: 4, head: second }),
    'another epoch': report({ head: second }, second),
    'another counter': report({ replica: 1, head: second }),
    'a report that its orderer signed': report({ head: second }, ownEpoch, 'signer'),
  };
  for (const [title, other] of Object.entries(others))
    t.match(verify(report({}), other), { ok: false }, title);
  const { configBlock } = new ModelChain('crash', members.slice(0, 3));
  t.match(verify(report({}), report({ head: second }), configBlock), { why: 'invalid signature' });
  const { signed } = report({});
  t.equal(parseStatement(signed.subarray(0, -1)), undefined);
  t.equal(parseStatement(Uint8Array.of(...signed, 0)), undefined);
});

t.test('equivocation: a copied counter is found although each backup sees one head', async (t) => {
  const { consenters } = chain.config;
  const createDetector = () => {
    const found: Equivocation[] = [];
    const broadcasts: Uint8Array[] = [];
    const detector = new EquivocationDetector(
      consenters.map(({ key }) => key),
      { report: 8 },
      {
        areOfEpoch: (pair) => areOfEpoch(nodeCrypto, chain.configBlock, pair),
        onEquivocation: (item) => found.push(item),
        broadcast: (frame) => broadcasts.push(frame),
      },
      consenters.map((consenter) => counterKeyOf(nodeCrypto, consenter)),
    );
    const observe = (replica: number, head: string) => {
      const { signed, signature } = report({ replica, head });
      detector.observe(replica, signed, signature);
    };
    return { found, broadcasts, detector, observe };
  };
  const [one, two] = [createDetector(), createDetector()];
  for (const head of [first, second]) {
    const { signed, signature } = report({ head }, second);
    two.detector.observe(0, signed, signature);
  }
  t.strictSame([two.found, two.broadcasts], [[], []], 'two heads in another channel are ignored');
  one.observe(0, first);
  one.observe(1, first);
  two.observe(0, second);
  t.strictSame(one.broadcasts, []);
  one.observe(2, second);
  for (const frame of one.broadcasts) t.ok(two.detector.onStatementFrame(1, frame));
  t.match(two.found, [{ orderer: 0, kind: 'report' }]);
  t.match(verify(...two.found[0]!.statements), { ok: true });
});
