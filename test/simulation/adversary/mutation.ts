/**
 * What the unscripted adversary does in one run. Like incidents, mutations are drawn before the run and are
 * plain data, so that a run can be repeated without some of them. Only the names of the kinds of messages
 * enter the draw.
 */
import type { SeededRandom } from '../../support/seeded-random.ts';

/** A Byzantine orderer treats some of its messages differently, for some rounds or for good. */
export type Mutation = {
  readonly ordererId: number;
  readonly atMs: number;
  /** A round is one message, whether it goes to one peer or to all. Absent: for good. */
  readonly rounds?: number | undefined;
  readonly direction: 'sent' | 'received';
  /** Absent: all kinds. */
  readonly kinds?: readonly string[] | undefined;
  /** If present, only messages in which one of the numbers leaves one remainder when divided by this. */
  readonly modulus?: number | undefined;
  /** The positions of the receivers, or of the senders. */
  readonly peers: readonly number[];
  /** True if each round concerns only one of them, in turn. */
  readonly isRotating?: boolean | undefined;
  /** True if the message is withheld from all other peers. */
  readonly isExclusive?: boolean | undefined;
  /**
   * What becomes of the message itself. `slowed`: each round takes half as long again. `queued`: the messages
   * of a peer pass one by one, `delayMs` apart.
   */
  readonly original: 'passed' | 'withheld' | 'delayed' | 'slowed' | 'queued';
  readonly delayMs: number;
  /** What is sent in addition, or instead if the original is withheld. */
  readonly forgery?: Forgery | undefined;
  /** What the orderer does after the last round. */
  readonly aftermath?: 'dies' | 'restarts' | 'loses its disk' | undefined;
  /** Seeds all other choices, such as the field and its change. */
  readonly dice: number;
};

export type Forgery = {
  /** The message itself, or a remembered one of its kind. */
  readonly source: 'same' | 'recent' | 'old' | 'other chain';
  /** If present, it becomes a message of this kind, which takes the values that it has fields for. */
  readonly kind?: string | undefined;
  /** Number of fields that are changed. */
  readonly changes: number;
  /** More than one differ in a number that runs up or down. */
  readonly copies: number;
  /** Between two copies. */
  readonly intervalMs: number;
  /** Messages of these kinds follow each copy, and take its values. */
  readonly companions: readonly string[];
  /** `same`: the peer of the original. */
  readonly to: 'same' | 'others' | 'all';
  readonly delayMs: number;
};

/** Copies of the newest message of a kind for one peer, as many as make the state of that peer grow. */
export type Flood = Pick<Forgery, 'changes' | 'companions'> & {
  readonly ordererId: number;
  readonly kind: string;
  /** How many numbers run at once. One that lets a copy pass a check may not be one that makes it new. */
  readonly runningNumbers: number;
  readonly dice: number;
};

export type MutationScope = {
  readonly n: number;
  readonly ordererIds: readonly number[];
  readonly kinds: readonly string[];
  /** The kinds that a forgery can have besides: the calls of a counter. */
  readonly callKinds: readonly string[];
  readonly fromMs: number;
  readonly toMs: number;
  /** Mutations of a few rounds each, for each orderer. */
  readonly shortCount: number;
  /** Probability that an orderer dies for good in between. */
  readonly deathChance: number;
  /** True for more delays that last for good, of many kinds of messages: only those raise a median. */
  readonly aimsAtTime: boolean;
};

// What is listed twice is drawn twice as often.
const fates = ['withheld', 'withheld', 'delayed', 'delayed', 'slowed', 'queued'] as const;
const fatesBesideForgery = [
  'withheld',
  'withheld',
  'withheld',
  'passed',
  'passed',
  'delayed',
] as const;
const aftermaths = ['dies', 'dies', 'restarts', 'loses its disk'] as const;
const rememberedSources = ['recent', 'old', 'other chain', 'other chain'] as const;

const drawDice = (random: SeededRandom): number => random.below(2 ** 31);

/** A time between 1 ms and 1 s. Each order of magnitude is as likely as the others. */
const drawDelayMs = (random: SeededRandom): number => Math.round(10 ** random.between(0, 3));

function drawSome<T>(random: SeededRandom, list: readonly T[], count: number): T[] {
  return [...new Set(Array.from({ length: count }, () => random.pick(list)))];
}

/** What the mutations of one orderer tend to share. */
type Theme = {
  readonly ordererId: number;
  readonly kinds: readonly string[];
  readonly atMs: number;
  /** The sets of peers to choose from. */
  readonly groups: readonly (readonly number[])[];
};

/**
 * Harm mostly needs several lies that fit together. So a few mutations share their kinds of messages, their
 * peers and their time. Most single lies are harmless, so a run may try many short ones besides.
 */
