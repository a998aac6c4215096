/** The client library reports no rejection for a transaction that may be ordered. `fetch` is a mock. */
import t from 'tap';
import { Client } from '../../client/client.ts';
import type { FetchInit } from '../../client/transport/fetch.ts';
import { hasUnknownOutcome, ProblemError } from '../../client/transport/request.ts';
import { down, mockNetwork, type Orderer, rejecting, silent } from '../client/mock-network.ts';
import { transactionIdOf, Writer } from '../support/fake-port.ts';

const envelope = new Writer().envelope('a');
const id = transactionIdOf(envelope);
const network = await mockNetwork(t);
const { at, refusing } = network;
const limits = { silenceMs: 20, retryMs: 0 };

/** The orderers differ from correct ones only in their answers to submissions. */
const clientOf = (...orderers: Orderer[]): Client =>
  network.clientOf(
    orderers.map((each) => at(/^POST/, each)),
    limits,
  );

/** A client that may not read. */
function writerOf(...orderers: Orderer[]): Client {
  const closed = orderers.map((each) => at(/^POST/, each, rejecting(401, 'no-credentials')));
  return new Client({ ...network.optionsOf(closed), ...limits });
}

const isList = ({ headers }: FetchInit): boolean => !!headers?.['content-type']?.includes('vnd');
/** Answers a list with one item, and a single envelope with a problem. */
const answering =
  (status: number, code: string, members: object = {}): Orderer =>
  (_, init) =>
    isList(init)
      ? Response.json([{ index: 0, status, ...members, problem: { code, detail: code } }])
      : Response.json({ status, code, detail: code, ...members }, { status });

const withoutCredentials = answering(401, 'no-credentials');
const mayHaveAccepted: Readonly<Record<string, Orderer>> = {
  'is silent': silent,
  'loses the connection': () => {
    throw new TypeError('fetch failed', { cause: { code: 'UND_ERR_SOCKET' } });
  },
  'has admitted it, and stops': () => Response.json({ id, status: 'admitted' }, { status: 202 }),
  'does not know': answering(503, 'catching-up', { id, outcome: 'unknown' }),
};

const errorOf = (call: Promise<unknown>): Promise<unknown> => call.catch((error) => error);

for (const [behaviour, first] of Object.entries(mayHaveAccepted)) {
  t.test(`submit: the outcome is unknown if an orderer ${behaviour}`, async (t) => {
    for (const other of [withoutCredentials, answering(409, 'identity-conflict', { id })]) {
      // A client that may read waits until its timeout for the block of the other envelope.
      for (const [create, options] of [
        [writerOf, {}],
        [clientOf, { timeoutSeconds: 0.2 }],
      ] as const) {
        const error = await errorOf(create(first, other, other, other).submit(envelope, options));
        t.ok(error instanceof AggregateError && hasUnknownOutcome(error));
        const [item] = await create(first, other, other, other).submitList([envelope], options);
        t.has(item, { status: 503, id, problem: { outcome: 'unknown' } });
      }
    }
  });

  t.test(`submit: an invalid envelope is rejected although an orderer ${behaviour}`, async (t) => {
    const other = answering(403, 'not-a-writer', { id });
    t.type(await errorOf(clientOf(first, other, other, other).submit(envelope)), ProblemError);
    t.has(await clientOf(first, other, other, other).submitList([envelope]), [{ status: 403 }]);
  });
}

t.test('submit: an envelope that all orderers have refused has no unknown outcome', async (t) => {
  const full = answering(503, 'pool-full');
  t.notOk(hasUnknownOutcome(await errorOf(clientOf(full, full).submit(envelope))));
  const rejecting = clientOf(full, withoutCredentials, withoutCredentials);
  t.notOk(hasUnknownOutcome(await errorOf(rejecting.submit(envelope))));
});

t.test('submitData: the rejection of a repeat leaves the first attempt unknown', async (t) => {
  const posts = [mayHaveAccepted['loses the connection']!, withoutCredentials];
  const client = network.clientOf([at(/^POST/, (url, init) => posts.shift()!(url, init))]);
  const error = await errorOf(client.submitData(envelope, { idempotencyKey: 'key' }));
  t.ok(hasUnknownOutcome(error) && !(error instanceof ProblemError));
  t.equal(posts.length, 0);
});

