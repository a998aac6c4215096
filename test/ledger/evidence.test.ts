/**
 * Evidence of equivocation: what it proves, and that it never incriminates a correct orderer (I17).
 */
import t from 'tap';
import { headerDer, headerHash, parseBlock } from '../../ledger/block.ts';
import {
  consenterMetadata,
  identifierHeader,
  metadataValue,
  signedBytes,
} from '../../ledger/certificate.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { encodePayload } from '../../ledger/envelope.ts';
import { concat, toUtf8 } from '../../ledger/protobuf.ts';
import {
  makeEvidence,
  parseStatement,
  type SignedStatement,
  verifyEvidence,
} from '../../ledger/verify/evidence.ts';
import { TestCluster } from '../support/test-cluster.ts';

const { signers, genesisBlock } = new TestCluster(4);
const genesis = headerHash(nodeCrypto.sha256, parseBlock(genesisBlock)!.header);

function sign(bytes: Uint8Array, by = 2): SignedStatement {
  return { signed: bytes, signature: signers[by]!.sign(bytes) };
}

/**
 * In the layout of `orderer/consensus/pbft/wire/codec.ts` and `payload/batch.ts`: first the subject, then the
 * content.
 */
function encodeStatement(
  kind: string,
  subject: number,
  content: string,
  chain = genesis,
): Uint8Array {
  const subjectBytes = new Uint8Array({ 'new-view': 4, batch: 16 }[kind] ?? 8).fill(subject);
  return concat([toUtf8(`verbatim/${kind}/1`), chain, subjectBytes, toUtf8(content)]);
}

function block(parent: number, data: number, nonce = 1): Uint8Array {
  const previousHash = new Uint8Array(32).fill(parent);
  const der = headerDer({ number: 300, previousHash, dataHash: new Uint8Array(32).fill(data) });
  const value = metadataValue(0, consenterMetadata({ sequence: 9, timeMs: 1e12 }));
  return signedBytes(value, identifierHeader(3, new Uint8Array(24).fill(nonce)), der);
}

function verify(a: SignedStatement, b: SignedStatement) {
  const evidence = makeEvidence(3, 'checkpoint', [a, b], 0);
  return verifyEvidence(nodeCrypto, JSON.parse(JSON.stringify(evidence)), genesisBlock);
}

t.test(
  'evidence: two signed statements with one subject and different contents are proof',
  async (t) => {
    for (const kind of ['checkpoint', 'view-change', 'new-view', 'batch']) {
      const verdict = verify(
        sign(encodeStatement(kind, 1, 'this')),
        sign(encodeStatement(kind, 1, 'that')),
      );
      t.strictSame(verdict, { ok: true, consenter: 3, kind });
    }
    t.strictSame(verify(sign(block(1, 1)), sign(block(1, 2))), {
      ok: true,
      consenter: 3,
      kind: 'block',
    });
  },
);

t.test('evidence: bytes longer than any statement are not parsed as one', async (t) => {
  const contentBytesMax = { checkpoint: 72, batch: 32 };
  for (const [kind, length] of Object.entries(contentBytesMax)) {
    t.ok(parseStatement(encodeStatement(kind, 1, 'x'.repeat(length))));
    t.equal(parseStatement(encodeStatement(kind, 1, 'x'.repeat(length + 1))), undefined);
  }
  t.equal(parseStatement(new Uint8Array(2 ** 20)), undefined);
});

t.test('evidence: statements of a correct orderer never contradict each other (I17)', async (t) => {
  const checkpoint = sign(encodeStatement('checkpoint', 1, 'this'));
  const other = new Uint8Array(32);
  const consistentPairs: readonly (readonly [string, SignedStatement, SignedStatement])[] = [
    ['the same statement twice', checkpoint, checkpoint],
    ['two subjects', checkpoint, sign(encodeStatement('checkpoint', 2, 'that'))],
    ['two kinds', checkpoint, sign(encodeStatement('view-change', 1, 'that'))],
    ['two orderers', checkpoint, sign(encodeStatement('checkpoint', 1, 'that'), 1)],
    ['two epochs', checkpoint, sign(encodeStatement('checkpoint', 1, 'that', other))],
    [
      'another channel',
      sign(encodeStatement('checkpoint', 1, 'this', other)),
      sign(encodeStatement('checkpoint', 1, 'that', other)),
    ],
    ['one block signed twice', sign(block(1, 1)), sign(block(1, 1, 2))],
    ['blocks with different parents', sign(block(1, 1)), sign(block(2, 2))],
    [
      'votes (M50)',
      sign(encodeStatement('prepare', 1, 'this')),
      sign(encodeStatement('prepare', 1, 'that')),
    ],
  ];
  for (const [title, a, b] of consistentPairs) t.match(verify(a, b), { ok: false }, title);
});

t.test('evidence: an envelope that an orderer signed is not parsed as a statement', async (t) => {
  const envelope = (data: number): Uint8Array =>
    encodePayload({
      type: 0,
      channel: 'main',
      timestampMs: 0,
      creator: toUtf8('orderer'),
      nonce: new Uint8Array(24),
      data: block(1, data),
    });
  t.match(verify(sign(envelope(1)), sign(envelope(2))), { ok: false });
});

t.test('evidence: verification returns a reason for any malformed JSON', async (t) => {
  const bad = [
    null,
    7,
    [],
    {},
    { statements: [1, 2] },
    { members: 1 },
    { members: { blocks: [1] } },
  ];
  for (const evidence of bad)
    t.match(verifyEvidence(nodeCrypto, evidence, genesisBlock), { ok: false, why: /./ });
});
