/** Proposals as files: copies, mail and damage. */
import { truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { Failure } from '../../../base/failure.ts';
import {
  decodeProposal,
  encodeProposal,
  formatProposal,
  readProposal,
} from '../../../cli/consortium/proposal-file.ts';
import { requireApproved, reviewProposal } from '../../../cli/consortium/review.ts';
import { formatCard } from '../../../cli/network/card-file.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { approved, ProposedChain, parties } from './proposed-chain.ts';

const chain = new ProposedChain();
const proposal = chain.proposeWindow(512);

t.test('proposal file: merges copies that went by mail, and names each damage', async (t) => {
  const folder = await makeTempFolder(t);
  const read = (...contents: readonly (string | Buffer)[]) =>
    readProposal(
      contents.map((content, index) => {
        writeFileSync(join(folder, `p${index}`), content);
        return join(folder, `p${index}`);
      }),
    );
  const [a = '', b = '', c = ''] = parties.map((each) =>
    formatProposal(approved(proposal, [each])),
  );
  const approvals = [{ key: parties[0]!.member.publicKeyPem, signature: new Uint8Array(64) }];
  const forged = formatProposal({ ...proposal, approvals });
  const windows = Buffer.from(`\ufeff${c.replaceAll('\n', '\r\n')}`, 'utf16le');
  const merged = read(forged, `Dear all,\n${a}\n${b.replace(/^/gm, '> ')}`, windows, forged);
  t.doesNotThrow(() => requireApproved(reviewProposal(merged, [chain.writeAnchor(folder)])));
  const other = formatProposal(chain.proposeWindow(1024));
  t.throws(() => read(a, other), /p1 .* another proposal than .*p0/);
  t.throws(() => read(a + other), /several different/);
  t.throws(() => read(a.slice(0, 900)), /cut off/);
  t.throws(() => read(a.split('\n').toSpliced(5, 1).join('\n')), /damaged/);
  t.throws(() => read(formatCard(parties[0]!.card.bytes)), /is a card/);
  t.throws(() => read(''), /empty/);
  truncateSync(join(folder, 'p0'), 2 ** 32);
  t.throws(() => readProposal([join(folder, 'p0')]), /large|more than/);
});

t.test('proposal file: changed bytes are refused, or are approved and say the same', async (t) => {
  const anchors = [chain.writeAnchor(await makeTempFolder(t))];
  const random = new SeededRandom(1n, 'proposal');
  const texts = new Set([reviewProposal(proposal, anchors).lines.join()]);
  const original = encodeProposal(approved(proposal));
  for (let round = 0; round < 300; round++) {
    const bytes = Uint8Array.from(original);
    bytes[random.below(random.pick([16, proposal.terms.length, bytes.length]))] = random.below(256);
    const changed = decodeProposal(bytes);
    if (changed === undefined) continue;
    try {
      const review = reviewProposal(changed, anchors);
      requireApproved(review);
      texts.add(review.lines.join());
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
    }
  }
  t.equal(texts.size, 1);
});

t.test('proposal file: a restart has room for all members in all channels', async (t) => {
  const parts = Array.from({ length: 2 * 64 * 1_000 }, () => Uint8Array.of(1));
  const restart = { ...proposal, kind: 'restart', parts } as const;
  t.equal(decodeProposal(encodeProposal(restart))?.parts.length, parts.length);
});
