/** Which address counts as which orderer, and which addresses get a request at all. */
import t, { type Test } from 'tap';
import { findResponders } from '../../cli/client/responders.ts';
import { findUnconnected } from '../../cli/network/versions.ts';
import { createClaim } from '../../ledger/claim.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { mockOrderers, problemResponse, urlOf } from '../client/mock-orderers.ts';
import { members } from '../support/model-chain.ts';
import { TwinChain } from '../support/twin-chain.ts';

const other = 'http://other.invalid';

async function start(t: Test, hardened = true) {
  const chain = new TwinChain({ hardened });
  const mock = await mockOrderers(t, [chain, chain, chain, chain]);
  const { config } = chain;
  const find = async (urls = mock.urls) =>
    (await findResponders(urls, config)).map(({ id, url }) =>
      url === urlOf(id) ? id : `${id} ${url}`,
    );
  const report = (id: number, changes: object) =>
    Object.assign(mock.ports[id - 1]!.main.clusterOverrides, changes);
  return { ...mock, config, find, report };
}

t.test('responders: an address that only one orderer names gets no request', async (t) => {
  const { find, report, handlers, asked } = await start(t);
  handlers.set(other, handlers.get(urlOf(2))!).delete(urlOf(2));
  report(1, { members: [{ id: 2, endpoint: other }] });
  t.same(
    [await find(), await find([urlOf(1)])],
    [
      [1, 3, 4],
      [1, 3, 4],
    ],
  );
  t.notOk(asked.has(other));
  report(3, { members: [{ id: 2, endpoint: other }] });
  t.same(await find([urlOf(1)]), [1, `2 ${other}`, 3, 4], 'an orderer that has moved');
});

t.test('responders: in a hardened channel, an orderer must prove its number', async (t) => {
  for (const hardened of [true, false]) {
    const { find, report, handlers, lie } = await start(t, hardened);
    lie(3, /claim/, () => problemResponse(404, 'not-found'));
    t.same(await find(), hardened ? [1, 2, 4] : [1, 2, 3, 4]);
    report(1, { self: 2 });
    handlers.set(other, handlers.get(urlOf(1))!);
    t.same(await find([other, urlOf(2)]), hardened ? [2, 4] : [2, 3, 4]);
    handlers.delete(urlOf(2));
    t.same(await find(hardened ? [other] : undefined), hardened ? [4] : [3, 4]);
    for (const id of [1, 3, 4]) handlers.delete(urlOf(id));
    t.same(await find([other]), [`2 ${other}`], 'a load balancer that hides all orderers');
  }
});

t.test(
  'responders: a proxy counts, but not in place of the orderer whose proof it passes on',
  async (t) => {
    const { find, handlers, ports, config } = await start(t);
    const second = handlers.get(urlOf(2))!;
    handlers.set(other, second);
    t.same(await find([other, ...[1, 3, 4].map(urlOf)]), [1, `2 ${other}`, 3, 4]);
    handlers.set(urlOf(1), second);
    t.same(await find([other, ...[3, 4].map(urlOf)]), [2, 3, 4]);
    handlers.delete(urlOf(2));
    t.same(await find(), [3, 4], 'at the address of another member');
    const address = 'http://own.invalid';
    handlers.set(address, second);
    t.same(await find([other, address]), [3, 4], 'two unknown addresses');
    const chain = { height: 1, tip: config.hash, oldest: 0, configs: [config], address };
    ports[1]!.main.claim = async (nonce) => createClaim(nodeCrypto, nonce, chain, members[1]);
    t.same(await find([other, address]), [`2 ${address}`, 3, 4], 'the one that it has signed');
  },
);

t.test(
  'responders: a malformed report counts as none, and one report disconnects no member',
  async (t) => {
    const { find, report, urls, config } = await start(t);
    for (const members of [null, [null], [{ notReady: [1] }], [{ notReadyCodes: 'lag' }]]) {
      report(1, { members });
      t.same(await find(), [2, 3, 4]);
    }
    for (const id of [1, 2]) {
      report(id, { members: [{ id: 4, connected: false }] });
      const reports = (await findResponders(urls, config)).map(({ cluster }) => cluster);
      t.same(findUnconnected(reports, config), id === 1 ? [] : [4]);
    }
  },
);
