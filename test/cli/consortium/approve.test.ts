/** What a member is shown, and what it refuses to sign. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { type ApproveFlags, approveChange } from '../../../cli/consortium/approve.ts';
import * as changes from '../../../cli/consortium/changes.ts';
import { draftChange } from '../../../cli/consortium/draft.ts';
import {
  formatProposal,
  type Proposal,
  readProposal,
} from '../../../cli/consortium/proposal-file.ts';
import { reviewProposal } from '../../../cli/consortium/review.ts';
import { formatCard } from '../../../cli/network/card-file.ts';
import { encodeConfig } from '../../../ledger/config/encode-config.ts';
import { encodeFirstBlock } from '../../../ledger/config/first-block.ts';
import { agreedPartOf } from '../../../ledger/consortium/agreed-part.ts';
import type { ChannelTerms } from '../../../ledger/consortium/terms.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { serializedIdentity } from '../../../ledger/envelope.ts';
import { verbatim } from '../../networks/command-line.ts';
import { cardOf } from '../../support/consortium-parties.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { approved, ProposedChain, parties } from './proposed-chain.ts';

const [alpha, epsilon] = [parties[0]!, parties[4]!];

/** A machine that has only the key of this party. */
async function setUp(t: Test, party = alpha) {
  const folder = await makeTempFolder(t);
  process.env['VERBATIM_HOME'] = join(folder, 'home');
  const [key, file] = [join(folder, 'member.pem'), join(folder, 'p')];
  writeFileSync(key, party.privateKeyPem, { mode: 0o600 });
  const chain = new ProposedChain();
  const printed = t.capture(console, 'log');
  const approve = async (proposal: Proposal, flags: ApproveFlags = {}) => {
    await approveChange(proposal, file, { key, yes: true, ...flags });
    return printed.args().join('\n');
  };
  const draft = (terms: ChannelTerms[]) => draftChange([chain.config], terms);
  const words = (proposal: Proposal) =>
    reviewProposal(proposal, [chain.writeAnchor(folder)])
      .lines.slice(1)
      .join('\n');
  return { folder, key, file, chain, approve, draft, words };
}

t.test('approve: says what each kind of proposal changes', async (t) => {
  const { chain, draft, words } = await setUp(t);
  const key = epsilon.member.publicKeyPem;
  t.equal(
    words(chain.proposeWindow(512)),
    'Sets window from 256 to 512. That is the number of decisions that may follow the newest protocol checkpoint.',
  );
  t.match(
    words(draft(changes.changeKey([chain.config], 'beta', key))),
    /^Changes the key of the member beta to \w{40}\./,
  );
  t.match(
    words(draft(changes.replaceSeat([chain.config], 'delta', epsilon.card))),
    /^Removes the member delta .*\nAdds the member epsilon .*\nGives orderer 4 /,
  );
  const { seats } = agreedPartOf(chain.config);
  t.match(words(chain.propose({ seats: seats.toReversed() })), 'orderers to 4, 3, 2, 1');
  const muted = seats.with(1, { ...seats[1]!, isWriter: false });
  t.equal(
    words(chain.propose({ seats: muted })),
    'Forbids orderer 2 and the client of beta to write.',
  );
  const writers = [serializedIdentity('x\n\x1b[2J\u202e', key)];
  t.match(words(chain.propose({ writers })), /^Adds the writer [ -~]+$/);
  t.throws(() => words(draft(changes.removeSeat([chain.config], 'delta'))), /only be replaced/);
  chain.apply(approved(draft(changes.addSeat([chain.config], epsilon.card)), parties));
  const removal = () => words(draft(changes.removeSeat([chain.config], 'delta')));
  t.equal(
    removal(),
    'Removes the member delta and its orderer 4.\nAfterwards 3 of 4 members decide, and one may be faulty.',
  );
  const trade = draft(changes.addChannel(chain.config, 'trade'));
  t.match(words(trade), /Adds the channel trade.*Founds the channel trade/s);
  chain.apply(approved(trade, parties));
  t.match(removal(), /leaves the members.* trade/);
});

