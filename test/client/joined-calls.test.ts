/** Calls that wait at the same time share their requests, and none of them harms another. */
import t, { type Test } from 'tap';
import { Client } from '../../client/client.ts';
import { createEnvelope } from '../../client/sign/create-envelope.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { verifyProof } from '../../proofs/proof.ts';
import { transactionIdOf, Writer } from '../support/fake-port.ts';
import { until } from '../support/until.ts';
import { mockNetwork, type Orderer, rejecting } from './mock-network.ts';

const writer = new Writer();
const { signer } = writer;
const keys = Array.from({ length: 200 }, (_, row) => `order-${row}`);
const orderOf = (key: string) => ({ signer, idempotencyKey: key, data: key });
const textOf = (data: Uint8Array): string => Buffer.from(data).toString();

/** While the gate is closed, the orderers hold the requests for which `isHeld` is true. */
async function start(t: Test, isHeld = (..._: Parameters<Orderer>) => false) {
  const network = await mockNetwork(t, { proofs: true });
  const gate = Promise.withResolvers<void>();
  const orderer: Orderer = async (url, init) => {
    if (isHeld(url, init)) await gate.promise;
    return network.correct(url, init);
  };
  const client = network.clientOf([orderer, orderer, orderer, orderer]);
  /** Surveys are left out, because their number depends on the time. */
  const countRequests = (): number => network.takeAsked(/^(?!.*claim)/).length;
  return { ...network, client, gate, countRequests };
}

t.test(
  'client: 200 writes and look-ups share a few requests, and each has its own proof',
  async (t) => {
    const { client, countRequests, policy } = await start(t);
    const written = await Promise.all(keys.map((key) => client.submitAndProve(orderOf(key))));
    t.equal(countRequests(), 3, 'one list, and two batches of proofs');
    const found = await Promise.all(keys.map((key) => client.findByKey(orderOf(key))));
    t.equal(countRequests(), 2);
    t.strictSame(
      found.map((each) => ({ ...each, duplicate: false })),
      written,
    );
    t.strictSame(
      found.map(({ data }) => textOf(data)),
      keys,
    );
    const verified = found.map(({ proof }) => {
      const verdict = verifyProof(nodeCrypto, proof!, policy);
      return verdict.ok ? [verdict.id, verdict.block, verdict.index] : verdict;
    });
    t.strictSame(
      verified,
      found.map(({ id }, index) => [id, 1, index]),
    );
  },
);

t.test('client: 200 envelopes share one list and one block', async (t) => {
  const { client, countRequests } = await start(t);
  const envelopes = keys.map((key) => writer.envelope(key));
  const results = await Promise.all(envelopes.map((each) => client.submit(each)));
  t.equal(countRequests(), 2);
  t.strictSame(
    results.map(({ id, status, duplicate, block }) => [id, status, duplicate, block?.index]),
    envelopes.map((each, index) => [transactionIdOf(each), 'certified', false, index]),
  );
});

type Started = Awaited<ReturnType<typeof start>>;
const forger = { ...signer, sign: new Writer().signer.sign };
const sign = (data: string, changes: object = {}) =>
  createEnvelope({ channel: 'main', signer, idempotencyKey: 'odd', data, ...changes });

/** The data of each begins with "odd". Block 1 has the key "used". */
const oddCalls: Record<string, readonly [string, (started: Started) => Promise<unknown>]> = {
  'a rejected submit': [
    'bad-signature',
    ({ client }) => client.submit(sign('odd', { signer: forger })),
  ],
  'a rejected submitAndProve': [
    'bad-signature',
    ({ client }) => client.submitAndProve({ ...orderOf('odd'), signer: forger }),
  ],
  'an envelope above the limit': [
    'too-large',
    ({ client }) => client.submit(sign('odd'.padEnd(1 << 20))),
  ],
  'a large envelope': [
    'done',
    ({ client }) => client.submitAndProve({ signer, data: 'odd'.padEnd(1 << 19) }),
  ],
  'a conflicting submit': [
    'identity-conflict',
    ({ client }) => client.submit(sign('odd', { idempotencyKey: 'used' })),
  ],
  'a conflicting submitAndProve': [
    'idempotency-conflict',
    ({ client }) => client.submitAndProve({ ...orderOf('used'), data: 'odd' }),
  ],
  'a slow signer': [
    'done',
    ({ client, gate }) => {
      const slow = {
        ...signer,
        sign: (message: Uint8Array) => gate.promise.then(() => signer.sign(message)),
      };
      return client.submitAndProve({ signer: slow, data: 'odd' });
    },
  ],
};

