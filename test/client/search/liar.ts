/**
 * A liar without a script. For each kind of request it draws what it does, and sticks to that: from which chain it answers,
 * which members it changes, adds or drops, and how slowly it sends. Two liars with one seed tell the same lies.
 */
import { SeededRandom } from '../../support/seeded-random.ts';
import {
  answer,
  type ModelRequest,
  problem,
  type Reply,
  type StreamEvent,
  type View,
} from './model-orderer.ts';

/** `filler`: sent every second without end, in place of the body. `eventGapMs`: before each event of a stream. */
export type Pace = {
  readonly delayMs: number;
  readonly filler?: string;
  readonly eventGapMs?: number;
};

const memberNames = [
  ...[
    'id',
    'status',
    'duplicate',
    'block',
    'number',
    'index',
    'hash',
    'time',
    'problem',
    'code',
    'outcome',
    'oldest',
  ],
  ...[
    'height',
    'data',
    'client',
    'kind',
    'writers',
    'count',
    'configBlock',
    'hasOtherData',
    'stage',
    'error',
    'more',
  ],
];
const stages = ['admitted', 'decided', 'certified'];
const refusals = [
  [404, 'no-such-block'],
  [404, 'no-such-transaction'],
  [404, 'not-logged'],
  [404, 'not-found'],
  [410, 'pruned'],
  [403, 'not-a-writer'],
  [409, 'identity-conflict'],
  [409, 'idempotency-conflict'],
  [413, 'too-large'],
  [503, 'too-large'],
  [503, 'catching-up'],
  [503, 'pool-full'],
] as const;

/** Requests of one kind differ only in numbers, names and parameters. */
const kindOf = ({ path, body }: ModelRequest): string =>
  `${body ? 'POST' : 'GET'} ${path.replace(/[\da-f]{64}|\d{4}-[^/]*|\d{1,3}\b/g, '*')}`;

export class Liar {
  readonly #seed: bigint;
  readonly #views: readonly View[];
  /** The share of the kinds of requests to which it lies. A liar that always lies would soon not be asked any more. */
  readonly #share: number;
  readonly lies = new Set<string>();

  /** `views`: the true one, and false ones such as an old or an abandoned chain. */
  constructor(seed: bigint, views: readonly View[]) {
    this.#seed = seed;
    this.#views = views;
    this.#share = new SeededRandom(seed, 'share').pick([0.3, 0.6, 1]);
  }

