/** One faulty orderer neither fools nor stops the client library. `fetch` is a mock. */
import { setTimeout as sleep } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { readEvents } from '../../client/follow/event-feed.ts';
import { hasUnknownOutcome } from '../../client/transport/request.ts';
import { concat, toUtf8 } from '../../ledger/protobuf.ts';
import { makeEvidence } from '../../ledger/verify/evidence.ts';
import { down, json, mockNetwork, type Orderer, rejecting } from '../client/mock-network.ts';
import { transactionIdOf, Writer } from '../support/fake-port.ts';

const writer = new Writer();
const [envelope, other] = [writer.envelope('a'), writer.envelope('b')];
const id = transactionIdOf(envelope);
const data = toUtf8('data');
const posts = /^POST/;
/** The question with which `submitData` finds out whether an orderer is there. */
const probes = /\/chain$/;

/** Sends a part every 2 ms, and then `filler` without end. */
const slowly =
  (parts: Iterable<string | Uint8Array>, filler?: string): Orderer =>
  (_, { headers, signal }) => {
    const rest = [...parts];
    const body = new ReadableStream({
      async pull(controller) {
        await sleep(2);
        signal?.throwIfAborted();
        const part = rest.shift() ?? filler;
        if (part === undefined) controller.close();
        else controller.enqueue(typeof part === 'string' ? toUtf8(part) : part);
      },
    });
    return new Response(body, { headers: { 'content-type': headers?.['accept'] ?? '' } });
  };

/** The answers of another orderer, in 50 parts. */
const inParts =
  (orderer: Orderer): Orderer =>
  async (url, init) => {
    const bytes = await (await orderer(url, init)).bytes();
    const size = Math.ceil(bytes.length / 50);
    const parts = Array.from({ length: 50 }, (_, row) => bytes.slice(row * size, (row + 1) * size));
    return slowly(parts)(url, init);
  };

const ending = slowly(['event: end\ndata: {}\n\n']);
const timeOfBlock5 = new Date('2026-01-05T10:00:05Z');

async function withFiveBlocks(t: Test) {
  const network = await mockNetwork(t);
  for (const text of 'abcde') network.main.extend(writer.envelope(text));
  return network;
}

async function firstNumberOf(blocks: AsyncIterable<{ readonly number: string }>) {
  for await (const { number } of blocks) return number;
  return undefined;
}

t.test('submit: a response for another transaction is invalid', async (t) => {
  const { clientOf, at, correct, takeAsked } = await mockNetwork(t);
  const faulty = at(posts, json({ id: 'other', status: 'admitted' }));
  const result = await clientOf([faulty, correct]).submit(envelope, { wait: 'admitted' });
  t.strictSame([result.id, takeAsked(posts)], [id, [1, 2]]);
});

t.test('submitList: one orderer decides no item by a refusal or an invalid result', async (t) => {
  const { clientOf, at, correct, refusing } = await mockNetwork(t);
  let list: Uint8Array[] = [];
  const refusingSecond = (status: number) =>
    refusing((sent) =>
      sent.map((each) =>
        transactionIdOf(each) === transactionIdOf(list[0]!) ? undefined : { status, code: 'no' },
      ),
    );
  const submitAt = async (...orderers: Orderer[]) => {
    list = [writer.envelope('a'), writer.envelope('b')];
    const items = await clientOf(orderers).submitList(list);
    t.strictSame(
      items.map(({ index, id }) => [index, id]),
      list.map((each, index) => [index, transactionIdOf(each)]),
    );
    return items.map(({ status }) => status);
  };
  const withOneId: Orderer = () =>
    Response.json([0, 1].map((index) => ({ index, id: transactionIdOf(list[0]!), status: 200 })));
  for (const faulty of [
    json([]),
    withOneId,
    ...[403, 429, 500].map(refusingSecond),
    json([null, null]),
  ])
    t.strictSame(await submitAt(at(posts, faulty), correct), [200, 200]);
  const strict = refusingSecond(403);
  t.strictSame(await submitAt(strict, strict, correct, correct), [200, 403]);
});

