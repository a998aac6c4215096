/**
 * Puts the questions of one client to its orderers, of which some may lie. The scheduler decides whom to ask, and when.
 * This file says when the answers suffice, and what a failure means.
 */
import { faultModelOf } from '../../ledger/fault-model.ts';
import { channelBases, requireUrls } from '../arguments.ts';
import {
  type Question,
  type Round,
  responseMsMax,
  Scheduler,
  type Turn,
} from '../light/scheduler.ts';
import { witnessesAmong } from '../light/witnesses.ts';
import type { ClientOptions } from '../options.ts';
import type { Fetch } from '../transport/fetch.ts';
import { platform } from '../transport/platform.ts';
import {
  defaultFetch,
  type FetchOptions,
  fetchBody,
  isRejection,
  isTemporary,
  ProblemError,
  type ResponseContent,
  rejectedResponse,
  totalFailure,
  UnsettledError,
} from '../transport/request.ts';
import { systemRuntime } from '../transport/system-runtime.ts';
import { CurrentChain } from '../verify/current-chain.ts';
import { confirmRejection, findSameProblems, rejectionsIn } from './rejections.ts';

/** Its source is the URL below which an orderer serves the channel. */
export type OrdererTurn = Turn<string>;
/** Rejects unless the orderer gives a valid answer. */
export type Attempt<T> = (turn: OrdererTurn) => Promise<T>;

export type AskOptions<T> = Partial<Omit<Question<string, T>, 'attempt' | 'judge' | 'assess'>> & {
  /** True if these answers give a result. Default: one does. */
  readonly isEnough?: (answers: readonly T[]) => boolean;
  /** Until this is true as well, the other orderers get the time of silence to improve the result. */
  readonly isComplete?: (answers: readonly T[]) => boolean;
  /** What the answers are about. With it, a client with `onDoubt` takes answers that are not enough. */
  readonly subject?: string;
};

/** Requests the stored bytes instead of JSON. */
export const asBytes = { accept: 'application/octet-stream' };
/** A block with all envelopes in base64 is the largest response. */
const responseBytesMax = 128 << 20;
/** A connection that stalls for this long may be dead. The time doubles with each failure, because it may only be slow. */
const stallMs = 10_000;
const pausesMs = { first: 100, max: 5_000, requestedMax: 30_000 };

/** Without a bound, the time would soon exceed what `setTimeout` takes, and every later attempt would end at once. */
export const doubledMs = (firstMs: number, failureCount: number): number =>
  Math.max(firstMs, Math.min(responseMsMax, firstMs * 2 ** failureCount));

/** It is at least what the orderer asks for, and random, so that the clients of a restarted orderer do not return together. */
export function retryPauseMs(failureCount: number, error?: unknown): number {
  const pauseMs = Math.min(pausesMs.max, pausesMs.first * 2 ** (failureCount - 1));
  const requestedMs = error instanceof ProblemError ? (error.retryAfterMs ?? 0) : 0;
  const share = 0.5 + Number.parseInt(systemRuntime.nonce().slice(-2), 16) / 512;
  return Math.max(Math.min(pausesMs.requestedMax, requestedMs), share * pauseMs);
}

const assess = (error: unknown, count: number) => ({
  pauseMs: isTemporary(error) ? retryPauseMs(count, error) : Infinity,
  isFault: !(isRejection(error) || error instanceof UnsettledError),
});

export class Reader {
  /** In the order in which the application prefers them. */
  readonly orderers: readonly string[];
  readonly options: ClientOptions;
  readonly fetch: Fetch;
  readonly scheduler: Scheduler<string>;
  /** The client does not know the fault model in force. `hybrid` allows the most liars. */
  readonly liarsMax: number;
  /** How many orderers it takes to include a correct one. Of two, that is both. */
  readonly witnessCount: number;
  /** False for a client that believes any orderer. */
  readonly isWary: boolean;
  /** How many orderers must say what no block proves, such as that the chain ends here. */
  readonly neededCount: number;
  /** True once an orderer has responded, so that the URLs are not all wrong. */
  hasResponded = false;
  #chain: CurrentChain | undefined;

  constructor(options: ClientOptions) {
    requireUrls(options.orderers);
    this.orderers = channelBases(options.orderers, options.channel);
    this.options = options;
    this.fetch = fetchOf(options);
    this.scheduler = new Scheduler(systemRuntime, options.silenceMs);
    this.liarsMax = faultModelOf('hybrid', this.orderers.length).b;
    this.witnessCount = witnessesAmong(this.orderers.length);
    this.isWary = (options.trust ?? options.onDoubt) !== undefined;
    this.neededCount = this.isWary ? this.liarsMax + 1 : 1;
  }