  async answer(request: ModelRequest): Promise<readonly [Reply, Pace]> {
    const kind = kindOf(request);
    const random = new SeededRandom(this.#seed, kind);
    const isLying = random.chance(this.#share);
    const draw = (name: string, probability: number): boolean =>
      isLying && random.chance(probability) && Boolean(this.lies.add(`${kind}: ${name}`));
    // One false view serves all kinds, so that the lies fit together.
    const usual = new SeededRandom(this.#seed, 'view').pick(this.#views.slice(1));
    const view = draw('another chain', 0.5)
      ? random.chance(0.7)
        ? usual
        : random.pick(this.#views)
      : this.#views[0]!;
    const numberOf = () => `${random.below(view.chain().blocks.length + 1)}`;
    const other = { ...request, path: request.path.replace(/(?<=^blocks\/)(?!st)[^/]+/, numberOf) };
    const shifted = {
      ...other,
      query: { ...request.query, ...(request.query['from'] && { from: numberOf() }) },
    };
    let reply = await answer(view, draw('another question', 0.2) ? shifted : request);
    if (request.body !== undefined && draw('a made-up place', 0.5)) {
      const { block } = random.pick(view.chain().transactions);
      const place = random.pick([block, { number: `${view.chain().blocks.length}`, index: 0 }]);
      const placed = (item: object, status: unknown) => ({
        id: Object(item).id,
        status,
        duplicate: false,
        block: place,
      });
      const { json } = reply;
      reply = {
        status: 200,
        json: Array.isArray(json)
          ? json.map((item) => placed(item, 200))
          : placed(json as object, 'certified'),
      };
    }
    const prefer = request.headers['prefer'];
    if (prefer !== undefined && reply.status === 200 && draw('another attachment', 0.5)) {
      const { transactions } = view.chain();
      const named = transactions.find(({ block }) => block === Object(reply.json).block);
      const attached = await view.chain().attachment(named ?? random.pick(transactions), prefer);
      reply = { ...reply, json: { ...Object(reply.json), attached } };
    }
    if (draw('a refusal', 0.15)) {
      const [status, code] = random.pick(refusals);
      const isList = Array.isArray(reply.json) && request.body !== undefined;
      const items =
        isList &&
        (reply.json as object[]).map((item) => ({
          ...item,
          status,
          problem: { code, detail: code },
        }));
      reply = items
        ? { status: 200, json: items }
        : problem(status, code, { id: Object(reply.json).id });
    }
    // Whatever the chain has, it says that there is nothing to send yet.
    if (request.path.endsWith('/stream') && draw('a stream that is held open', 0.4)) {
      const pace = random.pick([{ filler: ':\n\n' }, { filler: ':' }, { eventGapMs: 1e9 }]);
      return [
        { status: 200, events: comments() },
        { delayMs: 0, ...pace },
      ];
    }
    while (draw('a false member', 0.45)) reply = falsify(reply, view, random);
    const pace: Pace = draw('slow', 0.25)
      ? random.pick([
          { delayMs: 1_900 },
          { delayMs: 1e9 },
          { delayMs: 0, filler: ' ' },
          { delayMs: 0, filler: ' '.repeat(2_000) },
          { delayMs: 0, filler: ':\n\n' },
          { delayMs: 0, eventGapMs: 1_900 },
        ])
      : { delayMs: 0 };
    return [reply, pace];
  }
}

async function* comments(): AsyncGenerator<StreamEvent> {
  for (;;) yield { event: 'comment' };
}

function falsify(reply: Reply, view: View, random: SeededRandom): Reply {
  const { json, bytes, events, link } = reply;
  if (link !== undefined && random.chance(0.3))
    return {
      ...reply,
      link: random.pick([undefined, link.replace(/\d+/g, () => `${random.below(12)}`)]),
    };
  if (events !== undefined) return { ...reply, events: falsifyEvents(events, view, random) };
  if (bytes === undefined)
    return { ...reply, json: falsifyMember(structuredClone(json), view, random) };
  const changed = Buffer.from(bytes);
  const at = random.below(changed.length);
  changed[at]! ^= 1;
  return {
    ...reply,
    bytes: random.pick([changed, changed.subarray(0, at), Buffer.concat([changed, changed])]),
  };
}

async function* falsifyEvents(
  events: AsyncIterable<StreamEvent>,
  view: View,
  random: SeededRandom,
) {
  for await (const event of events) {
    const changed = { ...event, data: falsifyMember(structuredClone(event.data), view, random) };
    const others = [[], [event, event], [changed], [changed], [{ event: 'end', data: {} }]];
    yield* random.chance(0.6) ? [event] : random.pick(others);
  }
}

/** Changes, adds or drops one member at any depth, or one item of a list. */
function falsifyMember(value: unknown, view: View, random: SeededRandom): unknown {
  const { id, block } = random.pick(view.chain().transactions);
  const number = random.below(view.chain().blocks.length + 2);
  const any = () =>
    random.pick<unknown>([{}, [], null, true, number, `${number}`, id, block, random.pick(stages)]);
  if (typeof value === 'boolean') return !value;
  if (typeof value === 'number') return random.pick([200, 202, 409, value + 1, number, any()]);
  if (typeof value === 'string') {
    const alike = stages.includes(value)
      ? random.pick(stages)
      : /^\d+$/.test(value)
        ? `${number}`
        : id;
    return random.pick([alike, alike, alike, `0${value}`, any()]);
  }
  if (typeof value !== 'object' || value === null) return any();
  const members = value as Record<string, unknown>;
  const name = random.pick(Object.keys(members));
  const action = random.pick(
    Array.isArray(value)
      ? ['change', 'change', 'change', 'drop', 'add']
      : ['change', 'change', 'add', 'add', 'drop'],
  );
  if (Array.isArray(value) && action !== 'change')
    value.splice(Number(name), 1, ...(action === 'add' ? [members[name], members[name]] : []));
  else if (action === 'add')
    members[random.chance(0.3) ? 'block' : random.pick(memberNames)] = any();
  else if (action === 'drop') delete members[name];
  else if (name !== undefined) members[name] = falsifyMember(members[name], view, random);
  return value;
}
