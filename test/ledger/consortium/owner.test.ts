/** A channel with an owner: spare keys, addresses, and its way to a consortium. */
import t from 'tap';
import { makeGenesis } from '../../../ledger/config/genesis.ts';
import { countApprovers } from '../../../ledger/config/operator-restart.ts';
import { withCard } from '../../../ledger/consortium/agreed-part.ts';
import { consenterOf } from '../../../ledger/consortium/card.ts';
import { nodeCrypto as crypto } from '../../../ledger/crypto/node.ts';
import { serializedIdentity } from '../../../ledger/envelope.ts';
import { type ConfigChange, configUpdate } from '../../../ledger/updates/update.ts';
import { beta, ConfigChain, card, epsilon, four, headers, newKey, three } from './config-chain.ts';

function newAdministrator(signer = newKey()) {
  return { signer, member: signer, identity: serializedIdentity('ClientMSP', signer.publicKeyPem) };
}
const [owner, second, spare] = [newAdministrator(), newAdministrator(), newAdministrator()];
const spares = [{ administrator: 1, identity: spare.identity }];

function ownedChain(administrators = [owner], hardened = true): ConfigChain {
  const consenters = four.with(1, epsilon).map((each, index) => ({
    ...consenterOf(card(each), index + 1, 'OrdererMSP'),
    addresses: undefined,
  }));
  return new ConfigChain(
    makeGenesis({
      ...headers,
      channel: 'main',
      consenters,
      writers: consenters.map(({ mspId, identity }) => serializedIdentity(mspId, identity)),
      administrators: administrators.map(({ identity }) => identity),
      settings: { strictBlocks: true, hardened },
    }),
  );
}

const update = (
  chain: ConfigChain,
  change: ConfigChange,
  first = owner,
  ...others: (typeof owner)[]
) => chain.submit(configUpdate(crypto, chain.block, change, [first, ...others], headers));

t.test('spare key: it acts for its administrator, and both count once', async (t) => {
  const chain = ownedChain([owner, second]);
  t.match(
    update(chain, { spares: [{ administrator: 1, identity: second.identity }] }, owner, second),
    /unique key/,
  );
  t.match(
    update(chain, { spares: [{ ...spare, administrator: 3 }] }, owner, second),
    /needs an administrator/,
  );
  t.equal(update(chain, { spares }, owner, second), 'applied');
  t.match(update(chain, {}, owner, spare), /1 of 2 administrators/);
  t.equal(update(chain, {}, spare, second), 'applied');
  t.strictSame(chain.approvers.names, ['administrator 1', 'administrator 2']);
  t.equal(chain.apply(chain.propose({}), [owner, spare]), 'administrator 2 must still approve');
  const countForRestart = (...signers: (typeof owner)[]) =>
    countApprovers(
      crypto,
      chain.config,
      headers.nonce,
      signers.map(({ signer }) => signer.sign(headers.nonce)),
    ).count;
  t.strictSame([countForRestart(owner, spare), countForRestart(spare, second)], [1, 2]);
});

t.test('owner: spare keys, addresses and proposals need hardened', async (t) => {
  const chain = ownedChain([owner], false);
  const consenters = chain.config.consenters.map((each) => ({
    ...each,
    addresses: card(beta).addresses,
  }));
  t.match(update(chain, { spares }), /hardened/);
  t.match(update(chain, { consenters }), /hardened/);
  t.match(chain.apply(chain.propose({}), [owner]), /hardened/);
  t.equal(update(ownedChain(), { consenters }), 'applied');
});

t.test('owner: one config that all approve makes a consortium, and ends its power', async (t) => {
  const chain = ownedChain();
  const { consenters, consortium } = ConfigChain.found().config;
  t.match(update(chain, { consenters, ...{ consortium } }), /all members/);
  update(chain, { spares });
  const replace = chain.propose(withCard(chain.agreed, 2, card(beta), false));
  t.equal(chain.apply(replace, [beta]), 'the administrator must still approve');
  t.equal(chain.apply(replace, [spare]), 'applied');
  const conversion = chain.propose(
    four.reduce(
      (agreed, each, index) => withCard(agreed, index + 1, card(each), true),
      chain.agreed,
    ),
  );
  t.equal(chain.apply(conversion, four), 'the administrator must still approve');
  t.equal(chain.apply(conversion, [owner, ...three]), 'delta must still approve');
  t.equal(chain.apply(conversion, [owner, ...four]), 'applied');
  t.strictSame(
    [chain.config.administrators, chain.config.spares, chain.agreed.writers],
    [[], undefined, []],
  );
  t.match(update(chain, {}), /only by a proposal/);
});