  /** Undefined without `trust`. An invalid block 0 is an error of the first call that needs it. */
  get chain(): CurrentChain | undefined {
    const { trust, onRestart } = this.options;
    this.#chain ??= trust && new CurrentChain(trust, this.orderers, this.fetch, onRestart);
    return this.#chain;
  }

  /** Throws without `trust`. */
  get trustedChain(): CurrentChain {
    if (this.chain === undefined)
      throw new TypeError('this call needs the option trust, with block 0');
    return this.chain;
  }

  /** `usualMs` applies once an orderer has responded. */
  findRetryMs(usualMs = this.options.retryMs ?? 30_000): number {
    const { retryMs = 30_000, firstRetryMs = retryMs } = this.options;
    return this.hasResponded ? usualMs : firstRetryMs;
  }

  /** Sends one request to the orderer of this turn. `waitMs`: for how long that may wait before it responds. */
  get(
    { source, signal, failureCount }: OrdererTurn,
    path: string,
    { waitMs = 0, ...content }: Partial<FetchOptions> & { readonly waitMs?: number } = {},
  ): Promise<ResponseContent> {
    const timeoutMs = waitMs + doubledMs(stallMs, failureCount);
    const defaults = { fetch: this.fetch, signal, timeoutMs, bytesMax: responseBytesMax };
    return fetchBody(`${source}/${path}`, { ...defaults, ...content });
  }

  /** The first valid answer. */
  async askOne<T>(attempt: Attempt<T>, options?: AskOptions<T>): Promise<T> {
    return (await this.ask(attempt, options))[0]!;
  }

  /**
   * Returns the answers in the order of their arrival. If they are not enough, it throws the rejection that more orderers
   * share than may lie, or else an AggregateError.
   */
  async ask<T>(attempt: Attempt<T>, options: AskOptions<T> = {}): Promise<T[]> {
    const { isEnough = ({ length }) => length > 0, isComplete = () => true, subject } = options;
    const { retryMs = () => this.findRetryMs() } = options;
    const onDoubt = subject === undefined ? undefined : this.options.onDoubt;
    let answers: T[] = [];
    const judge = (round: Round<string, T>): number => {
      answers = [...round.answers.values()];
      this.hasResponded ||= answers.length > 0;
      if (!isEnough(answers)) return this.#judgeRejections(round);
      return isComplete(answers) ? 0 : round.grace();
    };
    const round = await this.scheduler.ask({
      ...{ sources: this.orderers, ...options, attempt, judge, assess },
      retryMs: () => (onDoubt && answers.length > 0 ? 0 : retryMs()),
    });
    if (isEnough(answers)) return answers;
    const errors = [...round.errors.values()];
    const rejection = confirmRejection(errors, this.liarsMax + 1);
    const isAbsent = [404, 410].includes(rejection?.problem.status ?? 0);
    if (onDoubt && answers.length > 0 && !isAbsent) {
      onDoubt(`too few orderers confirm ${subject}`);
      return answers;
    }
    if (rejection !== undefined) throw rejection;
    if (answers.length === 0) throw totalFailure('no orderer returned a valid response', errors);
    const why = rejectedResponse('unproven', `too few orderers confirm ${subject ?? 'the answer'}`);
    throw totalFailure('the answer is not proved', [why, ...errors]);
  }

  #judgeRejections({ errors, grace }: Round<string, unknown>): number {
    const same = findSameProblems(rejectionsIn(errors.values()));
    if (same.length <= this.liarsMax) return Infinity;
    const { status } = same[0]!;
    // Another orderer may be further ahead. But a 404 is too common to wait long for that.
    if (status === 404) return grace();
    // Another orderer may keep older blocks. And one of two may be the liar of a larger network.
    return status === 410 || same.length < this.witnessCount ? grace(responseMsMax) : 0;
  }
}

const senderOf = ({ token, fetch }: Pick<ClientOptions, 'token' | 'fetch'>): Fetch =>
  token === undefined ? (fetch ?? defaultFetch) : platform.addToken(token, fetch);

function fetchOf({ orderers, credentials = {}, ...common }: ClientOptions): Fetch {
  const baseOf = (url: string): string => `${url.replace(/\/$/, '')}/v1/`;
  const own = Object.entries(credentials).map(([url, each]) => {
    // After a typing error, that orderer would get the common token.
    if (!orderers.map(baseOf).includes(baseOf(url)))
      throw new TypeError(`credentials has ${url}, which is not one of orderers`);
    return { base: baseOf(url), send: senderOf(each) };
  });
  const send = senderOf(common);
  if (own.length === 0) return send;
  return (url, init) => (own.find(({ base }) => url.startsWith(base))?.send ?? send)(url, init);
}
