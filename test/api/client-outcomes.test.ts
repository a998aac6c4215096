/** The client library reports no rejection for a transaction that may be ordered. `fetch` is a mock. */
import t from 'tap';
import { requestFailure } from '../../cli/client/connection.ts';
import { Client } from '../../client/client.ts';
import { type FetchInit, hasUnknownOutcome, ProblemError } from '../../client/request.ts';
import { transactionIdOf, Writer } from '../support/fake-port.ts';

type Orderer = (init: FetchInit) => Response | Promise<Response>;

const envelope = new Writer().envelope('a');
const id = transactionIdOf(envelope);

const clientOf = (...orderers: Orderer[]): Client =>
  new Client({
    orderers: orderers.map((_, index) => `http://127.0.0.1/${index}`),
    silenceMs: 20,
    retryMs: 0,
    fetch: async (url, init) => orderers[Number(url.split('/')[3])]!(init),
  });

const isList = ({ headers }: FetchInit): boolean => !!headers?.['content-type']?.includes('vnd');
/** Answers a list with one item, and a single envelope with a problem. */
const answering =
  (status: number, code: string, members: object = {}): Orderer =>
  (init) =>
    isList(init)
      ? Response.json([{ index: 0, status, ...members, problem: { code, detail: code } }])
      : Response.json({ status, code, detail: code, ...members }, { status });

const withoutCredentials = answering(401, 'no-credentials');
const mayHaveAccepted: Readonly<Record<string, Orderer>> = {
  'is silent': ({ signal }) =>
    new Promise((_, reject) => signal?.addEventListener('abort', () => reject(signal.reason))),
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
      const error = await errorOf(clientOf(first, other, other, other).submit(envelope));
      t.ok(error instanceof AggregateError && hasUnknownOutcome(error));
      t.match(requestFailure(error), { exitCode: 5, message: /outcome is unknown/ });
      const [item] = await clientOf(first, other, other, other).submitList([envelope]);
      t.has(item, { status: 503, id, problem: { outcome: 'unknown' } });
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
  t.match(requestFailure(await errorOf(rejecting.submit(envelope))), { exitCode: 7 });
});

t.test('submitData: the rejection of a repeat leaves the first attempt unknown', async (t) => {
  const posts = [mayHaveAccepted['loses the connection']!, withoutCredentials];
  const client = new Client({
    orderers: ['http://127.0.0.1/0'],
    fetch: async (_, init) => (init.body ? posts.shift()!(init) : Response.json({})),
  });
  const error = await errorOf(client.submitData(envelope, { idempotencyKey: 'key' }));
  t.ok(hasUnknownOutcome(error) && !(error instanceof ProblemError));
});

t.test('submitList: a rejection that no other orderer confirms is not reported', async (t) => {
  const liar = answering(403, 'not-a-writer', { id });
  const down: Orderer = () => {
    throw new TypeError('fetch failed', { cause: { code: 'ECONNREFUSED', syscall: 'connect' } });
  };
  for (const other of [down, answering(503, 'pool-full')]) {
    const [item] = await clientOf(other, other, other, liar).submitList([envelope]);
    t.has(item, { status: 503, id, problem: { outcome: 'unknown' } });
  }
  t.has(await clientOf(down, down, liar, liar).submitList([envelope]), [{ status: 403 }]);
  t.has(await clientOf(liar).submitList([envelope]), [{ status: 403 }]);
});

t.test('submitList: goes on as long as a full pool takes a part of the list', async (t) => {
  const envelopes = ['a', 'b', 'c', 'd', 'e'].map((data) => new Writer().envelope(data));
  const now = performance.now.bind(performance);
  let [requestCount, acceptedCount] = [0, 0];
  // Each request takes 20 s, of the 30 s for which one is repeated.
  t.capture(performance, 'now', () => now() + 20_000 * requestCount);
  const takeOne = async () => {
    const isTaken = ++requestCount <= 4;
    const items = envelopes.slice(acceptedCount).map((each, index) => ({
      ...{ index, id: transactionIdOf(each), status: 200 },
      ...(!(isTaken && index === 0) && { status: 429, problem: { code: 'pool-full' } }),
    }));
    acceptedCount += Number(isTaken);
    return Response.json(items);
  };
  const client = new Client({ orderers: ['http://127.0.0.1/0'], fetch: takeOne });
  const statuses = (await client.submitList(envelopes)).map(({ status }) => status);
  t.strictSame(statuses, [200, 200, 200, 200, 429]);
  t.equal(requestCount, 6, 'it ends when nothing more is taken');
});
