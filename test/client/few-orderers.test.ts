/** A client with `trust` that hears from too few orderers to confirm a config, or whose chain once had too few. */
import t, { type Test } from 'tap';
import { Client } from '../../client/client.ts';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import { members } from '../support/model-chain.ts';
import { TwinChain } from '../support/twin-chain.ts';
import { mockOrderers, problemResponse, urlOf } from './mock-orderers.ts';

async function start(t: Test, chains: readonly TwinChain[]) {
  const mock = await mockOrderers(t, chains);
  const trust = { crypto, genesis: chains[0]!.genesis };
  const client = new Client({ orderers: mock.urls, trust, retryMs: 0, silenceMs: 60_000 });
  const stop = (...ids: number[]) => ids.map((id) => mock.handlers.delete(urlOf(id)));
  const outdateSurvey = (): void => {
    const now = performance.now.bind(performance);
    t.intercept(performance, 'now', { value: () => now() + 1_500 });
  };
  return { ...mock, client, stop, outdateSurvey };
}

const hardened = (n = 4) => new TwinChain({ hardened: true, n }).extend();
const grow = (chain: TwinChain) => chain.reconfigure({ consenters: members.slice(0, 4) });

t.test('client: reads new blocks while one of its two orderers lacks a config', async (t) => {
  const old = hardened();
  const { client } = await start(t, [old.fork().reconfigure().extend(), old]);
  t.match(await client.header(3), { number: '3' });
});

t.test('client: goes on with one orderer after a restart that was confirmed', async (t) => {
  const chain = hardened().restart().extend();
  const { client, stop, outdateSurvey } = await start(t, [chain, chain]);
  await client.header(3);
  stop(2);
  outdateSurvey();
  t.match(await client.header(3), { number: '3' });
});

t.test('client: does not forget a restart when only the liar answers', async (t) => {
  const chain = hardened();
  const chains = [chain.fork().extend(5), chain.restart(), chain, chain];
  const { client, stop, outdateSurvey } = await start(t, chains);
  await client.header(2);
  stop(2, 3, 4);
  outdateSurvey();
  await t.rejects(client.header(5), AggregateError);
});

t.test('client: does not wait again and again for an orderer that hangs', async (t) => {
  const chain = hardened();
  const { client, stop, handlers, outdateSurvey } = await start(t, [chain, chain]);
  stop(2);
  await client.header(1);
  let request: RequestInit | undefined;
  handlers.set(urlOf(2), (_, init) => new Promise(() => (request = init)));
  outdateSurvey();
  await client.header(1);
  t.equal(request?.signal?.aborted, false);
});

t.test('client: the orderer that once was the only one cannot forge old blocks', async (t) => {
  const chain = hardened(1);
  const forged = chain.fork().extend(2);
  const { client } = await start(t, [forged, grow(chain.extend(2)), chain, chain]);
  const { hash } = await new Client({ orderers: [urlOf(2)] }).header(2);
  t.match(await client.header(2), { hash });
});

t.test('client: of two chains without enough witnesses, it believes neither', async (t) => {
  const chain = hardened(1);
  const forged = chain.fork().reconfigure().reconfigure().extend();
  const { client } = await start(t, [forged, grow(chain).extend(2)]);
  await t.rejects(client.header(4), AggregateError);
});

t.test('client: the 404 of a witness does not count as that of other orderers', async (t) => {
  const chain = hardened(3).restart();
  const { client, lie, ports } = await start(t, [chain, chain, chain]);
  lie(1, /blocks/, () => problemResponse(404, 'no-such-block'));
  ports[2]!.main.oldest = 2;
  await t.rejects(client.header(1), AggregateError);
});

t.test('client: one of two orderers that respond hides neither end of the chain', async (t) => {
  const chain = hardened().extend(2);
  const { client, stop, lie } = await start(t, [chain, chain, chain]);
  stop(3);
  lie(1, /oldest|latest/, (truth) => truth('/v1/blocks/2/header'));
  t.match(await client.headers({ from: 'oldest', until: 3 }).next(), { value: { number: '0' } });
  await t.rejects(client.header('latest'), AggregateError);
  lie(1, /latest/, () => Response.json({ number: '99' }));
  await t.rejects(client.header('latest'), AggregateError);
});

t.test('client: lists transactions from two orderers that have pruned differently', async (t) => {
  const chain = hardened().extend(2);
  const { client, stop, ports } = await start(t, [chain, chain, chain]);
  stop(3);
  ports[1]!.main.oldest = 2;
  t.match(await client.transactions().next(), { value: { block: { number: '0' } } });
});

t.test('client: no orderer shortens a list by pruning that the channel forbids', async (t) => {
  const chain = new TwinChain({ pruning: 'forbidden' }).extend(3);
  const { client, lie } = await start(t, [chain, chain]);
  lie(1, /oldest/, (truth) => truth('/v1/blocks/2/header'));
  t.match(await client.transactions().next(), { value: { block: { number: '0' } } });
});

t.test('client: a witness on a slow link need not send the whole block', async (t) => {
  const chain = hardened(3).restart();
  const { client, lie } = await start(t, [chain, chain, chain]);
  for (const id of [2, 3]) lie(id, /blocks\/1$/, () => Promise.reject(new Error('too slow')));
  t.match(await client.header(1), { number: '1' });
});
