/** A faulty member makes the files that go round, and gives each party another one. */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { otherUrls } from '../../../cli/client/connection.ts';
import { approveChange } from '../../../cli/consortium/approve.ts';
import { addChannel, addSeat, replaceSeat } from '../../../cli/consortium/changes.ts';
import { draftChange } from '../../../cli/consortium/draft.ts';
import { provideCard } from '../../../cli/consortium/install.ts';
import { joinNetwork } from '../../../cli/consortium/join.ts';
import { type Proposal, writeProposal } from '../../../cli/consortium/proposal-file.ts';
import { reviewOn, reviewProposal } from '../../../cli/consortium/review.ts';
import { rootOf, type VerifiedConfig } from '../../../client/light/configs.ts';
import { type ConfigContent, encodeConfig } from '../../../ledger/config/encode-config.ts';
import { encodeFirstBlock } from '../../../ledger/config/first-block.ts';
import type { ChannelSettings } from '../../../ledger/config/settings.ts';
import { agreedPartOf, withCard, withOwnParts } from '../../../ledger/consortium/agreed-part.ts';
import { type ChannelTerms, changeOf, ownChangeOf } from '../../../ledger/consortium/terms.ts';
import { generateSigner, nodeCrypto } from '../../../ledger/crypto/node.ts';
import { serializedIdentity } from '../../../ledger/envelope.ts';
import {
  formatIntroduction,
  introductionFile,
  readIntroduction,
} from '../../../orderer/files/introduction.ts';
import { verbatim } from '../../networks/command-line.ts';
import { cardOf } from '../../support/consortium-parties.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { approved, ProposedChain, parties } from './proposed-chain.ts';

const [alpha, delta, epsilon] = [parties[0]!, parties[3]!, parties[4]!];

function makeUp(content: ConfigContent, channel = 'main'): VerifiedConfig {
  const head = { channel, timestampMs: 0, nonce: new Uint8Array(24) };
  return rootOf(nodeCrypto, encodeFirstBlock(head, encodeConfig(content)));
}

const changeNothing = (config: VerifiedConfig) => changeOf(config, agreedPartOf(config));

/** The server of alpha, which has a card and no anchor. */
async function setUp(t: Test) {
  const folder = await makeTempFolder(t);
  const home = join(folder, 'home');
  process.env['VERBATIM_HOME'] = home;
  t.capture(console, 'log');
  t.capture(console, 'error');
  const { name, memberKey, addresses } = alpha.card;
  const card = await provideCard(home, { name, memberKey, addresses });
  return { folder, home, card, chain: new ProposedChain() };
}

t.test('approve: members refuse an id that names other configs than they see', async (t) => {
  const { chain, folder } = await setUp(t);
  const forNewcomer = draftChange([makeUp(chain.config)], addSeat([chain.config], epsilon.card));
  const forMembers = { ...forNewcomer, chains: [chain.blocks] };
  t.throws(() => reviewProposal(forMembers, [chain.writeAnchor(folder)]), /not those on which/);
});

t.test('approve: a former owner cannot make up the members of a further channel', async (t) => {
  const { config } = new ProposedChain();
  const consortium = config.consortium!;
  const root = makeUp({ ...config, consortium: undefined }, 'trade');
  const reviewWith = (key: string) => {
    const members = consortium.members.with(1, { ...consortium.members[1]!, key });
    const trade = makeUp({ ...config, consortium: { ...consortium, members } }, 'trade');
    return reviewOn(draftChange([config, trade], [changeNothing(trade)]), [
      { config, shown: config, root: config },
      { config: trade, shown: trade, root },
    ]);
  };
  t.doesNotThrow(() => reviewWith(consortium.members[1]!.key));
  t.throws(() => reviewWith(epsilon.member.publicKeyPem), /other members/);
});

t.test("approve: refuses an own change with another party's card", async (t) => {
  const { chain, folder } = await setUp(t);
  const forged = cardOf(nodeCrypto, { ...alpha, orderer: epsilon.orderer });
  const proposal = draftChange([chain.config], [ownChangeOf(chain.config, forged)]);
  const flags = { key: join(folder, 'member.pem'), yes: true, anchor: [chain.writeAnchor(folder)] };
  writeFileSync(flags.key, alpha.privateKeyPem, { mode: 0o600 });
  await t.rejects(approveChange(proposal, join(folder, 'p'), flags), /card of alpha is not/);
});

t.test('join: a server without an anchor takes only what its member has approved', async (t) => {
  const { chain, home, card } = await setUp(t);
  const config = makeUp({ ...chain.config, ...withOwnParts(chain.config, [card]) });
  const proposal = draftChange([config], [changeNothing(config)]);
  const joinWith = (by: typeof parties) =>
    joinNetwork(home, approved(proposal, by), { start: false });
  await t.rejects(joinWith(parties.slice(1)), /alpha has not approved/);
  t.match(await joinWith(parties), /is installed/);
});

