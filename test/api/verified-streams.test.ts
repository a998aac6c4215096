/** The streams of a client with `trust`, and the verifier behind them, against an orderer that lies. */
import t, { type Test } from 'tap';
import { Client } from '../../client/client.ts';
import type { TransactionStreamOptions } from '../../client/follow/streams.ts';
import type { Fetch } from '../../client/transport/fetch.ts';
import { ChainVerifier } from '../../client/verify/chain-verifier.ts';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import { portableCrypto } from '../../ledger/crypto/portable.ts';
import { raftChain } from '../support/raft-chain.ts';
import { serveBlocks } from '../support/served-blocks.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { startTestApi } from '../support/test-api.ts';

const startMs = Date.UTC(2025, 0);

/** The blocks 2 and 5 replace all consenters. */
function createChain(): SignedChain {
  const chain = new SignedChain(4, startMs);
  chain.extend('a', 'b');
  chain.reconfigure(4);
  chain.extend('c');
  chain.extend('d', 'e');
  chain.reconfigure(7);
  chain.extend('f', 'g', 'h');
  chain.extend('i');
  return chain;
}

const chain = createChain();
const trust = { crypto, genesis: chain.blocks[0]! };
const all = 'abcdefghi';

async function serve(t: Test, blocks = chain.blocks, oldest = 0): Promise<string> {
  const { port, url } = await startTestApi(t, {}, { heartbeatIntervalMs: 20 });
  serveBlocks(port.main, blocks, [0, 1, 2, 4, 5]);
  port.main.oldest = oldest;
  return url;
}

/** Several names for one server, so that a client takes it for several orderers. */
const aliases = (url: string, count: number): string[] =>
  Array.from({ length: count }, (_, index) => `${url}/${'./'.repeat(index + 1)}`);

async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const collected: T[] = [];
  for await (const item of items) collected.push(item);
  return collected;
}

const read = (client: Client, options: TransactionStreamOptions = {}) =>
  collect(client.transactionStream({ until: 7, type: 'MESSAGE', ...options }));
const textOf = (transactions: readonly { readonly data: Uint8Array }[]): string =>
  Buffer.concat(transactions.map(({ data }) => data)).toString();

t.test('transaction stream: a new client continues after each position', async (t) => {
  const orderers = [await serve(t)];
  const client = new Client({ orderers, trust });
  const transactions = await read(client);
  t.equal(textOf(transactions), all);
  const [, listed] = await collect(client.transactions({ from: 6 }));
  const { id, creator, block } = listed!;
  t.match(transactions[6], { id, creator, time: block!.time, block: 6, index: 1 });
  for (const [index, { position }] of transactions.entries())
    t.equal(
      textOf(await read(new Client({ orderers, trust }), { position })),
      all.slice(index + 1),
    );
  t.equal(textOf(await read(client, { from: new Date(startMs + 4), position: null })), 'defghi');
  t.equal(textOf(await read(client, { from: new Date(startMs + 6) })), 'fghi');
  t.equal(textOf(await read(client, { creator: creator.fingerprint.toUpperCase() })), all);
  t.equal(textOf(await read(client, { creator: 'Nobody' })), '');
  t.match(await read(client, { type: 'CONFIG' }), [{ block: 0 }, { block: 2 }, { block: 5 }]);
  for (const position of ['', '4', '4:0@ab'])
    await t.rejects(read(client, { position }), { name: 'TypeError', message: /`position`/ });
  t.strictSame(await read(new Client({ orderers })), transactions, 'also without `trust`');
});

t.test('transaction stream: verifies a pruned chain from its config blocks', async (t) => {
  const transactions = await read(new Client({ orderers: [await serve(t)], trust }));
  const client = new Client({ orderers: [await serve(t, chain.blocks, 7)], trust });
  t.equal(textOf(await read(client)), 'i');
  t.equal(textOf(await read(client, { position: transactions[7]!.position })), 'i');
  await t.rejects(read(client, { position: transactions[6]!.position }), /pruned/);
});

