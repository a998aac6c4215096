/** Proofs, checkpoints and policies as people save and paste them, and the reasons for which they are rejected. */
import t from 'tap';
import { parseBlock } from '../../ledger/block.ts';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import { empty } from '../../ledger/protobuf.ts';
import { verifyCheckpoint } from '../../proofs/checkpoint.ts';
import { formatProof, verifyProof } from '../../proofs/proof.ts';
import { formatKey, noteKey } from '../../proofs/signed-note.ts';
import { fold, lineKeepingChanges, mailChanges } from '../support/mailed-texts.ts';
import { SeededRandom } from '../support/seeded-random.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { LogGroup, whenAvailable } from './log-group.ts';

const chain = new SignedChain(4, 1.7e12, { proofs: true });
chain.extend('first', 'second', 'third');
chain.extend('fourth', 'fifth');
const group = new LogGroup(chain);
const { policy } = group;
const [other, envelope] = parseBlock(chain.blocks[1]!)!.data as [Uint8Array, Uint8Array];
const parts = await whenAvailable(() => group.members[0]!.log.proveEntry({ block: 1, index: 1 }));
await group.close();
const { checkpoint } = parts;
const proof = formatProof(parts, envelope);
const forged = formatProof(parts, other);

function judge(text: string, trusted = policy, given?: Uint8Array): string {
  const verdict = verifyProof(crypto, text, trusted, given);
  return verdict.ok ? Buffer.from(verdict.data).toString() : verdict.reason;
}

const strangerKey = (id: number): string =>
  formatKey(noteKey(crypto.sha256, `verbatim/orderer/${id}`, 'witness', Buffer.alloc(32, id)));

/** The policy after these orderers have got new keys. */
const rekeyed = (...ids: readonly number[]): string =>
  policy.replace(/(?<=^witness orderer-(\d) ).*/gm, (key, id) =>
    ids.includes(Number(id)) ? strangerKey(Number(id)) : key,
  );

t.test('saved text: a mailed file gets the verdict of the clean one', async (t) => {
  for (const [name, change] of Object.entries(mailChanges)) {
    t.strictSame(
      [judge(change(proof)), judge(change(forged)), judge(proof, change(policy))],
      ['second', 'forged', 'second'],
      name,
    );
    t.match(verifyCheckpoint(crypto, change(checkpoint), policy), { ok: true, size: 6 }, name);
  }
  t.equal(judge(proof.replaceAll('\n', ' ')), 'second', 'pasted into a field of one line');
});

t.test('saved text: random widths and changes keep the verdict', async (t) => {
  const changes = Object.values(lineKeepingChanges);
  for (let seed = 0; seed < 200; seed++) {
    const random = new SeededRandom(BigInt(seed), 'saved text');
    const [wrap, change] = [fold(24 + random.below(100)), random.pick(changes)];
    const verdicts = [proof, forged].map((text) => judge(change(wrap(text))));
    if (verdicts.join() !== 'second,forged') t.fail(`seed ${seed}: ${verdicts}`);
  }
  t.pass();
});

t.test('saved text: a file that is cut off is never called forged, or valid', async (t) => {
  const reasons = new Set<string>();
  for (let end = 0; end < proof.length - 1; end++) reasons.add(judge(proof.slice(0, end)));
  t.strictSame([...reasons].sort(), ['damaged', 'incomplete', 'unproven']);
  const lines = fold(76)(proof).split('\n');
  t.equal(judge(lines.toSpliced(2, 2).join('\n').replace('index', 'AAindex')), 'damaged');
  for (let end = 0; end < policy.length - 1; end++)
    if (judge(proof, policy.slice(0, end)) !== 'damaged') t.fail(`a policy of ${end} characters`);
});

t.test('saved text: one verdict never stands for several files, or for another kind', async (t) => {
  for (const text of [proof + forged, `${forged}\n${proof}`, `${proof}\n${forged.slice(0, 300)}`])
    t.match(verifyProof(crypto, text, policy), { reason: 'damaged', why: /more than one proof/ });
  t.match(verifyCheckpoint(crypto, forged, policy), { ok: false, why: /has a proof/ });
  t.equal(judge(checkpoint), 'damaged');
});

t.test('reasons: a file is called genuine only if a correct orderer has cosigned it', async (t) => {
  t.match(verifyProof(crypto, proof, rekeyed(1)), {
    reason: 'other-members',
    why: /for other orderers.*verbatim get policy --for/,
  });
  t.equal(judge(proof, policy.replace('orderers 3', 'orderers 4')), 'incomplete');
  t.equal(judge(proof, rekeyed(1, 2)), 'unproven', 'one cosigner may be the liar');
  t.equal(judge(proof, rekeyed(1, 2).replace('orderers 3', 'orderers all')), 'unproven');
  t.equal(judge(proof, rekeyed(1, 2, 3, 4)), 'unproven');
  t.equal(judge(forged, rekeyed(1)), 'forged', 'a true checkpoint does not excuse a false entry');
  t.equal(judge(formatProof({ ...parts, index: 3 }, envelope), rekeyed(1)), 'forged');
  t.equal(judge(proof.replaceAll('log/main', 'log/other')), 'other-chain');
});

t.test('proof: one without its envelope needs that envelope', async (t) => {
  const bare = formatProof(parts, empty);
  t.strictSame(
    [judge(bare), judge(bare, policy, envelope), judge(bare, policy, other)],
    ['incomplete', 'second', 'forged'],
  );
  t.equal(judge(proof, policy, other), 'forged');
});

t.test('policy: keys of unknown types count as absent', async (t) => {
  const key = `example.com/pq+01020304+${Buffer.alloc(1313, 6).toString('base64')}`;
  const withQuorum = (lines: string) =>
    policy.replace('quorum orderers\n', `log ${key}\nwitness pq ${key}\n${lines}\n`);
  t.equal(judge(proof, withQuorum('quorum orderers')), 'second');
  t.equal(judge(proof, withQuorum('group either any orderers pq\nquorum either')), 'second');
  t.match(verifyProof(crypto, proof, withQuorum('group both all orderers pq\nquorum both')), {
    reason: 'unproven',
    why: /type of key .*: pq/,
  });
});

t.test('policy: damage never weakens it, or hides a restart', async (t) => {
  const strict = policy.replace(
    'quorum orderers\n',
    `witness w ${strangerKey(9)}\ngroup orderers-and-w all orderers w\nquorum orderers-and-w\n`,
  );
  t.equal(judge(proof, strict.replace('all orderers w', 'all orderers\nw')), 'incomplete');
  t.equal(judge(proof, strict.replace('all orderers w', 'all orderers\nv')), 'damaged');
  t.equal(judge(proof, strict.slice(0, -'-and-w\n'.length)), 'damaged');
  t.equal(judge(proof, `${policy}require w\n`), 'damaged');

  const note =
    '# This rests on the restart in block 7, signed by the administrator and by no orderer.\n';
  const wrapped = mailChanges['wrapped']!(note + policy);
  t.match(verifyProof(crypto, proof, wrapped), { ok: true, restarts: [{ block: 7 }] });
  t.equal(judge(proof, note.replace('orderer.', 'orde\nrer.') + policy), 'damaged');
});
