/** A client sends each envelope to several orderers: one carries it, and no faulty one can suppress it. */
import t from 'tap';
import type { ItemResult } from '../../../api/port.ts';
import { toHex } from '../../../base/text.ts';
import type { OrderResult } from '../../../fabric/channels/channel.ts';
import { orderResult } from '../../../fabric/channels/order-result.ts';
import {
  type OrderList,
  pendingBytesMax,
  tooManyPending,
} from '../../../fabric/channels/pending-orders.ts';
import { orderUnlessCarried, SpareCopies } from '../../../fabric/channels/spare-copies.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { computeEnvelopeId, encodeList } from '../../../ledger/envelope.ts';
import { singleAttackPlacements } from '../../simulation/byzantine/placement.ts';
import { Scenario } from '../../simulation/scenario.ts';

const all = [0, 1, 2, 3];

/** Broadcast at each orderer of a scenario, with one connection to each. */
class Gateway {
  /** By orderer: the envelopes that it has passed to its admission, and those that it has held back. */
  counts = { admitted: [0, 0, 0, 0], spare: [0, 0, 0, 0] };
  readonly #scenario: Scenario;
  readonly #orderers = all.map((id) => this.#connect(id));

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
  }

  orderListAt(id: number): OrderList {
    return async (list) => {
      const { admission } = this.#scenario.channelOf(id);
      const result = (await admission.submit(list, { wait: 'admitted', timeoutMs: 0 }))!;
      this.counts.admitted[id]! += result.count;
      return Array.from({ length: result.count }, (_, row) =>
        orderResult(result.item(row) as ItemResult),
      );
    };
  }

  #connect(id: number): SpareCopies {
    const carriers = () => this.#scenario.channelOf(id).carriers;
    const order = this.orderListAt(id);
    const first = async (results: ReturnType<OrderList>) =>
      (await results)[0] ?? { kind: 'accepted' as const };
    return new SpareCopies({
      order: (envelope, onResult) => void first(order(encodeList([envelope]))).then(onResult),
      orderSpare: (envelope, onResult) => {
        this.counts.spare[id]!++;
        void first(orderUnlessCarried(encodeList([envelope]), carriers(), order)).then(onResult);
      },
      probe: async (envelope) => (await carriers().watch(encodeList([envelope]), 'earlier'))[0]!,
      nowMs: () => this.#scenario.now,
    });
  }

  /** Sends one envelope to one orderer. */
  order(id: number, envelope: Uint8Array): Promise<OrderResult> {
    return new Promise((resolve) => this.#orderers[id]!.order(envelope, this, resolve));
  }

  /** Sends envelopes to these orderers, each when the last is certified and answered. Returns their counts. */
  async send(count: number, ids: readonly number[]): Promise<Gateway['counts']> {
    const { clients, cluster, orderers } = this.#scenario;
    this.counts = { admitted: [0, 0, 0, 0], spare: [0, 0, 0, 0] };
    for (let sent = 0; sent < count; sent++) {
      const envelope = clients.createEnvelope();
      const envelopeId = toHex(computeEnvelopeId(nodeCrypto.sha256, envelope));
      const unanswered = new Set(ids.filter((id) => orderers[id]!.isCorrect));
      for (const id of ids.filter((id) => orderers[id]!.channel !== undefined))
        void this.order(id, envelope).then(() => unanswered.delete(id));
      const isDone = () => unanswered.size === 0 && cluster.checker.isCertified(envelopeId);
      await this.#scenario.waitUntil('the envelope is certified and answered', isDone, 1);
    }
    return this.counts;
  }
}

async function start(options?: Parameters<typeof Scenario.start>[0]) {
  const scenario = await Scenario.start(options);
  return { scenario, gateway: new Gateway(scenario) };
}

t.test(
  'spare copies: the primary carries them; if it drops them, one other orderer does',
  async (t) => {
    const { gateway, scenario } = await start();
    await gateway.send(2, all);
    t.strictSame((await gateway.send(10, all)).admitted, [10, 0, 0, 0]);
    const startMs = scenario.now;
    await gateway.send(1, [1, 2, 3]);
    t.ok(
      scenario.now - startMs < 10 * scenario.replicaOf(1).timeoutTicks + 100,
      'one view timeout',
    );
    await gateway.send(10, [1, 2, 3]);
    // The carrier is now the orderer whose wait has ended first, which depends on the phases of the ticks.
    const { admitted, spare } = await gateway.send(10, [1, 2, 3]);
    t.strictSame(admitted.toSorted(), [0, 0, 0, 10]);
    t.strictSame(spare, [0, ...admitted.slice(1).map((count) => 10 - count)]);
    t.equal(scenario.view, 0);
  },
);

t.test('spare copies: later envelopes of a connection do not overtake them', async (t) => {
  const { gateway, scenario } = await start();
  await gateway.send(3, all);
  const admitted: number[] = [];
  for (let number = 0; number < 16; number++) {
    void gateway.order(2, scenario.clients.createEnvelope()).then(() => admitted.push(number));
    // A tick has 10 ms, so these envelopes span two view timeouts.
    await scenario.advance((10 * scenario.replicaOf(2).timeoutTicks) / 8);
  }
  await scenario.waitUntil('all are answered', () => admitted.length === 16);
  t.strictSame(admitted, [...Array(16).keys()]);
});

