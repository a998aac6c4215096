/** From whom, when and how often a missing batch is requested. */
import t from 'tap';
import { createBatch, createReplica } from './replica.ts';

/** Attestations of batches that do not exist. */
const invented = (count: number) =>
  Array.from({ length: count }, (_, index) => ({
    ...createBatch().attestation,
    number: 100 + index,
    digest: `${index}`,
  }));

t.test(
  'batch fetcher: holders are asked in turn, the primary first and the origin last (S7, X12)',
  async (t) => {
    const { payload, tick, asked } = createReplica();
    payload.fetch([createBatch().reference], [3, 2, 1], false);
    const counts = Array.from({ length: 6 }, () => {
      tick();
      return asked().length;
    });
    t.strictSame(counts, [0, 1, 1, 2, 2, 3], 'after the time for a push, and for each response');
    t.strictSame(asked(), [0, 2, 3]);
    tick(200);
    t.ok(asked().length < 20 && !payload.isBusy, 'the requests end when the core needs it no more');
  },
);

t.test(
  'batch fetcher: the push of an origin is not awaited after its last batch was fetched',
  async (t) => {
    const { payload, push, respond, tick, asked } = createReplica();
    const need = (origin: number, number: number) => {
      const created = createBatch({ origin, number });
      payload.fetch([created.reference], [], false);
      return created;
    };
    respond(0, need(3, 1));
    need(2, 1);
    push({ origin: 2, number: 1 });
    need(2, 2);
    t.strictSame(asked(), []);
    need(3, 2);
    t.strictSame(asked(), [0]);
    tick(100);
    const count = asked().length;
    need(3, 3);
    t.equal(asked().length, count, 'for a second');
  },
);

t.test('batch fetcher: nor is the push of an origin awaited whose last one was late', async (t) => {
  const { payload, push, tick, asked } = createReplica();
  payload.fetch([createBatch().reference], [], false);
  tick();
  push();
  t.strictSame(asked(), []);
  payload.fetch([createBatch({ number: 2 }).reference], [], false);
  t.strictSame(asked(), [0]);
});

t.test('batch fetcher: a batch is requested from a replica that offers it (M51)', async (t) => {
  const { payload, tick, asked } = createReplica();
  const { attestation } = createBatch();
  payload.onAttestation(3, attestation);
  payload.onAttestation(2, attestation);
  tick(2);
  t.strictSame(asked(), [2]);
  tick(1000);
  t.equal(asked().length, 30, 'an offer is given up');
  t.notOk(payload.isBusy);
});

t.test(
  'batch fetcher: a faulty replica uses up neither the offers nor the requests of another',
  async (t) => {
    const { payload, tick, asked } = createReplica();
    const { attestation } = createBatch();
    payload.onAttestation(3, { ...attestation, number: 1_000_000 });
    for (const offer of invented(5000)) payload.onAttestation(3, offer);
    payload.onAttestation(2, attestation);
    tick(2);
    t.strictSame(asked(), [2, ...Array(256).fill(3)]);
    tick(3000);
    t.equal(asked().filter((holder) => holder === 3).length, 1023 * 30);
  },
);

t.test('batch fetcher: needed batches are requested before offered ones', async (t) => {
  const { payload, respond, tick, asked, votable } = createReplica({ verify: 'none' });
  for (const offer of invented(1000)) payload.onAttestation(0, offer);
  const needed = createBatch({ origin: 2 });
  payload.fetch([needed.reference], [], false);
  tick(2);
  t.strictSame(asked(), Array(256).fill(0), 'its origin need not be asked instead');
  respond(0, needed);
  t.ok(votable.includes(`batches ${needed.digest}`));
});

t.test('batch fetcher: a push without room is requested when there is room', async (t) => {
  const { payload, push, tick, order, asked } = createReplica({ verify: 'none' });
  const [first] = Array.from({ length: 17 }, (_, index) => push({ number: 1 + index }).reference);
  tick(1000);
  t.strictSame(asked(), []);
  order(1, first!);
  payload.life.onAppended([first!], 1);
  tick();
  t.strictSame(asked(), [3]);
});

t.test(
  'batch fetcher: a needed batch is votable as soon as its number has taken effect',
  async (t) => {
    const { payload, tick, effective, votable, asked } = createReplica();
    const { reference, digest } = createBatch();
    payload.fetch([reference], [0], false);
    effective.add(reference.number);
    tick(5);
    t.strictSame({ votable, asked: asked() }, { votable: [`any ${digest}`], asked: [] });
  },
);

t.test(
  'batch fetcher: a holder that is not connected is skipped, and its offer is given up',
  async (t) => {
    const { payload, tick, asked } = createReplica({ disconnected: 0 });
    payload.fetch([createBatch().reference], [2], false);
    payload.onAttestation(0, createBatch({ number: 2 }).attestation);
    tick(2);
    t.strictSame(asked(), [2]);
    tick(1000);
    t.notOk(payload.isBusy);
  },
);

