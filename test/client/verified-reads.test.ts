/** A client with `trust`, whose preferred orderer lies. */
import t, { type Test } from 'tap';
import { sleep } from '../../base/waits.ts';
import { Client } from '../../client/client.ts';
import { encodeBlock, parseBlock } from '../../ledger/block.ts';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import { transactionIdOf } from '../support/fake-port.ts';
import { members } from '../support/model-chain.ts';
import { TwinChain } from '../support/twin-chain.ts';
import { mockOrderers, problemResponse } from './mock-orderers.ts';

const envelopeAt = ({ blocks }: TwinChain, number: number) => parseBlock(blocks[number]!)!.data[0]!;
const hardened = () => new TwinChain({ hardened: true }).extend();

/** Each call of `client` gives one that begins with the liar. */
async function start(t: Test, chain: TwinChain, ofLiar = chain) {
  const chains = [ofLiar, chain, chain, chain];
  const mock = await mockOrderers(t, chains);
  for (const [row, { main }] of mock.ports.entries()) {
    main.transaction = async (id) => {
      const block = chains[row]!.blocks.findIndex(
        (_, at) => transactionIdOf(envelopeAt(chains[row]!, at)) === id,
      );
      return block < 0 ? undefined : { status: 'certified', place: { block, index: 0 } };
    };
  }
  const options = {
    orderers: mock.urls,
    trust: { crypto, genesis: chain.genesis },
    retryMs: 0,
    silenceMs: 60_000,
  };
  return { ...mock, client: () => new Client(options) };
}

async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

const forks: Record<string, (chain: TwinChain) => readonly [lie: TwinChain, truth: TwinChain]> = {
  'abandoned blocks': (chain) => [chain.fork().extend(4), chain.extend().restart().extend()],
  'a forged restart': (chain) => [
    chain
      .fork()
      .restart({ consenters: members.slice(3) })
      .extend(3),
    chain.extend(3),
  ],
};
for (const [title, fork] of Object.entries(forks)) {
  t.test(`client: no read returns ${title} of one orderer`, async (t) => {
    const [lie, chain] = fork(hardened());
    const { client, urls, handlers } = await start(t, chain, lie);
    const correct = new Client({ orderers: [urls[1]!] });
    for (const name of [2, 3, 4, 'latest']) {
      const { hash } = await correct.header(name);
      t.match([await client().header(name), await client().block(name)], [{ hash }, { hash }]);
      t.same(await client().blockBytes(name), await correct.blockBytes(name));
    }
    t.same(await client().storedBlocks(1), await correct.storedBlocks(1));
    t.same(await collect(client().transactions()), await collect(correct.transactions()));
    const range = { from: 1, until: 4 };
    const hashesAt = async (each: Client) =>
      (await collect(each.headers(range))).map(({ hash }) => hash);
    t.same(await hashesAt(client()), await hashesAt(correct));
    const id = transactionIdOf(envelopeAt(lie, 5));
    for (const call of ['transaction', 'envelope', 'receipt'] as const)
      await t.rejects<unknown>(client()[call](id), { code: 'no-such-transaction' }, call);
    for (const url of urls.slice(2)) handlers.delete(url);
    await t.rejects(client().receipt(id), AggregateError, 'one against one');
  });
}

t.test('client: a valid block does not pass for another one', async (t) => {
  const { client, lie, handlers, urls } = await start(t, hardened().extend(2));
  lie(1, /blocks\/[^/]+\/header/, (truth) => truth('/v1/blocks/2/header'));
  for (const [name, number] of [
    [1, '1'],
    ['latest', '3'],
    ['oldest', '0'],
    [new Date(1), '1'],
  ] as const)
    t.match(await client().header(name), { number });
  for (const url of urls.slice(1)) handlers.delete(url);
  t.match(
    await client().header(2),
    { number: '2' },
    'one orderer suffices in a chain without a restart',
  );
});

