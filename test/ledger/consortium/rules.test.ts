/** Who can change a consortium, and that no member can keep the others from it. */
import t from 'tap';
import { encodeUpdate, parseUpdate } from '../../../ledger/config/approval.ts';
import { encodeConfig } from '../../../ledger/config/encode-config.ts';
import { operatorRestartBlock, restartSignerSet } from '../../../ledger/config/operator-restart.ts';
import { withCard, withOwnParts, withoutSeat } from '../../../ledger/consortium/agreed-part.ts';
import { decodeCard } from '../../../ledger/consortium/card.ts';
import { foundedBlocks } from '../../../ledger/consortium/history.ts';
import {
  admitsOrderer,
  encodeMemberUpdate,
  memberUpdate,
} from '../../../ledger/consortium/member-update.ts';
import {
  changeOf,
  encodeExcerpt,
  encodeTerms,
  foundingOf,
  ownChangeOf,
  parseExcerpt,
  passBase,
  type Terms,
} from '../../../ledger/consortium/terms.ts';
import { nodeCrypto as crypto } from '../../../ledger/crypto/node.ts';
import { serializedIdentity } from '../../../ledger/envelope.ts';
import { empty } from '../../../ledger/protobuf.ts';
import { configUpdate, restartRequest, validateUpdate } from '../../../ledger/updates/update.ts';
import { approvalsOf, type Party, termsOf } from '../../support/consortium-parties.ts';
import {
  alpha,
  beta,
  ConfigChain,
  card,
  delta,
  epsilon,
  four,
  gamma,
  headers,
  newKey,
  three,
} from './config-chain.ts';

const replaceDelta = (chain: ConfigChain) =>
  chain.propose(withCard(chain.agreed, 4, card(epsilon), true));
const requestEpoch = (chain: ConfigChain, { orderer: signer }: Party) =>
  chain.submit(
    restartRequest(crypto, chain.block, { id: 4, nonce: headers.nonce, signer }, headers),
  );

t.test('consortium: a change needs a quorum and each newcomer, and applies once', async (t) => {
  const chain = ConfigChain.found();
  const add = chain.propose(withCard(chain.agreed, 5, card(epsilon), true));
  t.equal(chain.apply(add, four), 'epsilon must still approve');
  t.equal(chain.apply(add, [alpha, alpha, beta, epsilon]), '1 of gamma, delta must still approve');
  t.match(ConfigChain.found(four, 1).apply(add, [...four, epsilon]), /another chain/);
  t.equal(chain.apply(add, [...three, epsilon]), 'applied');
  t.strictSame(chain.approvers, {
    kind: 'agreed',
    names: ['alpha', 'beta', 'gamma', 'epsilon'],
    proposal: add.id,
  });
  const remove = chain.propose(withoutSeat(chain.agreed, 5));
  t.match(chain.apply(remove, three), /must still approve/, 'a majority of five is too few');
  t.equal(chain.apply(remove, four), 'applied');
  t.match(chain.apply(add, [...four, epsilon]), /outdated/);
  const late = chain.propose({});
  chain.timeMs = late.expiresMs + 1;
  t.match(chain.apply(late, four), /expired/);
});

t.test('consortium: nothing that a member does alone voids its removal', async (t) => {
  const chain = ConfigChain.found();
  const removal = replaceDelta(chain);
  const rekeyed = { ...delta, orderer: newKey() };
  const { addresses, ordererKey } = card(epsilon);
  const own = chain.proposeOwn(rekeyed, { addresses, clientKey: ordererKey });
  t.equal(requestEpoch(chain, delta), 'applied');
  t.strictSame(chain.approvers, { kind: 'new-epoch', names: ['delta'] });
  t.match(chain.apply(own, [delta]), /less than 10 s ago/);
  chain.timeMs += 10_000;
  t.equal(chain.apply(own, [delta]), 'applied');
  t.match(requestEpoch(chain, rekeyed), /less than 10 s ago/);
  t.equal(chain.apply(chain.proposeOwn({ ...alpha, orderer: newKey() }), [alpha]), 'applied');
  const [kept] = chain.config.consenters;
  t.equal(chain.apply(removal, [...three, epsilon]), 'applied');
  t.equal(chain.config.consenters[0]?.identity, kept?.identity);
  t.notMatch(Buffer.concat(chain.config.writers).toString(), /delta/);
  t.equal(chain.config.consenters[3]?.lastRestart, undefined);
});

