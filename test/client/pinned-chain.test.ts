/** A client without `trust` takes the block 0 on which enough orderers agree, and verifies all answers against it. */
import t from 'tap';
import { Client } from '../../client/client.ts';
import { transactionIdOf, Writer } from '../support/fake-port.ts';
import { down, json, mockNetwork, type Orderer, rejecting } from './mock-network.ts';

const writer = new Writer();
const posts = /^POST/;
const outcomeOf = (call: Promise<unknown>) => call.catch(({ outcome }) => outcome ?? 'refused');

t.test(
  'client: without trust, a transaction that a liar has dropped is not certified',
  async (t) => {
    const { main, at, correct, optionsOf } = await mockNetwork(t);
    main.extend(writer.envelope('earlier'));
    for (const number of ['1', '99']) {
      const envelope = writer.envelope(number);
      const id = transactionIdOf(envelope);
      const liar = at(posts, json({ id, status: 'certified', block: { number, index: 0 } }));
      const clientWith = (other: Orderer) =>
        new Client({ ...optionsOf([liar, other, other, other]), retryMs: 0 });
      const full = at(posts, rejecting(503, 'pool-full'));
      t.equal(await outcomeOf(clientWith(full).submit(envelope)), 'unknown');
      t.equal(await outcomeOf(clientWith(full).submitData('data')), 'refused');
      const next = `${main.height}`;
      t.equal((await clientWith(correct).submit(envelope)).block?.number, next);
      t.equal((await main.transaction(id))?.status, 'certified');
    }
  },
);

t.test('client: without trust, a liar invents neither data nor a transaction', async (t) => {
  const { main, at, correct, optionsOf } = await mockNetwork(t);
  const envelope = writer.envelope('pay 10');
  main.extend(envelope);
  const liar = at(/transactions\//, ({ pathname }) => {
    const [id, block] = [pathname.split('/').at(-1), { number: '1', index: 0 }];
    return Response.json({ id, status: 'certified', block, data: 'pay 99' });
  });
  const create = () => new Client(optionsOf([liar, correct, correct, correct]));
  t.equal((await create().transaction(transactionIdOf(envelope), 'text')).data, 'pay 10');
  await t.rejects(create().transaction('0'.repeat(64), 'text'), { code: 'no-such-transaction' });
});

t.test('client: without trust, the block 0 of one orderer is not taken', async (t) => {
  const [own, other] = [await mockNetwork(t), await mockNetwork(t)];
  const { correct, optionsOf, main } = own;
  const client = new Client(optionsOf([other.correct, correct, correct, correct]));
  t.equal((await client.header(0)).hash, main.chain().genesis);
  for (const orderers of [
    [other.correct, correct],
    [other.correct, down, down, down],
  ]) {
    const undecided = new Client({ ...optionsOf(orderers), retryMs: 0 });
    for (const call of [() => undecided.header(0), () => undecided.submit(writer.envelope('a'))])
      await t.rejects<unknown>(call(), /too few orderers confirm which block 0/);
  }
  t.strictSame(own.takeAsked(posts), []);
});

t.test('client: another network at the same addresses is refused, and gets no data', async (t) => {
  const [own, other] = [await mockNetwork(t), await mockNetwork(t)];
  const foreign = writer.envelope('foreign');
  other.main.extend(foreign);
  const orderers = Array.from({ length: 4 }, () => own.correct);
  const client = new Client({ ...own.optionsOf(orderers), retryMs: 0 });
  let nowMs = performance.now();
  t.intercept(performance, 'now', { value: () => nowMs });
  await client.chain();
  orderers.fill(other.correct);
  const submissions = {
    submit: () => client.submit(writer.envelope('a')),
    submitList: () => client.submitList([writer.envelope('b')]),
    submitData: () => client.submitData('c'),
    submitAndProve: () => client.submitAndProve({ signer: writer.signer, data: 'd' }),
  };
  const reads = {
    chain: () => client.chain(),
    block: () => client.block(0),
    transaction: () => client.transaction(transactionIdOf(foreign)),
    stream: () => client.blocks({ from: 1, retryMs: 0 }).next(),
  };
  // The last survey is still recent, so this envelope is sent.
  t.equal(await outcomeOf(submissions.submit()), 'unknown');
  own.takeAsked(posts);
  nowMs += 60_000;
  for (const [name, call] of Object.entries({ ...reads, ...submissions }))
    t.equal(await outcomeOf(call()), 'refused', name);
  t.strictSame(own.takeAsked(posts), []);
  orderers.fill(down, 2);
  t.equal(await outcomeOf(submissions.submit()), 'unknown', 'also if only two of them respond');
  orderers.fill(own.correct);
  t.equal((await submissions.submit()).status, 'certified');
});

t.test('client: a writer that may not read needs two orderers for a place', async (t) => {
  const { at, correct, optionsOf, takeAsked } = await mockNetwork(t);
  const closed = (orderer: Orderer) => at(posts, orderer, rejecting(401, 'no-credentials'));
  const submitAt = (...orderers: Orderer[]) =>
    new Client({ ...optionsOf(orderers.map(closed)), retryMs: 0 }).submit(writer.envelope('a'));
  await t.rejects(submitAt(correct), { code: 'no-credentials', message: /several orderers/ });
  t.strictSame(takeAsked(posts), []);
  t.equal(await outcomeOf(submitAt(correct, down)), 'unknown');
  t.equal((await submitAt(correct, correct)).block?.number, '2');
});

t.test(
  'client: a writer that may not read does not wait for the survey of a silent orderer',
  async (t) => {
    const { at, correct, clientOf, requests } = await mockNetwork(t);
    const attachingNothing: Orderer = (url, init) =>
      correct(url, { ...init, headers: { ...init.headers, prefer: '' } });
    const closed = at(posts, attachingNothing, rejecting(401, 'no-credentials'));
    const orderers = [closed, closed, closed, closed];
    // This is longer than the patience of a survey.
    const client = clientOf(orderers, { silenceMs: 11_000 });
    await client.submit(writer.envelope('a'));
    const gate = Promise.withResolvers<void>();
    orderers[3] = (url, init) => gate.promise.then(() => closed(url, init));
    const now = performance.now.bind(performance);
    t.intercept(performance, 'now', { value: () => now() + 60_000 });
    t.equal((await client.submit(writer.envelope('b'))).status, 'certified');
    t.equal(requests.findLast(({ id }) => id === 4)!.init.signal!.aborted, false);
    gate.resolve();
  },
);

t.test('client: the place that one orderer names is no part of an admission', async (t) => {
  const { at, correct, optionsOf } = await mockNetwork(t, { sealing: 'by hand' });
  const envelope = writer.envelope('a');
  const id = transactionIdOf(envelope);
  const claim = json({ id, status: 'certified', block: { number: '7', index: 0 } });
  const liar = at(posts, claim, at(/blocks\/7/, rejecting(410, 'pruned')));
  const client = new Client(optionsOf([liar, correct, correct, correct]));
  t.strictSame(await client.submit(envelope, { wait: 'admitted' }), {
    id,
    status: 'admitted',
    duplicate: false,
  });
});