t.test(
  'client: status, content and envelope of a transaction are those of its block',
  async (t) => {
    const chain = hardened().extend();
    const { client, lie } = await start(t, chain);
    const id = transactionIdOf(envelopeAt(chain, 1));
    const truth = await client().transaction(id, 'base64');
    const places = [
      { number: '2', index: 0 },
      { ...truth.block, hash: id },
      { ...truth.block, time: '2000' },
    ];
    for (const change of [
      { status: 'admitted' },
      { data: 'AAAA', size: 1 },
      ...places.map((block) => ({ block })),
    ]) {
      lie(1, /decode/, () => Response.json({ ...truth, ...change }));
      t.same(await client().transaction(id, 'base64'), truth);
    }
    lie(1, /transactions\/\w+$/, (truth) =>
      truth(`/v1/transactions/${transactionIdOf(envelopeAt(chain, 2))}`),
    );
    t.same(await client().envelope(id), new Uint8Array(envelopeAt(chain, 1)));
    lie(1, /transactions\?/, () => Response.json([]));
    t.equal((await collect(client().transactions())).length, 3);
  },
);

t.test(
  'client: a submission is certified only if its block or enough orderers show that',
  async (t) => {
    const chain = hardened().extend();
    const { client, lie, urls, handlers } = await start(t, chain);
    const envelope = envelopeAt(chain, 2);
    const answer = (id: number, number: string, status: string | number) => {
      const result = { id: transactionIdOf(envelope), status, block: { number, index: 0 } };
      lie(id, /transactions\?wait/, () =>
        Response.json(typeof status === 'number' ? [result] : result),
      );
    };
    for (const [number, status] of [
      ['1', 200],
      ['9', 202],
      ['1', 'certified'],
      ['9', 'certified'],
      ['9', 'decided'],
    ] as const) {
      const isList = typeof status === 'number';
      answer(1, number, status);
      answer(2, '2', isList ? 200 : 'certified');
      const [result] = isList
        ? await client().submitList([envelope])
        : [await client().submit(envelope)];
      t.match(result, { block: { number: '2' } });
    }
    const sameId = Uint8Array.from(envelope).fill(0, -8);
    t.match(
      await client()
        .submit(sameId)
        .catch((error) => error),
      { outcome: 'unknown' },
      'another envelope with that id',
    );
    answer(3, '2', 'certified');
    for (const id of [2, 3]) lie(id, /blocks/, () => problemResponse(410, 'pruned'));
    t.match(await client().submit(envelope), { block: { number: '2' } });
    for (const url of urls.slice(1)) handlers.delete(url);
    answer(1, '1', 200);
    t.match(await client().submitList([envelope]), [
      { status: 503, problem: { outcome: 'unknown' } },
    ]);
  },
);

t.test('client: one orderer does not choose the reason of a rejection', async (t) => {
  const chain = hardened();
  const { client, lie } = await start(t, chain);
  const codes = ['not-a-writer', 'too-large', 'not-a-writer'];
  for (const [row, code] of codes.entries()) lie(row + 1, /wait/, () => problemResponse(400, code));
  await t.rejects(client().submit(envelopeAt(chain, 1)), { code: 'not-a-writer' });
  for (const [row, code] of codes.entries())
    lie(row + 1, /wait/, () => Response.json([{ status: 400, problem: { code } }]));
  t.match(await client().submitList([envelopeAt(chain, 1)]), [
    { problem: { code: 'not-a-writer' } },
  ]);
});

t.test(
  'client: a stream leaves an orderer that sends each block just before the timeout',
  async (t) => {
    const { urls, lie } = await start(t, hardened().extend(99));
    let sent = 0;
    lie(1, /stream/, async (truth) => {
      const events = (await (await truth()).text()).split(/(?<=\n\n)/);
      async function* drip() {
        for (const event of events) {
          sent++;
          yield Buffer.from(event);
          await sleep(100);
        }
      }
      return new Response(ReadableStream.from(drip()), {
        headers: { 'content-type': 'text/event-stream' },
      });
    });
    const client = new Client({ orderers: urls, silenceMs: 500 });
    t.equal((await collect(client.headers({ from: 1, until: 100 }))).length, 100);
    t.ok(sent < 100);
  },
);