t.test('streams: blocks and headers are those that a correct orderer sends', async (t) => {
  const orderers = [await serve(t)];
  const verifying = new Client({ orderers, trust });
  const readEvents = async (path: string) => {
    const text = await (await fetch(`${orderers[0]}/v1/${path}&until=7`)).text();
    return (text.match(/(?<=^data: ).*"hash".*/gm) ?? []).map((data) => JSON.parse(data));
  };
  for (const from of [0, 2, 3, 5, 'latest'] as const) {
    const range = { from, until: 7 };
    t.strictSame(
      await collect(verifying.headers(range)),
      await readEvents(`headers/stream?from=${from}`),
    );
    for (const transactions of ['none', 'ids', 'full'] as const) {
      const options = { ...range, transactions };
      t.strictSame(
        await collect(verifying.blocks(options)),
        await readEvents(`blocks/stream?from=${from}&transactions=${transactions}`),
      );
    }
  }
});

t.test("streams: verify the blocks of Fabric's Raft orderers", async (t) => {
  const { port, url } = await startTestApi(t, { writers: [] });
  serveBlocks(port.main, raftChain);
  const client = new Client({ orderers: [url], trust: { crypto, genesis: raftChain[0]! } });
  const range = { from: 3, until: raftChain.length - 1 };
  t.equal((await collect(client.headers(range))).length, raftChain.length - 3);
  t.match((await collect(client.transactionStream(range))).at(-1), { block: range.until });
});

const flip = (text: string): string => (text.startsWith('a') ? 'b' : 'a') + text.slice(1);
/** Changes the value of a member in each event that has it. */
const changing =
  (name: string, change = flip) =>
  (text: string): string =>
    text.replace(new RegExp(`(?<="${name}":")[^"]+`, 'g'), change);

const headerLies: Record<string, (text: string) => string> = {
  hash: changing('hash'),
  'previous hash': changing('previousHash'),
  'data hash': changing('dataHash'),
  signature: changing('signature'),
  time: changing('time', () => '2030-01-01T00:00:00.000Z'),
  sequence: changing('sequence', () => '99'),
  kind: changing('kind', () => 'transactions'),
  writers: changing('writers', () => 'listed'),
  'last config': changing('lastConfig', () => '0'),
  signer: (text) => text.replaceAll('"consenter":1', '"consenter":4'),
  quorum: (text) => text.replace(/\{"consenter":1[^}]*\},/g, ''),
  'missing certificate': (text) => text.replaceAll('"certificate"', '"other"'),
};
const blockLies: Record<string, (text: string) => string> = {
  ...headerLies,
  envelope: changing('envelope'),
  id: changing('id'),
  count: (text) => text.replaceAll('"count":2', '"count":1'),
  'missing transaction': (text) => text.replace(/,\{"id":[^}]*\}/g, ''),
};

/** The first orderer is the liar. It changes the responses of its streams. */
function clientsWithLiar(
  url: string,
  lie: (text: string) => string,
  redirect = (to: string) => to,
) {
  const orderers = aliases(url, 4);
  const send: Fetch = async (to, init) => {
    if (!to.startsWith(`${orderers[0]}v1`)) return fetch(to, init as RequestInit);
    const response = await fetch(redirect(to), init as RequestInit);
    if (!to.includes('/stream')) return response;
    const headers = { 'content-type': 'text/event-stream' };
    return new Response(lie(await response.text()), { headers });
  };
  const options = { trust, fetch: send };
  return {
    all: new Client({ ...options, orderers }),
    liar: new Client({ ...options, orderers: orderers.slice(0, 1) }),
  };
}

t.test(
  'streams: yield nothing that a lying orderer has changed, and go on at another',
  async (t) => {
    const url = await serve(t);
    const range = { from: 3, until: 7 };
    const honest = new Client({ orderers: [url], trust });
    for (const [lies, stream] of [
      [blockLies, (client: Client) => read(client, range)],
      [blockLies, (client: Client) => collect(client.blocks(range))],
      [headerLies, (client: Client) => collect(client.headers(range))],
    ] as const) {
      const expected = await stream(honest);
      for (const [name, lie] of Object.entries(lies)) {
        const { all, liar } = clientsWithLiar(url, lie);
        t.strictSame(await stream(all), expected, name);
        // A lie in a member that follows from the others changes nothing, because the client builds those.
        const alone = await stream(liar).catch((error) => (error.reason ? expected : error));
        t.strictSame(alone, expected, name);
      }
    }
  },
);

