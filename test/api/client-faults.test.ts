/** One faulty orderer neither fools nor stops the client library. `fetch` is a mock. */
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { Client } from '../../client/client.ts';
import { readEvents } from '../../client/follow/event-feed.ts';
import type { FetchInit } from '../../client/transport/fetch.ts';
import { splitList } from '../../ledger/envelope.ts';
import { toUtf8 } from '../../ledger/protobuf.ts';
import { makeEvidence } from '../../ledger/verify/evidence.ts';
import { transactionIdOf, Writer } from '../support/fake-port.ts';

type Orderer = (url: URL, init: FetchInit) => Response;

const writer = new Writer();
const [envelope, other] = [writer.envelope('a'), writer.envelope('b')];
const id = transactionIdOf(envelope);
const soon = () => ({ signal: AbortSignal.timeout(5_000) });

const clientOf = (...orderers: Orderer[]): Client =>
  new Client({
    orderers: orderers.map((_, index) => `http://127.0.0.1/${index}`),
    silenceMs: 30,
    retryMs: 100,
    fetch: async (url, init) => orderers[Number(url.split('/')[3])]!(new URL(url), init),
  });

const json = (value: unknown) => () => Response.json(value);
const rejecting = (status: number) => () => Response.json({ status, code: 'no' }, { status });
const accepting = json({ id, status: 'certified' });

/** Sends a part every 2 ms, and then `filler` without end. */
const slowly =
  (parts: Iterable<string>, filler?: string): Orderer =>
  (_, { headers, signal }) => {
    const rest = [...parts];
    const body = new ReadableStream({
      async pull(controller) {
        await sleep(2);
        signal?.throwIfAborted();
        const part = rest.shift() ?? filler;
        if (part === undefined) controller.close();
        else controller.enqueue(toUtf8(part));
      },
    });
    return new Response(body, { headers: { 'content-type': headers?.['accept'] ?? '' } });
  };

const listing =
  (statusOf: (id: string) => number): Orderer =>
  (_, { body }) => {
    const ids = splitList(body!)!.map(transactionIdOf);
    return Response.json(ids.map((id, index) => ({ index, id, status: statusOf(id) })));
  };

const blockEvent = 'event: block\ndata: {"number":"5"}\n\n';
const ending = slowly(['event: end\ndata: {}\n\n']);
const withBlock =
  (stream = slowly([blockEvent])): Orderer =>
  (url, init) =>
    url.pathname.endsWith('/stream')
      ? stream(url, init)
      : Response.json({ number: '5', height: '6', time: new Date(9).toISOString() });

t.test('submit: a response for another transaction is invalid', async (t) => {
  t.match(await clientOf(json({ id: 'other' }), accepting).submit(envelope), { id });
});

t.test('submitList: one orderer decides no item by a refusal or an invalid result', async (t) => {
  const expected = [id, transactionIdOf(other)].map((id, index) => ({ index, id, status: 200 }));
  const correct = listing(() => 200);
  for (const faulty of [
    json([]),
    json(expected.map((item) => ({ ...item, id }))),
    ...[403, 429, 500].map((status) => listing((each) => (each === id ? 200 : status))),
    json([null, null]),
  ]) {
    t.same(await clientOf(faulty, correct).submitList([envelope, other]), expected);
  }
  const strict = listing((each) => (each === id ? 200 : 403));
  const items = await clientOf(strict, strict, correct, correct).submitList([envelope, other]);
  t.match(items, [{ status: 200 }, { index: 1, status: 403 }]);
});

t.test('submitData: passes over an orderer that has not accepted the data', async (t) => {
  const rejectingData: Orderer = (_, { body }) => (body ? rejecting(403)() : Response.json({}));
  for (const faulty of [rejecting(404), rejectingData, slowly([], ' '), json('x'.repeat(1e5))]) {
    await t.resolveMatch(clientOf(faulty, accepting).submitData(other, soon()), { id });
  }
  await t.rejects(clientOf(rejectingData, rejectingData).submitData(other), { code: 'no' });
});

t.test('submitData: an orderer that fails with the data comes last afterwards', async (t) => {
  for (const fail of [rejecting(500), slowly([], ' '), json(null)]) {
    const client = clientOf((url, init) => (init.body ? fail(url, init) : accepting()), accepting);
    await t.rejects(client.submitData(other, { timeoutSeconds: 0, ...soon() }));
    t.match(await client.submitData(other), { id });
  }
});

t.test('client: the rejection of one orderer is not final', async (t) => {
  await t.resolveMatch(clientOf(rejecting(403), accepting).submit(envelope), { id });
  await t.resolveMatch(clientOf(rejecting(404), rejecting(403), accepting).transaction(id), { id });
  await t.rejects(clientOf(rejecting(403), rejecting(503)).submit(envelope), { code: 'no' });
});

t.test('client: waits for a slow orderer with a block that the others have pruned', async (t) => {
  const pruned = rejecting(410);
  const client = clientOf(pruned, pruned, pruned, slowly('x'.repeat(50)));
  t.equal((await client.blockBytes(1)).length, 50);
});