t.test('client: waits a moment until enough orderers have a new config', async (t) => {
  const chain = hardened();
  const ahead = chain.fork().reconfigure();
  const { client, lie } = await start(t, chain, ahead);
  let surveys = 0;
  lie(1, /claim/, (truth) => {
    if (++surveys === 2) chain.blocks.push(ahead.configBlock);
    return truth();
  });
  t.match(await client().block(2), { kind: 'config' });
});

t.test('client: one orderer neither changes, omits nor adds a member of a place', async (t) => {
  const chain = hardened();
  const { client, lie } = await start(t, chain);
  const envelope = envelopeAt(chain, 1);
  const truth = await client().transaction(transactionIdOf(envelope));
  for (const id of [2, 3]) lie(id, /wait/, () => Response.json(truth));
  for (const canRead of [true, false]) {
    for (const change of [{ hash: truth.id }, { time: undefined }, { number: '01' }, { more: 1 }]) {
      const block = { ...truth.block, ...change };
      lie(1, /transactions/, () => Response.json({ ...truth, block, data: 'false' }));
      t.strictSame(await client().submit(envelope), { ...truth, duplicate: true });
      if (canRead) t.strictSame(await client().transaction(truth.id), truth);
    }
    for (const id of [1, 2, 3]) lie(id, /blocks/, () => problemResponse(401, 'no-credentials'));
  }
});

t.test('client: the list of a single orderer has only what its blocks have', async (t) => {
  const chain = hardened().extend();
  const { urls: orderers, lie } = await mockOrderers(t, [chain]);
  const list = (options = {}) =>
    collect(new Client({ orderers, ...options }).transactions({ decode: 'text' }));
  const [truth, trust] = [await list(), { crypto, genesis: chain.genesis }];
  lie(1, /transactions/, () =>
    Response.json(truth.map((each) => ({ ...each, data: 'x', size: 1 }))),
  );
  t.strictSame(await list({ trust }), truth);
  lie(1, /transactions/, () => Response.json([]));
  t.strictSame(await list({ trust }), truth);
  lie(1, /transactions/, () => Response.json(truth));
  t.same(await collect(new Client({ orderers, trust }).transactions({ creator: 'Other' })), []);
});

t.test('client: an orderer adds no member to a header or a block', async (t) => {
  const { client, lie } = await start(t, hardened());
  const range = { from: 0, until: 1 };
  const read = async () => [
    await client().header(1),
    await client().block(1, 'full'),
    await collect(client().headers(range)),
    await collect(client().blocks(range)),
  ];
  const truth = await read();
  lie(1, /(blocks|headers).(stream|1[/?])/, async (real) => {
    const response = await real();
    const headers = { 'content-type': response.headers.get('content-type')! };
    return new Response((await response.text()).replaceAll('{"', '{"more":1,"'), { headers });
  });
  t.strictSame(await read(), truth);
});

t.test('client: an error has the reason that all answers have', async (t) => {
  const chain = hardened();
  const lost = chain.fork().extend(4);
  const { client, lie, handlers, urls } = await start(t, chain.extend().restart().extend(2));
  const serve = (ids: readonly number[], block: Uint8Array) => {
    const headers = { 'content-type': 'application/octet-stream' };
    for (const id of ids) lie(id, /blocks\/4$/, () => new Response(block, { headers }));
  };
  const forged = encodeBlock({ ...parseBlock(chain.blocks[4]!)!, data: [envelopeAt(chain, 1)] });
  serve([1, 2, 3, 4], forged);
  t.equal(
    await client()
      .blockBytes(4)
      .catch(({ reason }) => reason),
    'forged',
  );
  serve([1, 2, 3, 4], lost.blocks[4]!);
  t.equal(
    await client()
      .blockBytes(4)
      .catch(({ reason }) => reason),
    'abandoned',
  );
  handlers.delete(urls[3]!);
  t.equal(
    await client()
      .blockBytes(4)
      .catch(({ reason }) => reason),
    'unproven',
  );
});