export function drawMutations(random: SeededRandom, scope: MutationScope): Mutation[] {
  const { n, ordererIds, fromMs, toMs, shortCount } = scope;
  const kinds = drawSome(random, scope.kinds, 3);
  const atMs = random.between(fromMs, (fromMs + toMs) / 2);
  const drawTime = (): number => Math.round(random.between(fromMs, toMs));
  return ordererIds.flatMap((ordererId) => {
    const others = [...Array(n).keys()].filter((peer) => peer !== ordererId);
    const drawGroups = (): number[][] => {
      const some = drawSome(random, others, 1 + random.below(others.length - 1));
      return [others, some, others.filter((peer) => !some.includes(peer))];
    };
    const theme = { ordererId, kinds, atMs, groups: drawGroups() };
    const longCount = shortCount > 0 ? random.below(2) : 1 + random.below(6);
    const long = Array.from({ length: longCount }, () => {
      const mutation = drawMutation(random, scope, theme);
      return scope.aimsAtTime && random.chance(0.6)
        ? asSlowdown(random, scope, mutation)
        : mutation;
    });
    const short = Array.from({ length: shortCount }, () => ({
      ...drawMutation(random, scope, { ...theme, groups: drawGroups() }),
      atMs: drawTime(),
      rounds: random.pick([1, 1, 3]),
      aftermath: undefined,
    }));
    // What a liar has left behind often does harm only when the others need each other.
    const end = {
      ordererId,
      // Mostly late, so that it has told its lies before.
      atMs: Math.round(fromMs + Math.sqrt(random.next()) * (toMs - fromMs)),
      rounds: 1,
      direction: 'sent',
      peers: others,
    } as const;
    const death = { ...end, original: 'passed', delayMs: 0, aftermath: 'dies', dice: 0 } as const;
    return [...long, ...short, ...(random.chance(scope.deathChance) ? [death] : [])];
  });
}

function drawMutation(random: SeededRandom, scope: MutationScope, theme: Theme): Mutation {
  const { fromMs, toMs } = scope;
  const direction = random.chance(0.7) ? 'sent' : 'received';
  const hasForgery = random.chance(direction === 'sent' ? 0.7 : 0.35);
  const rounds = random.pick([1, 3, 3, 10, 30, undefined, undefined, undefined]);
  const kinds = random.chance(0.6) ? theme.kinds : scope.kinds;
  return {
    ordererId: theme.ordererId,
    atMs: Math.round(random.pick([fromMs, theme.atMs, theme.atMs, random.between(fromMs, toMs)])),
    rounds,
    direction,
    kinds: random.chance(0.1) ? undefined : drawSome(random, kinds, random.pick([1, 1, 1, 2, 4])),
    modulus: random.chance(0.15) ? random.pick([2, scope.n]) : undefined,
    peers: random.pick(theme.groups),
    isRotating: random.chance(0.2) || undefined,
    isExclusive: random.chance(0.3) || undefined,
    original: random.pick(hasForgery ? fatesBesideForgery : fates),
    delayMs: drawDelayMs(random),
    forgery: hasForgery ? drawForgery(random, scope, direction) : undefined,
    aftermath: rounds !== undefined && random.chance(0.25) ? random.pick(aftermaths) : undefined,
    dice: drawDice(random),
  };
}

function asSlowdown(random: SeededRandom, { kinds }: MutationScope, mutation: Mutation): Mutation {
  return {
    ...mutation,
    rounds: undefined,
    kinds: random.chance(0.3) ? undefined : drawSome(random, kinds, random.pick([2, 4, 8])),
    original: random.pick([...fates, 'queued'] as const),
    forgery: undefined,
    aftermath: undefined,
  };
}

function drawForgery(
  random: SeededRandom,
  { kinds, callKinds }: MutationScope,
  direction: Mutation['direction'],
): Forgery {
  const isSent = direction === 'sent';
  const source = random.chance(0.75) ? 'same' : random.pick(rememberedSources);
  const allKinds = [...kinds, ...callKinds];
  const kind = random.chance(isSent ? 0.1 : 0.5) ? random.pick(allKinds) : undefined;
  const copies = random.pick([1, 1, 1, 1, 2, 2, 3, 20]);
  const needsChange = source === 'same' && kind === undefined && copies === 1 && isSent;
  return {
    source,
    kind,
    changes: random.pick(needsChange ? [0, 1, 1, 1, 1, 1, 2] : [0, 0, 1]),
    copies,
    intervalMs: random.pick([1, 15, 60]),
    companions: random.chance(0.2) ? drawSome(random, allKinds, 3) : [],
    to: random.pick(isSent ? ['same', 'same', 'same', 'others'] : ['same', 'others', 'all']),
    delayMs: random.chance(0.8) ? 0 : drawDelayMs(random),
  };
}

export function drawFloods(random: SeededRandom, { ordererIds, kinds }: MutationScope): Flood[] {
  return Array.from({ length: ordererIds.length === 0 ? 0 : 6 }, () => ({
    ordererId: random.pick(ordererIds),
    kind: random.pick(kinds),
    changes: random.pick([0, 0, 1]),
    runningNumbers: random.pick([1, 2, 2, 3]),
    companions: random.chance(0.3) ? [] : [...new Set(kinds)].filter(() => random.chance(0.6)),
    dice: drawDice(random),
  }));
}