t.test(
  'spare copies: a connection with a badly signed envelope gets no further wait',
  async (t) => {
    const { gateway, scenario } = await start({ profile: { writers: 'listed' } });
    scenario.cluster.areFaultsOver = true;
    await gateway.send(3, all);
    const before = gateway.counts.spare[2]!;
    for (let round = 0; round < 3; round++) {
      const envelope = scenario.clients.createEnvelope();
      const result = gateway.order(2, envelope.with(-1, envelope.at(-1)! ^ 1));
      await scenario.advance(2_000);
      t.equal((await result).kind, 'unauthorised');
    }
    t.equal(gateway.counts.spare[2], before + 1);
  },
);

t.test('spare copies: the envelopes that wait behind one are bounded', async (t) => {
  const accepted = { kind: 'accepted' } as const;
  const answers: ((result: typeof accepted) => void)[] = [];
  const copies = new SpareCopies({
    order: (_, onResult) => onResult(accepted),
    orderSpare: (_, onResult) => answers.push(onResult),
    probe: async () => true,
    nowMs: () => 0,
  });
  const order = (bytes = 1) =>
    new Promise((resolve) => copies.order(new Uint8Array(bytes), t, resolve));
  await Promise.all([order(), order()]);
  await new Promise(setImmediate);
  const [first, second] = [order(), order()];
  // No other orderer has carried the first, so that later envelopes are no spare copies.
  answers[0]!(accepted);
  await first;
  const follower = order(pendingBytesMax);
  t.strictSame(await order(), { kind: 'unavailable', why: tooManyPending });
  answers[1]!(accepted);
  t.strictSame(await Promise.all([second, follower]), [accepted, accepted]);
});

t.test('spare copies: the client of one orderer never waits for another', async (t) => {
  const { gateway } = await start();
  t.strictSame(await gateway.send(30, [2]), { admitted: [0, 0, 30, 0], spare: [0, 0, 0, 0] });
});

t.test('spare copies: after a crash of the primary, its successor carries them', async (t) => {
  const { gateway, scenario } = await start();
  await gateway.send(3, all);
  scenario.orderers[0]!.kill();
  await gateway.send(20, [1, 2, 3]);
  t.equal(scenario.view, 1);
  t.strictSame((await gateway.send(10, [1, 2, 3])).admitted, [0, 10, 0, 0]);
});

t.test(
  'spare copies: each envelope of a list has its own result, and only equal bytes count',
  async (t) => {
    const { gateway, scenario } = await start();
    const create = () => scenario.clients.createEnvelope();
    const [carried, dropped, original] = [create(), create(), create()];
    const forged = original.with(-1, original.at(-1)! ^ 1);
    const list = encodeList([dropped, carried, Uint8Array.of(1), forged]);
    const results = orderUnlessCarried(
      list,
      scenario.channelOf(2).carriers,
      gateway.orderListAt(2),
    );
    void gateway.orderListAt(0)(encodeList([carried, original]));
    await scenario.advance(2_000);
    t.strictSame(
      (await results).map((result) => result?.kind),
      [undefined, 'ordered', 'invalid', 'ordered'],
    );
    t.equal(gateway.counts.admitted[2], 3);
  },
);

t.test('spare copies: those that arrive after their decision are not admitted', async (t) => {
  const { gateway, scenario } = await start({ profile: { writers: 'listed' } });
  scenario.cluster.areFaultsOver = true;
  const late = Array.from({ length: 8 }, () => scenario.clients.createEnvelope());
  void gateway.orderListAt(0)(encodeList(late));
  await scenario.advance(500);
  const forged = late[7]!.with(-1, late[7]!.at(-1)! ^ 1);
  const kinds: string[] = [];
  for (const envelope of [...late.slice(0, 7), forged]) {
    void gateway.order(2, envelope).then(({ kind }) => kinds.push(kind));
    await scenario.advance(10);
  }
  await scenario.waitUntil('all are answered', () => kinds.length === 8);
  t.strictSame(kinds, [...Array(7).fill('ordered'), 'unauthorised']);
  t.equal(gateway.counts.admitted[2], 3, 'the first, the probe, and the one with other bytes');
});

t.test('spare copies: the end of an epoch ends their wait', async (t) => {
  const { scenario } = await start();
  const channel = scenario.channelOf(2);
  const watch = () =>
    channel.carriers.watch(encodeList([scenario.clients.createEnvelope()]), 'all');
  const before = watch();
  channel.retire();
  t.strictSame(await Promise.all([before, watch()]), [[false], [false]]);
});

t.test('spare copies: no strategy of a Byzantine primary suppresses an envelope', async (t) => {
  for (const placement of singleAttackPlacements('byzantine')) {
    const [attack = '', role] = placement.split('@');
    if (role !== 'primary') continue;
    const { gateway } = await start({ profile: { byzantine: new Map([[0, attack]]) } });
    await t.resolves(gateway.send(6, all), attack);
    await t.resolves(gateway.send(2, [1, 2, 3]), `${attack}, which also drops envelopes`);
  }
});
