/** What commands say about a consortium, and when they advance their anchor. */
import t from 'tap';
import { findOwnAnchor, saveOwnAnchor } from '../../../cli/client/anchors.ts';
import { surveyGiven } from '../../../cli/client/chain-survey.ts';
import { describeGovernance, findDifferentChannels } from '../../../cli/status/governance.ts';
import { rootOf } from '../../../client/light/configs.ts';
import { parseBlock } from '../../../ledger/block.ts';
import { foundedBlocks } from '../../../ledger/consortium/history.ts';
import { changeOf, foundingOf, type Terms } from '../../../ledger/consortium/terms.ts';
import { nodeCrypto as crypto } from '../../../ledger/crypto/node.ts';
import { concat, empty, toUtf8 } from '../../../ledger/protobuf.ts';
import { makeEvidence, verifyEvidence } from '../../../ledger/verify/evidence.ts';
import { mockOrderers } from '../../client/mock-orderers.ts';
import { ConfigChain, four, newKey } from '../../ledger/consortium/config-chain.ts';
import { anchorOf } from '../../support/anchors.ts';
import { certifiedBlock } from '../../support/certified-block.ts';
import { type Party, termsOf } from '../../support/consortium-parties.ts';
import { members } from '../../support/model-chain.ts';
import { TwinChain } from '../../support/twin-chain.ts';

const parties = four.map((party, row) => ({ ...party, orderer: members[row]!.signer }));
const chain = ConfigChain.found(parties);
const blocks = [chain.block];

function order(terms: Terms, approvers: readonly Party[]): void {
  const options = { lastConfig: blocks.length, epoch: chain.config.hash, timeMs: chain.timeMs };
  t.equal(chain.apply(terms, approvers), 'applied');
  blocks.push(
    certifiedBlock(blocks.at(-1)!, parseBlock(chain.block)!.data, members.slice(0, 3), options),
  );
}

const listing = changeOf(chain.config, {
  ...chain.agreed,
  channels: [{ name: 'trade', genesis: empty }],
});
order(
  termsOf(crypto, [listing, foundingOf('trade', chain.agreed)], { expiresMs: chain.timeMs + 1 }),
  parties.slice(0, 3),
);
order(chain.proposeOwn({ ...parties[3]!, orderer: newKey() }), parties.slice(3));
const served = (blocks: readonly Uint8Array[]) => Object.assign(new TwinChain(), { blocks });

t.test('status: shows members, approvals, and a channel that lacks a change', async (t) => {
  const trade = await mockOrderers(t, Array(3).fill(served(foundedBlocks(crypto, blocks[1]!))));
  const { urls, handlers } = await mockOrderers(t, Array(3).fill(served(blocks)));
  for (const [url, main] of handlers)
    handlers.set(url, (path, init) =>
      (path.startsWith('/channels/') ? trade.handlers.get(url)! : main)(
        path.replace('/channels/trade', ''),
        init,
      ),
    );
  const survey = await surveyGiven(urls);
  const notes = describeGovernance(survey.config).join('\n');
  t.match(notes, /3 of these 4 members decide:\n {2}alpha: key \w{40}, orderer 1/);
  t.match(notes, /Block 1, .*: Approved by alpha, beta, gamma \(.*\n {2}Adds the channel trade/);
  t.match(notes, /Block 2, .*: Own change by delta/);
  t.match(await findDifferentChannels(survey), [{ text: /differ from main .* of delta: trade\./ }]);
});

t.test(
  'own anchor: advances only if a quorum has the config, and no orderer lacks it',
  async (t) => {
    const { urls } = await mockOrderers(
      t,
      [blocks, blocks, blocks, blocks.slice(0, 2)].map(served),
    );
    await saveOwnAnchor(rootOf(crypto, blocks[0]!));
    for (const [count, block] of [
      [1, 0],
      [2, 0],
      [4, 0],
      [3, 2],
    ]) {
      await surveyGiven(urls.slice(0, count));
      t.equal(findOwnAnchor('main')!.block, block, `${count} URLs`);
    }
  },
);

t.test('evidence: names the member, and an anchor refuses that of a former key', async (t) => {
  const subject = concat([
    toUtf8('verbatim/checkpoint/1'),
    rootOf(crypto, blocks[0]!).hash,
    new Uint8Array(8),
  ]);
  const against = (id: number) => {
    const sign = (content: number) => {
      const signed = Uint8Array.of(...subject, content);
      return { signed, signature: members[id - 1]!.signer.sign(signed) };
    };
    return makeEvidence(id, 'checkpoint', [sign(1), sign(2)], 0);
  };
  t.match(verifyEvidence(crypto, against(4), blocks[0]!), { ok: true, member: 'delta' });
  t.match(verifyEvidence(crypto, against(2), anchorOf(blocks)), { ok: true, member: 'beta' });
  t.match(verifyEvidence(crypto, against(4), anchorOf(blocks)), {
    reason: 'unproven',
    why: /former key of delta/,
  });
});