t.test('submitData: passes over an orderer that has not accepted the data', async (t) => {
  const { clientOf, at, main } = await mockNetwork(t);
  const rejectingData = at(posts, rejecting(403));
  const absent = [rejecting(404), slowly([], ' '), json('x'.repeat(1e5))];
  for (const faulty of [
    rejectingData,
    ...absent.map((each) => at(probes, each, at(posts, down))),
  ]) {
    // With three, the 404 of one orderer does not limit the time of the others.
    const present = at(probes, json({}));
    const client = clientOf([faulty, present, present], { silenceMs: 30 });
    t.equal((await client.submitData(data)).status, 'certified');
  }
  t.equal(main.height, 5);
  await t.rejects(clientOf([rejectingData, rejectingData]).submitData(data), { code: 'no' });
});

t.test('submitData: an orderer that fails with the data comes last afterwards', async (t) => {
  const { clientOf, at, correct, takeAsked } = await mockNetwork(t);
  for (const fail of [rejecting(500), slowly([], ' '), json(null)]) {
    const orderers = [at(posts, fail), correct].map((each) => at(probes, json({}), each));
    const client = clientOf(orderers, { silenceMs: 30 });
    t.ok((await client.submitData(data, { timeoutSeconds: 0 }).catch(hasUnknownOutcome)) === true);
    t.equal((await client.submitData(data)).status, 'certified');
    t.strictSame(takeAsked(posts), [1, 2]);
  }
});

t.test('client: the rejection of one orderer is not final', async (t) => {
  const { clientOf, at, correct } = await mockNetwork(t);
  t.equal((await clientOf([rejecting(403), correct]).submit(envelope)).status, 'certified');
  t.equal((await clientOf([rejecting(404), rejecting(403), correct]).transaction(id)).id, id);
  const refusing = [rejecting(403), rejecting(503)].map((each) => at(posts, each));
  await t.rejects(clientOf(refusing, { retryMs: 100 }).submit(other), { code: 'no' });
});

t.test('client: waits for a slow orderer with a block that the others have pruned', async (t) => {
  const { clientOf, at, correct, main } = await withFiveBlocks(t);
  const [pruned, slow] = [at(/blocks/, rejecting(410)), at(/blocks/, inParts(correct))];
  const client = clientOf([pruned, pruned, pruned, slow], { silenceMs: 30 });
  t.same(await client.blockBytes(1), Uint8Array.from(main.storedBlocks[1]!));
});

t.test('evidence: has the items of all orderers, each once', async (t) => {
  const { clientOf, main } = await mockNetwork(t);
  const subject = [toUtf8('verbatim/checkpoint/1'), Uint8Array.fromHex(main.chain().genesis)];
  const [a, b] = [1, 2].map((id) => {
    const sign = (content: string) => {
      const signed = concat([...subject, new Uint8Array(8), toUtf8(content)]);
      return { signed, signature: main.signers[id - 1]!.sign(signed) };
    };
    return makeEvidence(id, 'checkpoint', [sign('this'), sign('that')], 0);
  });
  const client = clientOf([json([]), json([null]), json([a]), json([a, b])]);
  t.strictSame(await client.evidence(), [a, b]);
});

for (const [name, faulty] of Object.entries({
  'ends early': ending,
  'has only comments': slowly([], ':\n\n'),
  trickles: slowly([], 'x'),
  'has texts for blocks': slowly([], 'event: block\ndata: "idle"\n\n'),
})) {
  t.test(`blocks: leaves a stream that ${name}`, async (t) => {
    const { clientOf, at, correct, main } = await withFiveBlocks(t);
    const read = (range: object) => {
      const client = clientOf([at(/stream/, faulty), correct, correct], { silenceMs: 500 });
      return firstNumberOf(client.blocks({ ...range, stallMs: 500 }));
    };
    t.equal(await read({ from: timeOfBlock5, until: 5 }), '5');
    main.oldest = 5;
    for (const from of ['oldest', 5]) t.equal(await read({ from }), '5');
  });
}

t.test(
  'blocks: a stream that a liar holds open ends when the others have pruned its block',
  async (t) => {
    const { clientOf, at, url } = await withFiveBlocks(t);
    const event = await (
      await fetch(`${url}/v1/blocks/stream?transactions=full&from=2&until=2`)
    ).text();
    const pruned = at(/blocks/, rejecting(410, 'pruned'));
    // At last it sends a valid block, which a client that is still waiting would yield.
    const comments = Array<string>(1_000).fill(':\n\n');
    const liar = at(/stream/, slowly([...comments, event]), pruned);
    const create = () => clientOf([liar, pruned, pruned, pruned], { silenceMs: 30 });
    for (const stream of [create().blocks({ from: 2 }), create().transactionStream({ from: 2 })])
      await t.rejects<unknown>(stream.next(), { code: 'pruned' });
  },
);

