/** The orderers of one schedule: one liar of four or two of seven, and a second condition among the correct ones. */
import { randomBytes } from 'node:crypto';
import type { Fetch } from '../../../client/transport/fetch.ts';
import { transactionIdOf, Writer } from '../../support/fake-port.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { TwinChain } from '../../support/twin-chain.ts';
import { Liar, type Pace } from './liar.ts';
import { ModelChain } from './model-chain.ts';
import { answer, type ModelRequest, type Reply, type View } from './model-orderer.ts';
import { VirtualTime } from './virtual-time.ts';

export const conditions = [
  'none',
  'slow',
  'cut off',
  'outage',
  'lasting outage',
  'pruning',
  'restart',
] as const;
export type Condition = (typeof conditions)[number];

/** The second one signs the transactions for which lists filter. */
export const writers = [new Writer(), new Writer()] as const;
/** Longer than the time for which the client repeats a request. */
export const outageMs = 36_000;

function append(chain: TwinChain, ...writerRows: readonly (readonly number[])[]): TwinChain {
  for (const rows of writerRows)
    chain.append(rows.map((row) => writers[row]!.envelope(randomBytes(4))));
  return chain;
}

/** `abandoned`: the chain that a restart has left behind. */
function createChains(n: number) {
  const first = new TwinChain({ n, hardened: true, tickMs: 1_000 }).reconfigure({
    settings: { proofs: true },
  });
  const backup = append(append(first, [0, 1], [0], [0], [1, 0, 1]).reconfigure(), [0]);
  return {
    plain: append(backup.fork(), [1], [0, 0], [1, 1]),
    restarted: append(backup.fork().restart(), [1], [0, 0], [1, 1]),
    abandoned: append(backup.fork(), [0, 1], [1], [0], [1], [1]),
  };
}

const chainsBySize = new Map<number, ReturnType<typeof createChains>>();

export class World {
  readonly random: SeededRandom;
  readonly time: VirtualTime;
  readonly condition: Condition;
  readonly urls: readonly string[];
  /** The chain of the correct orderers, and one with which only the liars answer. */
  readonly twin: TwinChain;
  readonly abandoned: ModelChain | undefined;
  /** Below this block, a correct orderer has pruned. From it on, all have the blocks. */
  readonly oldest: number;
  /** The IDs of the envelopes that a correct orderer has admitted. */
  readonly admitted = new Set<string>();
  readonly #liars = new Map<number, Liar>();
  readonly #views = new Map<number, View>();
  readonly #delaysMs = new Map<number, number>();

  constructor(seed: bigint) {
    const random = new SeededRandom(seed, 'world');
    const n = random.chance(0.75) ? 4 : 7;
    const chains = chainsBySize.get(n) ?? chainsBySize.set(n, createChains(n)).get(n)!;
    this.random = random;
    this.time = new VirtualTime(new SeededRandom(seed, 'nonces'));
    this.condition = random.pick(conditions);
    const { condition } = this;
    this.twin = (condition === 'restart' ? chains.restarted : chains.plain).fork();
    this.abandoned = condition === 'restart' ? new ModelChain(chains.abandoned.blocks) : undefined;
    this.oldest = condition === 'pruning' ? 4 : 0;
    const ids = Array.from({ length: n }, (_, row) => row + 1);
    this.urls = ids.map((id) => `http://orderer${id}`);
    // A liar does most harm where the client asks first.
    const firstLiar = random.chance(0.8) ? 1 : 1 + random.below(n - 1);
    const liarIds = ids.slice(firstLiar - 1).slice(0, n === 4 ? 1 : 2);
    const correct = ids.filter((id) => !liarIds.includes(id));
    const oldChain = new ModelChain(this.twin.blocks.slice(0, 3 + random.below(7)));
    const areAllSlow = random.chance(0.6);
    for (const [row, id] of correct.entries()) {
      const isCutOff = condition === 'cut off' && row === 0;
      const order = (envelopes: readonly Uint8Array[]): void => {
        for (const envelope of envelopes) this.admitted.add(transactionIdOf(envelope));
        if (!isCutOff) this.order(envelopes);
      };
      const oldest = row === 0 || random.chance(0.7) ? this.oldest : this.oldest / 2;
      this.#views.set(id, {
        id,
        oldest,
        isCutOff,
        refusesReads: true,
        order,
        chain: () => (isCutOff ? oldChain : this.chain),
      });
      if (condition === 'slow' && (areAllSlow || row === 0)) this.#delaysMs.set(id, 2_500);
    }
    const falseOldest = 5 + random.below(6);
    for (const id of liarIds) {
      const truth = {
        id,
        oldest: this.oldest,
        isCutOff: false,
        refusesReads: false,
        chain: () => this.chain,
        order: this.order.bind(this),
      };
      // In its false views it drops what is submitted.
      const views: View[] = [
        truth,
        { ...truth, chain: () => oldChain, order() {} },
        { ...truth, oldest: falseOldest, order() {} },
        { ...truth, oldest: 0, chain: () => this.abandoned ?? oldChain, order() {} },
      ];
      this.#liars.set(id, new Liar(seed, views));
    }
  }

  get chain(): ModelChain {
    return new ModelChain(this.twin.blocks);
  }

  order(envelopes: readonly Uint8Array[]): void {
    if (envelopes.length > 0) this.twin.append(envelopes);
  }

  describe(): string {
    const lies = [...this.#liars.values()].flatMap((liar) => [...liar.lies]);
    return `${this.urls.length} orderers, liars ${[...this.#liars.keys()]}, ${this.condition}; ${[...new Set(lies)].join('; ')}`;
  }

  readonly fetch: Fetch = async (url, { headers = {}, body, signal }) => {
    const { hostname, pathname, searchParams } = new URL(url);
    const id = Number(hostname.replace('orderer', ''));
    const sleep = (ms: number) => this.time.sleep(ms, signal);
    const query = Object.fromEntries(searchParams);
    const request: ModelRequest = {
      path: pathname.replace('/v1/', ''),
      query,
      headers,
      body,
      sleep,
    };
    const liar = this.#liars.get(id);
    const isOut =
      this.condition === 'lasting outage' ||
      (this.condition === 'outage' && this.time.nowMs < outageMs);
    if (isOut && liar === undefined)
      throw new TypeError('fetch failed', { cause: { code: 'ECONNREFUSED', syscall: 'connect' } });
    await sleep(this.#delaysMs.get(id) ?? (liar ? 1 : 5));
    const [reply, pace] = (await liar?.answer(request)) ?? [
      await answer(this.#views.get(id)!, request),
      { delayMs: 0 },
    ];
    if (pace.delayMs > 0) await sleep(pace.delayMs);
    const type = reply.status < 300 ? headers['accept']! : 'application/problem+json';
    const head = {
      status: reply.status,
      headers: { 'content-type': type, ...(reply.link && { link: reply.link }) },
    };
    const isWhole = reply.events === undefined && pace.filler === undefined;
    const whole = reply.bytes ?? JSON.stringify(reply.json);
    return new Response(isWhole ? whole : ReadableStream.from(send(reply, pace, sleep)), head);
  };
}

async function* send(
  { events }: Reply,
  { filler, eventGapMs = 1 }: Pace,
  sleep: ModelRequest['sleep'],
) {
  for (; filler !== undefined; await sleep(1_000)) yield Buffer.from(filler);
  for await (const { event, data } of events ?? []) {
    await sleep(eventGapMs);
    yield Buffer.from(
      event === 'comment'
        ? ': heartbeat\n\n'
        : `event: ${event}\ndata: ${JSON.stringify(data)}\n\n`,
    );
  }
}
