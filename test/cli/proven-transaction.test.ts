import t from 'tap';
import {
  type ProvenTransaction,
  provenTransactionJson,
  provenTransactionLines,
} from '../../cli/client/proven-transaction.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import { transactionIdOf, Writer } from '../support/fake-port.ts';

const writer = new Writer();
const proven: ProvenTransaction = {
  envelope: writer.envelope('hello\n'),
  block: 7,
  index: 2,
  timeMs: Date.UTC(2026, 1, 3),
  writers: 'listed',
  ordererKeys: [new Writer().signer.publicKeyPem],
};

t.test('proven transaction: has the id, the creator, the agreed time and the data', async (t) => {
  const json = provenTransactionJson(proven);
  t.hasStrict(json, {
    id: transactionIdOf(proven.envelope),
    block: { number: '7', index: 2, time: '2026-02-03T00:00:00.000Z' },
    creator: { mspId: 'Clients' },
    creatorProof: 'writer',
    data: 'aGVsbG8K',
  });
  t.strictSame(provenTransactionLines(proven), [
    `id:       ${json.id}`,
    `creator:  "Clients", with the key ${json.creator.fingerprint}`,
    'time:     2026-02-03T00:00:00.000Z',
    'data:     6 bytes',
    '  | hello',
  ]);
  t.equal(provenTransactionJson({ ...proven, timeMs: 0 }).block.time, null);
});

t.test('proven transaction: says when the creator is not proven', async (t) => {
  const forged = writer.envelope('x', { creator: new Writer().creator });
  const cases: [Partial<ProvenTransaction>, string, RegExp][] = [
    [{ writers: 'anyone' }, 'none', /not proven: .*anyone/],
    [{ ordererKeys: [writer.signer.publicKeyPem] }, 'orderer', /not proven: an orderer/],
    [{ writers: undefined }, 'key', /\(MSP\) is its own claim/],
    [{ writers: undefined, envelope: forged }, 'none', /not proven: .* no signature/],
    [{ writers: undefined, envelope: Buffer.from('x') }, 'none', /not proven: .* no signature/],
  ];
  for (const [changes, proof, sentence] of cases) {
    t.equal(provenTransactionJson({ ...proven, ...changes }).creatorProof, proof);
    t.match(provenTransactionLines({ ...proven, ...changes })[0], sentence);
  }
});

t.test('proven transaction: a creator cannot add a line', async (t) => {
  const creator = serializedIdentity('A\ntime:     1999\u202e', writer.signer.publicKeyPem);
  const envelope = writer.envelope('\x1b[2J\rx\r\nid:       0', { creator });
  const lines = provenTransactionLines({ ...proven, envelope });
  t.match(lines[1], 'creator:  "A\\ntime:     1999\u202e"');
  t.strictSame(lines.slice(4), ['  | \\x1b[2J\\x0dx', '  | id:       0']);
});