t.test(
  'streams: a lying orderer cannot shift the start, or serve a chain of its own',
  async (t) => {
    const [url, foreign] = [await serve(t), await serve(t, createChain().blocks)];
    const clientWith = (redirect: (to: string) => string) =>
      clientsWithLiar(url, (text) => text, redirect).all;
    const late = (to: string) => to.replace(/from=[^&]*/, 'from=6').replace('/oldest/', '/6/');
    t.equal(textOf(await read(clientWith(late))), all);
    t.equal(textOf(await read(clientWith(late), { from: new Date(startMs + 3) })), 'cdefghi');
    const early = (to: string) => to.replace(/from=[^&]*/, 'from=1');
    t.equal(textOf(await read(clientWith(early), { from: new Date(startMs + 3) })), 'cdefghi');
    const forging = (to: string) => to.replace(url, foreign);
    t.equal(textOf(await read(clientWith(forging))), all);
    t.equal(textOf(await read(clientWith(forging), { from: 6 })), 'fghi');
  },
);

t.test(
  'transaction stream: a replaced history is an error, also if one orderer hides it',
  async (t) => {
    const restored = createChain();
    const ownTrust = { crypto, genesis: restored.blocks[0]! };
    const hiding = await serve(t, [...restored.blocks]);
    const seen = await read(new Client({ orderers: [hiding], trust: ownTrust }));
    restored.blocks.length = 6;
    const shorter = await serve(t, [...restored.blocks]);
    for (const data of 'xyz') restored.extend(data);
    const [longer, addedAgain] = [await serve(t, restored.blocks), await serve(t)];
    for (const url of [shorter, longer, addedAgain]) {
      for (const orderers of [aliases(url, 4), [hiding, ...aliases(url, 3)]]) {
        for (const { position } of [seen[5]!, seen[8]!]) {
          const stream = new Client({ orderers, trust: ownTrust }).transactionStream({ position });
          await t.rejects(collect(stream), {
            name: 'AbandonedBlockError',
            message: /was replaced/,
          });
        }
      }
    }
    const client = new Client({ orderers: [shorter], trust: ownTrust });
    await t.rejects(read(client, { position: seen[8]!.position, until: 5 }), /lacks block 7/);
  },
);

t.test('verifier: needs each config block, and is not changed by invalid input', async (t) => {
  const client = new Client({ orderers: [await serve(t)] });
  const headers = await collect(client.headers({ from: 0, until: 7 }));
  const verifier = new ChainVerifier({ ...trust, crypto: portableCrypto });
  const garbage = [null, undefined, 7, 'text', {}, [], new Uint8Array(9), { number: '1' }];
  for (const value of garbage as never[])
    t.match(
      [verifier.verifyBlock(value), verifier.verifyHeader(value)],
      [{ ok: false }, { ok: false }],
    );
  t.match(verifier.verifyBlock(createChain().blocks[0]!), { why: /not the trusted one/ });
  t.match(verifier.verifyHeader(headers[3]!), { why: /invalid signature/ });
  t.match(verifier.verifyHeader(await client.header(2)), { why: /configBlock is missing/ });
  const configBlock = headers[2]!.configBlock!;
  t.match(verifier.verifyHeader({ ...headers[1]!, configBlock }), { why: /not that of its/ });
  t.match(verifier.verifyHeader(headers[2]!), { ok: true, number: 2, hash: headers[2]!.hash });
  t.match(verifier.verifyBlock(chain.blocks[1]!), { why: /after block 2/ });
  t.match(verifier.verifyBlock(chain.blocks[4]!), { ok: true, transactions: { length: 2 } });

  const forked = new SignedChain(4);
  forked.extend('lost');
  const follower = new ChainVerifier({ crypto, genesis: forked.blocks[0]! });
  t.match(follower.verifyBlock(forked.blocks.pop()!), { ok: true });
  for (const data of 'xy') forked.extend(data);
  t.match(follower.verifyBlock(forked.blocks[2]!), { why: /wrong previous hash/ });
});

t.test('verifier: rejects the JSON of a block in which any member is false', async (t) => {
  const block = await new Client({ orderers: [await serve(t)] }).block(1, 'full');
  for (const [name, lie] of Object.entries(blockLies)) {
    const text = lie(JSON.stringify(block));
    if (text !== JSON.stringify(block))
      t.notOk(new ChainVerifier(trust).verifyBlock(JSON.parse(text)).ok, name);
  }
});

t.test('streams: `until` may be the newest block', async (t) => {
  const client = new Client({ orderers: [await serve(t)], trust });
  const transactions = await collect(
    client.transactionStream({ until: 'latest', type: 'MESSAGE' }),
  );
  t.equal(transactions.map(({ data }) => Buffer.from(data)).join(''), all);
  t.match(await collect(client.headers({ until: 'latest' })), { length: 1, 0: { number: '7' } });
});