t.test("join: a member's new server asks before it joins a network with an owner", async (t) => {
  const { chain, folder, home, card } = await setUp(t);
  const administrators = [serializedIdentity('delta', delta.member.publicKeyPem)];
  const config = makeUp({ ...chain.config, consortium: undefined, administrators });
  const file = join(folder, 'p');
  const proposal = approved(draftChange([config], replaceSeat([config], '1', card)), [delta]);
  await writeProposal(file, proposal);
  const joinWith = (input: string, ...flags: string[]) =>
    verbatim(['join', file, '--no-start', ...flags], { VERBATIM_HOME: home }, input);
  t.match(await joinWith(''), { code: 2, stderr: /has an owner.*no answer came/s });
  t.match(await joinWith('n\n'), { code: 1, stderr: /Nothing was installed/ });
  t.notOk(existsSync(join(home, 'genesis.block')));
  t.match(await joinWith('', '--yes'), { code: 0, stdout: /is installed/ });
});

t.test('join: no address of a member keeps another orderer from starting', async (t) => {
  const [chain, folder] = [new ProposedChain(), await makeTempFolder(t)];
  const addresses = { api: 'https://[:::]:1', transport: '[:::]:2' };
  const part = ownChangeOf(chain.config, cardOf(nodeCrypto, delta, { addresses }));
  chain.apply(approved(draftChange([chain.config], [part]), [delta]));
  writeFileSync(introductionFile(folder), formatIntroduction({ urls: otherUrls(chain.config, 1) }));
  t.doesNotThrow(() => readIntroduction(folder));
});

t.test('approve: shows the seat of a newcomer, whose number blocks no later one', async (t) => {
  const chain = new ProposedChain();
  const highest = 2 ** 32 - 1;
  const { seats } = withCard(agreedPartOf(chain.config), highest, epsilon.card, true);
  const linesOf = (proposal: Proposal) =>
    reviewOn(proposal, [{ config: chain.config, shown: chain.config, root: chain.config }]).lines;
  t.notMatch(linesOf(chain.propose({ seats })).join(), 'order of the orderers');
  const seatedFirst = chain.propose({ seats: [seats.at(-1)!, ...seats.slice(0, -1)] });
  t.match(linesOf(seatedFirst).join(), `order of the orderers to ${highest}, 1, 2, 3, 4.`);
  chain.apply(approved(seatedFirst, parties));
  const [member, orderer] = [generateSigner('ed25519').signer, generateSigner('ed25519').signer];
  const card = cardOf(nodeCrypto, { name: 'zeta', member, orderer });
  const next = draftChange([chain.config], addSeat([chain.config], card));
  t.match(linesOf(next).join(), /Adds the member zeta .* and its orderer 5\./);
});

t.test('approve: refuses to give an orderer different numbers in two channels', async (t) => {
  const { config } = new ProposedChain();
  const configs = [config, makeUp(config, 'trade')];
  const chains = configs.map((each) => ({ config: each, shown: each, root: each }));
  const review = (...ids: readonly number[]) => {
    const parts = configs.map((each, at) =>
      changeOf(each, withCard(agreedPartOf(each), ids[at]!, epsilon.card, true)),
    );
    return reviewOn(draftChange(configs, parts), chains);
  };
  t.doesNotThrow(() => review(5, 5));
  t.throws(() => review(5, 6), /orderer 5 .* main .* orderer 6 in trade/);
});

t.test('approve: says what settings need, and refuses those that cannot run', async (t) => {
  const chain = new ProposedChain();
  const proposalOf = (settings: Partial<ChannelSettings>) =>
    chain.propose({ settings: { ...chain.config.settings, ...settings } });
  const review = (settings: Partial<ChannelSettings>) =>
    reviewOn(proposalOf(settings), [
      { config: chain.config, shown: chain.config, root: undefined },
    ]).lines.join('\n');
  t.notMatch(review({ window: 512 }), 'can need');
  t.match(review({ duplicateWindow: 2 ** 24 }), /can need 2\.7 GB of memory/);
  t.match(review({ window: 8_192 }), /can need 10\d\.\d GB of disk/);
  const unprunable = { window: 8_192, pruning: 'allowed' } as const;
  t.throws(() => review(unprunable), /blockEnvelopesMax .*at most 4092/);
  chain.apply(approved(proposalOf(unprunable)));
  t.match(chain.config.settings, unprunable, 'it takes effect if an earlier version orders it');
  t.doesNotThrow(() => review({ depth: 1 }), 'the other settings can then still be changed');
});

t.test('approve: further channels leave room in the anchor for other changes', async (t) => {
  const { config } = new ProposedChain();
  const review = (earlierBytes: number, parts: readonly ChannelTerms[]) => {
    const long = { ...config, previous: { ...config, bytes: new Uint8Array(earlierBytes) } };
    return reviewOn(draftChange([long], parts), [{ config: long, shown: long, root: long }]);
  };
  // That is the size of the configs that add 999 channels with short names.
  t.doesNotThrow(() => review(53e6, addChannel(config, 'trade')));
  t.throws(() => review(60e6, addChannel(config, 'trade')), /nearly fill a trust anchor/);
  t.doesNotThrow(() => review(60e6, addSeat([config], epsilon.card)));
});