t.test('approve: refuses what it cannot put into words', async (t) => {
  const { chain, words } = await setUp(t);
  const channels = [{ name: 'trade', genesis: new Uint8Array(32) }];
  t.throws(() => words(chain.propose({ channels })), {
    kind: 'rejected',
    message: /trade whose rules/,
  });
  t.throws(
    () => words(chain.propose({ writers: [serializedIdentity('a', 'b')] })),
    /a writer whose/,
  );
  const writers = Array(21).fill(serializedIdentity('a', alpha.member.publicKeyPem));
  t.throws(() => words(chain.propose({ writers })), /more than 20 writers/);
});

t.test('approve: refuses a proposal that is expired, outdated or for another chain', async (t) => {
  const { chain, words } = await setUp(t);
  t.throws(() => words(chain.proposeWindow(512, -1)), /expired on/);
  t.throws(() => words(new ProposedChain().proposeWindow(512)), /another chain/);
  const proposal = chain.proposeWindow(512);
  t.throws(() => words({ ...proposal, chains: [] }), /lacks the configs/);
  chain.moveOn();
  t.match(words(proposal), 'to 512', 'one member voids nothing');
  chain.apply(approved(chain.proposeWindow(1024)));
  t.throws(() => words(proposal), /outdated/);
});

t.test('approve: a member needs an anchor, and keeps that of its founding', async (t) => {
  const { chain, approve, file } = await setUp(t);
  const proposal = chain.proposeWindow(512);
  await t.rejects(approve(proposal), /no trust anchor/);
  t.match(await approve(chain.founding), /Compare the id/);
  const approvals = [{ key: alpha.member.publicKeyPem, signature: new Uint8Array(64) }];
  t.match(await approve({ ...proposal, approvals }), /Approved by alpha; 2 of beta, gamma, delta/);
  await approve(readProposal([file]));
  t.equal(readProposal([file]).approvals.length, 1);
  t.match(await approve(new ProposedChain().founding), /replaces the trust anchor/);
});

t.test('approve: a newcomer is shown everything, and takes no made-up chain', async (t) => {
  const { chain, approve, draft } = await setUp(t, epsilon);
  await t.rejects(approve(chain.proposeWindow(512)), /has no say/);
  const proposal = draft(changes.addSeat([chain.config], epsilon.card));
  const head = { channel: 'main', timestampMs: 0, nonce: new Uint8Array(24) };
  const chains = [[encodeFirstBlock(head, encodeConfig(chain.config))]];
  await t.rejects(approve({ ...proposal, chains }), {
    kind: 'rejected',
    message: /configs are not those/,
  });
  t.match(await approve(proposal), /No trust anchor.*member alpha.*Approved by epsilon/s);
});

t.test("approve: refuses another party's card in the member's name", async (t) => {
  const { chain, approve, draft, folder } = await setUp(t);
  const forged = cardOf(nodeCrypto, { ...alpha, orderer: epsilon.orderer });
  const flags = { card: join(folder, 'card'), anchor: [chain.writeAnchor(folder)] };
  writeFileSync(flags.card, formatCard(alpha.card.bytes));
  const proposal = draft(changes.replaceSeat([chain.config], 'alpha', forged));
  await t.rejects(approve(proposal, flags), /card of alpha .*not the one/);
});

t.test('approve: signs only after a yes', async (t) => {
  const { chain, file, key, folder } = await setUp(t);
  const text = formatProposal(chain.proposeWindow(512));
  writeFileSync(file, text);
  const answer = (input: string) =>
    verbatim(['approve', file, '--key', key, '--anchor', chain.writeAnchor(folder)], {}, input);
  t.match(await answer(''), { code: 2, stderr: /Add --yes/ });
  t.match(await answer('n\n'), { code: 1, stdout: /Sets window.*Sign as alpha\?/s });
  t.equal(readFileSync(file, 'utf8'), text);
  t.match(await answer('y\r\n'), { code: 0, stdout: /Approved by alpha/ });
});