t.test('evidence: has the items of all orderers, each once', async (t) => {
  const statement = { signed: envelope, signature: other };
  const [a, b] = [1, 2].map((id) => makeEvidence(id, 'block', [statement, statement], 0));
  t.same(await clientOf(json([]), json([null]), json([a]), json([a, b])).evidence(), [a, b]);
});

for (const [name, faulty] of Object.entries({
  'ends early': ending,
  'has only comments': slowly([], ':\n\n'),
  trickles: slowly([], 'x'),
  'has texts for blocks': slowly([], 'event: block\ndata: "idle"\n\n'),
})) {
  t.test(`blocks: leaves a stream that ${name}`, async (t) => {
    for (const range of [
      { from: 'oldest' },
      { from: new Date(9), until: 5 },
      { from: 5 },
    ] as const) {
      const blocks = clientOf(faulty, withBlock()).blocks({ ...range, stallMs: 40, ...soon() });
      t.match(await blocks.next(), { value: { number: '5' } });
      await blocks.return();
    }
  });
}

t.test('blocks: an empty range ends, and a block may take longer than `stallMs`', async (t) => {
  t.ok((await clientOf(ending, ending).blocks({ from: 'oldest', until: 1 }).next()).done);
  const slow = withBlock(slowly(blockEvent));
  const blocks = clientOf(slow, slow).blocks({ from: 5, stallMs: 30, ...soon() });
  t.match(await blocks.next(), { value: { number: '5' } });
  await blocks.return();
});

t.test('blocks: one orderer does not decide which block is the latest', async (t) => {
  for (const number of ['999999', '0']) {
    const blocks = clientOf(json({ number }), withBlock(), withBlock()).blocks(soon());
    t.match(await blocks.next(), { value: { number: '5' } });
    await blocks.return();
  }
});

t.test('submitData: a repeated key goes to the orderer that may have its data', async (t) => {
  const responses = [json({ status: 'admitted' }), rejecting(500), rejecting(500)];
  const first: Orderer = (_, { body }) => (body ? (responses.shift() ?? accepting)() : json({})());
  const client = clientOf(first, json({ id: 'second' }));
  const submit = (idempotencyKey: string) =>
    client.submitData(other, { idempotencyKey, wait: 'admitted' });
  await submit('admitted');
  await t.rejects(submit('failed'));
  await t.rejects(submit('failed'));
  t.match(await submit('new'), { id: 'second' });
  t.match(await submit('admitted'), { id });
});

t.test('submitList: a partial refusal counts as the first response', async (t) => {
  const statuses = [200, 429, 429];
  const orderer = listing(() => statuses.shift() ?? 200);
  const fetch = async (url: string, init: FetchInit) => orderer(new URL(url), init);
  const client = new Client({ orderers: ['http://127.0.0.1'], firstRetryMs: 0, fetch });
  t.match(await client.submitList([envelope, other]), [{ status: 200 }, { status: 200 }]);
});

t.test('blocks: an empty range ends while orderers are down, and demotes no other', async (t) => {
  const [down, empty] = [rejecting(503), withBlock(ending)];
  const second: Orderer = (url, init) => (url.search ? ending(url, init) : accepting());
  for (const orderers of [
    [empty, second],
    [empty, down, down],
    [down, down, empty],
  ]) {
    const client = clientOf(...orderers);
    await t.resolveMatch(client.blocks({ from: 'oldest', until: 1, ...soon() }).next(), {
      done: true,
    });
    t.match(await client.chain(), { height: '6' });
  }
});

t.test('blocks: an orderer that catches up does not decide among few responses', async (t) => {
  const [down, behind, ahead] = [rejecting(503), json({ number: '0' }), withBlock()];
  for (const orderers of [
    [ahead, behind],
    [behind, ahead, ahead, down, down],
  ]) {
    const blocks = clientOf(...orderers).blocks({ retryMs: 0 });
    await t.resolveMatch(blocks.next(), { value: { number: '5' } });
    await blocks.return();
  }
});

t.test('event reader: reads events in chunks of any size, and searches each once', async (t) => {
  const data = 'é'.repeat(200);
  const bytes = toUtf8(`data: ${data}\n\n:\n\n\ndata: b\n\n`);
  for (const size of [1, 2, 3, 7, 1000]) {
    const body = new ReadableStream({
      start(controller) {
        for (let at = 0; at < bytes.length; at += size)
          controller.enqueue(bytes.slice(at, at + size));
        controller.close();
      },
    });
    let searchedLength = 0;
    const { includes } = String.prototype;
    const searches = t.capture(
      String.prototype as string,
      'includes',
      function (this: string, part: string, from?: number) {
        if (part === '\n\n') searchedLength += this.length;
        return includes.call(this, part, from);
      },
    );
    const events = [];
    for await (const event of readEvents(body, (chunk) => chunk)) events.push(event.data);
    searches.restore();
    t.same(events, [data, '', 'b']);
    t.ok(searchedLength < 2 * bytes.length);
  }
});