t.test('consortium: an own part changes only with the key of its member', async (t) => {
  const chain = ConfigChain.found();
  const [moved, clientKey] = [{ ...beta, orderer: newKey() }, newKey().publicKeyPem];
  const own = chain.proposeOwn(beta, { clientKey });
  const others = [alpha, gamma, delta, { member: beta.orderer }];
  t.equal(chain.apply(own, others), 'beta must still approve');
  t.equal(
    chain.apply(chain.propose(withCard(chain.agreed, 2, card(moved), true)), others),
    'beta must still approve',
  );
  const before = chain.agreed;
  t.equal(chain.apply(own, [beta]), 'applied');
  chain.timeMs += 10_000;
  t.match(chain.apply(own, [beta]), /outdated/);
  t.equal(chain.apply(chain.proposeOwn(moved), [beta]), 'applied');
  t.strictSame(chain.agreed, before);
  const expected = [
    serializedIdentity('beta.orderer', moved.orderer.publicKeyPem),
    serializedIdentity('beta', clientKey),
  ];
  t.strictSame(Buffer.concat(chain.config.writers.slice(1, 3)), Buffer.concat(expected));
});

t.test('consortium: a member cannot list a key that it does not hold', async (t) => {
  const chain = ConfigChain.found();
  const own = chain.proposeOwn(delta);
  const stolen = Buffer.from(card(delta).bytes);
  stolen.write(epsilon.orderer.publicKeyPem, stolen.indexOf(delta.orderer.publicKeyPem));
  const channels = [ownChangeOf(chain.config, decodeCard(stolen))];
  const terms = parseExcerpt(crypto, encodeTerms({ ...own, channels })) as Terms;
  t.match(chain.apply(terms, [delta]), /not signed .*its orderer/);
});

t.test('consortium: large terms are read only after a quorum has approved them', async (t) => {
  const chain = ConfigChain.found();
  const writers = Array.from({ length: 50 }, () =>
    serializedIdentity('shop', newKey().publicKeyPem),
  );
  const terms = chain.propose({ writers });
  t.match(chain.apply(terms, [alpha, beta]), /no quorum has approved/);
  t.equal(chain.apply(terms, three), 'applied');
});

t.test('consortium: a new key of a member needs a quorum, and must sign', async (t) => {
  const chain = ConfigChain.found();
  const next = { member: newKey() };
  const member = { name: 'delta', key: next.member.publicKeyPem };
  const terms = chain.propose({
    seats: chain.agreed.seats.with(3, { orderer: 4, member, isWriter: true }),
  });
  t.match(chain.apply(terms, [alpha, delta, next]), /1 of beta, gamma/);
  t.equal(chain.apply(terms, four), 'the new key of delta must still approve');
  t.equal(chain.apply(terms, [...three, next]), 'applied');
  t.match(chain.apply(chain.propose({}), [alpha, beta, delta]), /1 of gamma, delta/);
});

t.test('consortium: not even all members can drop what it needs', async (t) => {
  const chain = ConfigChain.found();
  const { agreed } = chain;
  const { settings, seats } = agreed;
  for (const [change, why] of [
    [{ settings: { ...settings, faultModel: 'crash' } }, /byzantine/],
    [{ settings: { ...settings, strictBlocks: false } }, /hardened/],
    [{ settings: { ...settings, writers: 'anyone' } }, /writers=listed/],
    [{ settings: { ...settings, envelopeBytesMax: 20_000 } }, /envelopeBytesMax .*at least/],
    [{ seats: seats.map((seat) => ({ ...seat, member: undefined })) }, /needs a member/],
    [{ writers: [serializedIdentity('beta.orderer', newKey().publicKeyPem)] }, /only orderers/],
    [withoutSeat(agreed, 4), /at least 4/],
    [withCard(agreed, 5, card({ ...epsilon, member: delta.member }), true), /exactly one orderer/],
  ] as const)
    t.match(chain.apply(chain.propose(change), four), why);
});

t.test('consortium: approvals carry no other config than that of their terms', async (t) => {
  const chain = ConfigChain.found();
  const terms = chain.proposeOwn(delta);
  const forged = encodeConfig({ ...chain.config, sequence: 1, writers: [] });
  const excerpt = encodeExcerpt(crypto, terms, 'main');
  t.match(
    chain.submit(
      encodeMemberUpdate(
        { ...headers, channel: 'main' },
        forged,
        excerpt,
        approvalsOf(terms, [delta]),
      ),
    ),
    /differs/,
  );
  const approver = {
    identity: serializedIdentity('delta', delta.member.publicKeyPem),
    signer: delta.member,
  };
  t.match(
    chain.submit(configUpdate(crypto, chain.block, {}, [approver], headers)),
    /only by a proposal/,
  );
});