/** The request of an odd call alone, or for the block of its conflict. */
const isOfOddCall = (...[{ pathname }, { body, headers }]: Parameters<Orderer>): boolean =>
  pathname === '/v1/blocks/1' ||
  (headers?.['content-type'] === 'application/octet-stream' && Buffer.from(body!).includes('odd'));

/** `instance` names the request. */
const describe = (call: Promise<unknown>) =>
  call.then(
    () => ({ code: 'done' }),
    (error) => ({ ...error, message: error.message, problem: { ...error.problem, instance: '' } }),
  );

for (const [name, [code, call]] of Object.entries(oddCalls)) {
  t.test(
    `client: ${name} neither fails nor holds up other calls, and ends as it does alone`,
    async (t) => {
      const started = await start(t, isOfOddCall);
      const { client, main, gate } = started;
      main.extend(sign('first', { idempotencyKey: 'used' }));
      const write = (key: string) => [
        client.submit(writer.envelope(key)).then(({ status }) => status),
        client.submitAndProve(orderOf(key)).then(({ data }) => textOf(data)),
      ];
      const [before, odd, after] = [write('a'), describe(call(started)), write('b')];
      t.strictSame(await Promise.all([...before, ...after]), ['certified', 'a', 'certified', 'b']);
      gate.resolve();
      t.equal((await odd).code, code);
      t.strictSame(await odd, await describe(call(started)));
    },
  );
}

t.test('client: a look-up that finds nothing neither fails nor holds up others', async (t) => {
  const { client, main, gate } = await start(t, ({ pathname }) => pathname.endsWith('/proof'));
  main.extend(...['a', 'b'].map((key) => sign(key, { idempotencyKey: key })));
  const find = (key: string) => client.findByKey(orderOf(key));
  const [a, odd, b] = [find('a'), describe(find('odd')), find('b')];
  t.strictSame([textOf((await a).data), textOf((await b).data)], ['a', 'b']);
  gate.resolve();
  t.equal((await odd).code, 'no-such-transaction');
  t.strictSame(await odd, await describe(find('odd')));
});

t.test(
  'client: an aborted call ends at once, and the request that it shares goes on',
  async (t) => {
    const isShared = /^POST|proofs/;
    const started = await start(t, ({ pathname }) => /(transactions|proofs)$/.test(pathname));
    const { client, main, gate, requests } = started;
    main.extend(sign('first'));
    const stop = new AbortController();
    const callsOf = (each: typeof client, key: string) => [
      each.submit(writer.envelope(key)),
      each.submitAndProve(orderOf(key)),
      each.findByKey(orderOf('odd')),
    ];
    const aborted = Promise.allSettled(callsOf(client.withSignal(stop.signal), 'a'));
    const others = Promise.all(callsOf(client, 'b'));
    await until(() => requests.filter(({ line }) => isShared.test(line)).length === 3);
    stop.abort('enough');
    t.strictSame(await aborted, Array(3).fill({ status: 'rejected', reason: 'enough' }));
    gate.resolve();
    t.equal((await others).length, 3);
    t.strictSame(started.takeAsked(/^POST/), [1, 1], 'nothing is sent again');
  },
);

for (const hasTrust of [true, false]) {
  t.test(
    `client: a writer that may not read gets whole places ${hasTrust ? 'with' : 'without'} trust`,
    async (t) => {
      const { main, at, correct, optionsOf, trust } = await mockNetwork(t);
      const closed = at(/^POST/, correct, rejecting(401, 'no-credentials'));
      const options = optionsOf([closed, closed, closed, closed]);
      const client = new Client({ ...options, ...(hasTrust && { trust }) });
      const results = await Promise.all(
        [...'ab'].map((key) => client.submit(writer.envelope(key))),
      );
      const time = String;
      const { tip: hash } = main.chain();
      t.match(
        results,
        [0, 1].map((index) => ({ duplicate: false, block: { number: '1', index, hash, time } })),
      );
    },
  );
}