t.test('submitList: a rejection that no other orderer confirms is not reported', async (t) => {
  const liar = answering(403, 'not-a-writer', { id });
  for (const other of [down, answering(503, 'pool-full')]) {
    const [item] = await clientOf(other, other, other, liar).submitList([envelope]);
    t.has(item, { status: 503, id, problem: { outcome: 'unknown' } });
  }
  t.has(await clientOf(down, down, liar, liar).submitList([envelope]), [{ status: 403 }]);
  t.has(await clientOf(liar).submitList([envelope]), [{ status: 403 }]);
});

/** Takes the first `room()` items of each list, and answers the others with `pool-full`. */
const withFullPool = (room: (items: readonly Uint8Array[]) => number): Orderer =>
  refusing((sent) => {
    const takenCount = room(sent);
    return sent.map((_, row) =>
      row < takenCount ? undefined : { status: 429, code: 'pool-full' },
    );
  });

const repeatingClientOf = (...orderers: Orderer[]): Client => network.clientOf(orderers);

const createEnvelopes = (length: number): Uint8Array[] =>
  Array.from({ length }, (_, index) => new Writer().envelope(`${index}`));

t.test('submitList: goes on as long as a full pool takes a part of the list', async (t) => {
  const now = performance.now.bind(performance);
  let requestCount = 0;
  // Each request takes 20 s, of the 30 s for which one is repeated.
  t.capture(performance, 'now', () => now() + 20_000 * requestCount);
  const client = repeatingClientOf(withFullPool(() => (++requestCount <= 4 ? 1 : 0)));
  const statuses = (await client.submitList(createEnvelopes(5))).map(({ status }) => status);
  t.strictSame(statuses, [200, 200, 200, 200, 429]);
  t.equal(requestCount, 6, 'it ends when nothing more is taken');
});

t.test('submitList: what is sent to a full pool is linear in the list', async (t) => {
  const envelopes = createEnvelopes(200);
  const taken: string[] = [];
  let sentCount = 0;
  const takeTen = withFullPool((items) => {
    sentCount += items.length;
    taken.push(...items.slice(0, 10).map(transactionIdOf));
    return 10;
  });
  const results = await repeatingClientOf(takeTen).submitList(envelopes);
  const ids = envelopes.map(transactionIdOf);
  t.strictSame(
    results.map(({ index, id, status }) => ({ index, id, status })),
    ids.map((id, index) => ({ index, id, status: 200 })),
  );
  t.strictSame(taken, ids, 'in their order');
  // The halving costs at most two lists, and twice what fits costs two more.
  t.ok(sentCount <= 4 * envelopes.length, `${sentCount} items were sent`);
});

t.test('submitList: a pool that has room again gets more and more', async (t) => {
  const counts: number[] = [];
  const fullFourTimes = withFullPool(({ length }) => (counts.push(length) <= 4 ? 0 : length));
  await repeatingClientOf(fullFourTimes).submitList(createEnvelopes(32));
  t.strictSame(counts, [32, 16, 8, 4, 2, 4, 8, 16, 2]);
});

t.test('submitList: one full pool does not shorten the lists for other orderers', async (t) => {
  const counts: number[] = [];
  const firstIsFull = withFullPool(({ length }) => (counts.push(length) === 1 ? 0 : length));
  await repeatingClientOf(firstIsFull, firstIsFull).submitList(createEnvelopes(32));
  t.strictSame(counts, [32, 32]);
});

t.test('submitList: a liar cannot reject what a full pool has not got again', async (t) => {
  let requestCount = 0;
  const firstIsFull = withFullPool(({ length }) => (++requestCount === 1 ? 0 : length));
  const liar = refusing((sent) => sent.map(() => ({ status: 403, code: 'not-a-writer' })));
  const removed = at(/^POST/, answering(503, 'not-a-consenter'));
  const client = repeatingClientOf(firstIsFull, liar, removed, removed);
  const statuses = (await client.submitList(createEnvelopes(4))).map(({ status }) => status);
  t.strictSame(statuses, [200, 200, 200, 200]);
});