t.test('consortium: a further channel follows from the config that lists it', async (t) => {
  const main = ConfigChain.found();
  const listing = changeOf(main.config, {
    ...main.agreed,
    channels: [{ name: 'trade', genesis: empty }],
  });
  const founding = termsOf(crypto, [listing, foundingOf('trade', main.agreed)]);
  const orderer = newKey();
  main.apply(main.proposeOwn({ ...delta, orderer }), [delta]);
  t.equal(main.apply(founding, three), 'applied');
  const trade = new ConfigChain(foundedBlocks(crypto, main.block)[0]!);
  t.strictSame([...main.config.consortium!.channels[0]!.genesis], [...trade.config.hash]);
  t.equal(trade.config.consenters[3]?.identity, orderer.publicKeyPem);
  const both = termsOf(
    crypto,
    [main, trade].flatMap((chain) => replaceDelta(chain).channels),
  );
  for (const chain of [trade, main]) t.equal(chain.apply(both, [...three, epsilon]), 'applied');
  t.strictSame(foundedBlocks(crypto, main.block), []);
});

t.test('consortium: a restart needs a quorum of members, and voids open proposals', async (t) => {
  const chain = ConfigChain.found([...four, epsilon]);
  t.equal(restartSignerSet(crypto, chain.config).quorum, 4);
  const open = chain.propose({});
  const signers = four.map(({ member }, index) => ({ id: index + 1, signer: member }));
  const change = withOwnParts(chain.config, [card({ ...beta, orderer: newKey() })]);
  chain.append(operatorRestartBlock(crypto, chain.config, chain.block, signers, change));
  t.strictSame(chain.approvers, { kind: 'restart', names: four.map(({ name }) => name) });
  t.match(chain.apply(open, four), /outdated/);
});

t.test('consortium: approved terms or a pass admit only the orderer of their card', async (t) => {
  const chain = ConfigChain.found();
  const admits = (terms: Terms, parties: readonly Party[], key = epsilon.orderer, nowMs = 0) =>
    admitsOrderer(
      crypto,
      chain.config,
      encodeTerms(terms),
      approvalsOf(terms, parties),
      key.publicKeyPem,
      nowMs,
    );
  const [terms, all] = [replaceDelta(chain), [...three, epsilon]];
  t.ok(admits(terms, all));
  t.notOk(admits(terms, all.slice(1)));
  t.notOk(admits(terms, all, newKey()));
  t.notOk(admits(terms, all, epsilon.orderer, terms.expiresMs + 1));
  const passOf = (of: Party) =>
    termsOf(crypto, [{ channel: 'main', base: passBase, kind: 'own', card: card(of) }]);
  const pass = passOf({ ...beta, orderer: epsilon.orderer });
  t.ok(admits(pass, [beta]));
  t.notOk(admits(pass, [delta]));
  t.notOk(admits(passOf(epsilon), [epsilon]));
  t.match(chain.apply(pass, [beta]), /outdated/);
});

t.test('consortium: terms that no quorum has approved cost no check of their keys', async (t) => {
  const chain = ConfigChain.found();
  const terms = replaceDelta(chain);
  const key = epsilon.orderer.publicKeyPem;
  let keys = 0;
  const publicKey: typeof crypto.publicKey = (pem) => {
    keys++;
    return crypto.publicKey(pem);
  };
  const [bytes, approvals] = [encodeTerms(terms), approvalsOf(terms, [epsilon])];
  t.notOk(admitsOrderer({ ...crypto, publicKey }, chain.config, bytes, approvals, key, 0));
  t.equal(keys, 0);
});

t.test('consortium: a member cannot pad its request for an epoch', async (t) => {
  const { block } = ConfigChain.found();
  const restart = { id: 4, nonce: headers.nonce, signer: delta.orderer };
  const update = parseUpdate(restartRequest(crypto, block, restart, headers))!;
  const { config, approved } = update;
  const sender = { identity: update.headers.creator, signer: delta.orderer };
  const padding = new Uint8Array(500_000);
  const approvals = [...approved.approvals, { identity: padding, signature: padding }];
  for (const envelope of [
    encodeUpdate({ ...update.headers, nonce: padding }, config, approved, sender),
    encodeUpdate(update.headers, config, { ...approved, approvals }, sender),
  ])
    t.match(new ConfigChain(block).submit(envelope), /one approval/);
});

t.test('consortium: an own change for which orderers vote takes effect', async (t) => {
  const chain = ConfigChain.found();
  const [early, late] = [delta, gamma].map((party) =>
    termsOf(crypto, [ownChangeOf(chain.config, card(party))], { expiresMs: chain.timeMs - 1 }),
  ) as [Terms, Terms];
  const update = memberUpdate(crypto, chain.config, early, approvalsOf(early, [delta]), headers);
  const atOrigin = validateUpdate(crypto, chain.block, update, chain.timeMs, chain.timeMs);
  t.match(atOrigin, { why: /expired/ });
  t.equal(chain.submit(update), 'applied');
  t.match(chain.apply(late, [gamma]), /expired/, 'the next config ends it');
});