t.test('batch fetcher: a batch does not answer the request for its alias', async (t) => {
  for (const alias of [{ origin: 2 }, { incarnation: 2 }, { number: 2 }]) {
    const { payload, push, tick, asked, votable } = createReplica({ verify: 'none' });
    const { reference, digest } = createBatch();
    payload.fetch([{ ...reference, ...alias }], [0], false);
    t.equal(push().digest, digest);
    tick(3);
    t.strictSame({ votable, asked: asked() }, { votable: [], asked: [0] });
  }
});

t.test(
  'batch fetcher: an offer puts no replica before the primary, and all are asked in the end',
  async (t) => {
    const { payload, tick, asked } = createReplica({ n: 5 });
    const { reference, attestation } = createBatch();
    payload.fetch([reference], [0], false);
    payload.onAttestation(4, attestation);
    tick(8);
    t.strictSame(asked(), [0, 3, 2, 4]);
  },
);

t.test('batch fetcher: the primary asks b holders at once if the first is silent', async (t) => {
  for (const [primary, expected] of [
    [1, [6, 5, 4, 2]],
    [0, [6, 5]],
  ] as const) {
    const { payload, tick, asked } = createReplica({ n: 10, primary });
    for (const holder of [0, 2, 4, 5, 6]) payload.onAttestation(holder, createBatch().attestation);
    tick(4);
    t.strictSame(asked(), expected);
  }
});

t.test(
  'batch fetcher: the limit of a holder does not apply to what b+1 replicas offer',
  async (t) => {
    const { payload, log } = createReplica();
    for (const holder of [0, 2])
      for (const offer of invented(1024))
        payload.onAttestation(holder, { ...offer, digest: `${holder} ${offer.digest}` });
    const { attestation } = createBatch();
    const twoRefusals = /^(batch not fetched: too many batches.*\n?){2}$/;
    payload.onAttestation(0, { ...attestation, incarnation: 2 });
    payload.onAttestation(2, attestation);
    t.match(log.join('\n'), twoRefusals, 'an offer under another ID does not count');
    payload.onAttestation(0, attestation);
    t.match(log.join('\n'), twoRefusals);
  },
);

t.test(
  'batch fetcher: an offer is not given up while other batches of its origin arrive',
  async (t) => {
    const { payload, respond, tick, asked } = createReplica();
    payload.onAttestation(2, createBatch().attestation);
    for (let round = 0; round < 40; round++) {
      const other = createBatch({ number: 2 + round });
      payload.fetch([other.reference], [], false);
      respond(0, other);
      tick(2);
    }
    t.equal(asked().filter((holder) => holder === 2).length, 40);
  },
);

t.test('batch fetcher: a false size neither delays nor displaces the true one', async (t) => {
  const { payload, respond, tick, asked, votable } = createReplica({ verify: 'none' });
  const created = createBatch();
  payload.fetch([created.reference], [2], true);
  payload.fetch([{ ...created.reference, bytes: 2 ** 32 - 1 }], [2], false);
  tick(4);
  t.strictSame(asked(), [0, 0, 2, 2]);
  respond(2, created);
  t.ok(votable.includes(`batches ${created.digest}`));
});

t.test('batch fetcher: a false size delays an offer little, and not at the primary', async (t) => {
  for (const [primary, ticks] of [
    [0, 4],
    [1, 2],
  ] as const) {
    const { payload, tick, asked } = createReplica({ primary });
    const { reference, attestation } = createBatch();
    payload.fetch([{ ...reference, bytes: 2 ** 32 - 1 }], [0, 2], false);
    payload.onAttestation(2, attestation);
    tick(ticks);
    t.strictSame(asked(), [0, 2]);
  }
});

t.test('batch fetcher: a holder gets twice the time that two have lately needed', async (t) => {
  const { payload, respond, tick, asked } = createReplica({ verify: 'none' });
  const [first, second] = [1, 2].map((number) =>
    createBatch({ number, envelopes: Buffer.alloc(20_000, number) }),
  );
  payload.fetch([first!.reference], [2], false);
  tick(4);
  respond(0, first!);
  tick(10);
  respond(2, first!);
  t.strictSame(asked(), [0, 2]);
  payload.fetch([second!.reference], [2], false);
  tick(3);
  t.strictSame(asked(), [0, 2, 0], 'the faster one took 20 ms');
  tick();
  t.strictSame(asked(), [0, 2, 0, 2]);
});

t.test('batch fetcher: an offer outlasts an abandoned proposal with its batch', async (t) => {
  const { payload, asked, tick } = createReplica();
  const created = createBatch();
  payload.fetch([created.reference], [], false);
  tick(49);
  payload.onAttestation(2, created.attestation);
  const before = asked().length;
  tick(5);
  t.strictSame(asked().slice(before), [2, 2]);
});
