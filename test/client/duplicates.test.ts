/** A write is a `duplicate` only if an earlier request of the application has been ordered. */
import t from 'tap';
import { Client } from '../../client/client.ts';
import { Writer } from '../support/fake-port.ts';
import { mockNetwork, type Orderer, silent } from './mock-network.ts';

const writer = new Writer();
const envelope = writer.envelope('a');
const order = { idempotencyKey: 'order-17', timeoutSeconds: 1 };
const posts = /^POST/;

const writes: Record<string, (client: Client) => Promise<{ readonly duplicate?: boolean }>> = {
  submit: (client) => client.submit(envelope),
  submitList: async (client) => (await client.submitList([envelope]))[0]!,
  submitData: (client) => client.submitData('a', order),
  submitAndProve: (client) =>
    client.submitAndProve({ signer: writer.signer, idempotencyKey: 'order-17', data: 'a' }),
  'submitAndProve without a signer': (client) => client.submitAndProve({ ...order, data: 'a' }),
};

for (const [name, write] of Object.entries(writes)) {
  t.test(`${name}: a slow orderer makes no duplicate, and a repeat is one`, async (t) => {
    const { main, at, correct, optionsOf } = await mockNetwork(t, { proofs: true });
    let first: Promise<unknown> | undefined;
    /** The first request is ordered, and gets no response. */
    const slowOnce: Orderer = async (url, init) => {
      if (first !== undefined) return first.then(() => correct(url, init));
      first = Promise.resolve(correct(url, { ...init, signal: new AbortController().signal }));
      return silent(url, init);
    };
    const options = optionsOf(Array.from({ length: 4 }, () => at(posts, slowOnce)));
    t.equal((await write(new Client({ ...options, silenceMs: 200 }))).duplicate, false);
    t.equal((await write(new Client(options))).duplicate, true);
    t.equal(main.height, 2);
  });

  t.test(`${name}: the word of an orderer does not decide on a duplicate`, async (t) => {
    const { at, correct, optionsOf } = await mockNetwork(t, { proofs: true });
    const liar = at(posts, async (url, init) => {
      const response = await correct(url, init);
      const text = (await response.text()).replace(
        /(?<="duplicate":)\w+/,
        (is) => `${is !== 'true'}`,
      );
      return new Response(text, response);
    });
    const options = optionsOf([liar, correct, correct, correct]);
    t.equal((await write(new Client(options))).duplicate, false);
    t.equal((await write(new Client(options))).duplicate, true);
  });
}

t.test('submit: of the calls with one envelope, only the first is no duplicate', async (t) => {
  const { correct, clientOf } = await mockNetwork(t);
  const client = clientOf([correct, correct, correct, correct]);
  const results = await Promise.all([1, 2, 3].map(() => client.submit(envelope)));
  results.push(await client.submit(envelope));
  t.strictSame(
    results.map(({ duplicate }) => duplicate),
    [false, true, true, true],
  );
});

t.test('submit: a call that has left before it was sent makes no duplicate', async (t) => {
  const { correct, clientOf } = await mockNetwork(t);
  const client = clientOf([correct, correct, correct, correct]);
  const stop = new AbortController();
  const left = client.submit(envelope, { signal: stop.signal }).catch((reason) => reason);
  const others = Promise.all([1, 2].map(() => client.submit(envelope)));
  stop.abort('enough');
  t.equal(await left, 'enough');
  t.strictSame(
    (await others).map(({ duplicate }) => duplicate),
    [false, true],
  );
});