t.test('blocks: an empty range ends, and a block may take longer than `stallMs`', async (t) => {
  const { clientOf, at, correct, main, url } = await withFiveBlocks(t);
  const client = clientOf([correct, correct]);
  t.equal(await firstNumberOf(client.blocks({ from: timeOfBlock5, until: 1 })), undefined);
  main.oldest = 5;
  t.equal(await firstNumberOf(client.blocks({ from: 'oldest', until: 1 })), undefined);
  const path = '/v1/blocks/stream?transactions=full&from=5&until=5';
  const events = await (await fetch(url + path)).text();
  const slow = at(
    /stream/,
    inParts(() => new Response(events)),
  );
  const blocks = clientOf([slow, slow], { silenceMs: 30 }).blocks({ from: 5, stallMs: 30 });
  t.equal(await firstNumberOf(blocks), '5');
});

t.test('blocks: one orderer does not decide which block is the latest', async (t) => {
  const { clientOf, at, correct } = await withFiveBlocks(t);
  const old: Orderer = (url, init) => correct(new URL('../0/header', url), init);
  for (const faulty of [json({ number: '999999' }), json({ number: '0' }), old])
    t.equal(await firstNumberOf(clientOf([at(/latest/, faulty), correct, correct]).blocks()), '5');
});

t.test('submitData: a repeated key goes to the orderer that may have its data', async (t) => {
  const { clientOf, at, correct, takeAsked } = await mockNetwork(t);
  const answers = [json({ id, status: 'admitted' }), rejecting(500), rejecting(500)];
  const first = at(posts, (url, init) => (answers.shift() ?? correct)(url, init));
  const client = clientOf([first, correct]);
  const submit = (idempotencyKey: string) =>
    client.submitData(data, { idempotencyKey, wait: 'admitted' });
  await submit('admitted');
  await t.rejects(submit('failed'));
  await t.rejects(submit('failed'));
  await submit('new');
  await submit('admitted');
  t.strictSame(takeAsked(posts), [1, 1, 1, 2, 1]);
});

t.test('submitList: a partial refusal counts as the first response', async (t) => {
  const { clientOf, refusing } = await mockNetwork(t);
  const full = { status: 429, code: 'pool-full' };
  const refusals = [undefined, full, full];
  const client = clientOf([refusing((sent) => sent.map(() => refusals.shift()))], {
    firstRetryMs: 0,
  });
  const statuses = (await client.submitList([envelope, other])).map(({ status }) => status);
  t.strictSame(statuses, [200, 200]);
});

t.test('blocks: an empty range ends while orderers are down, and demotes no other', async (t) => {
  const { clientOf, correct, takeAsked } = await withFiveBlocks(t);
  const range = { from: timeOfBlock5, until: 1, retryMs: 0 };
  for (const orderers of [
    [correct, correct],
    [correct, correct, down],
    [down, correct, correct],
  ]) {
    const client = clientOf(orderers);
    t.equal(await firstNumberOf(client.blocks(range)), undefined);
    await client.cluster();
    t.strictSame(takeAsked(/cluster/), [orderers.indexOf(correct) + 1]);
  }
  await t.rejects(clientOf([correct, down, down]).blocks(range).next(), /too few orderers/);
});

t.test('blocks: an orderer that catches up does not decide among few responses', async (t) => {
  const { clientOf, at, correct } = await withFiveBlocks(t);
  const behind = at(
    /latest/,
    (url, init) => correct(new URL('../0/header', url), init),
    at(/\d{16}\/header/, rejecting(404, 'no-such-block', { height: '1' })),
  );
  for (const orderers of [
    [correct, behind],
    [behind, correct, correct, down, down],
  ])
    t.equal(await firstNumberOf(clientOf(orderers).blocks({ retryMs: 0 })), '5');
});

t.test('event reader: reads events in chunks of any size, and searches each once', async (t) => {
  const text = 'é'.repeat(200);
  const bytes = toUtf8(`data: ${text}\n\n:\n\n\ndata: b\n\n`);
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
    t.same(events, [text, '', 'b']);
    t.ok(searchedLength < 2 * bytes.length);
  }
});
