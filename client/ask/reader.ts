/**
 * Puts the questions of one client to its orderers, of which some may lie. The scheduler decides whom to ask, and when.
 * This file says when the answers suffice, and what a failure means.
 */

import { succeeds } from '../../base/attempt.ts';
import { anySignal } from '../../base/signals.ts';
import { parseBlockHeader } from '../../ledger/block.ts';
import { faultModelOf } from '../../ledger/fault-model.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { readAnchor } from '../../ledger/verify/anchor.ts';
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
  isAccessDenied,
  isRejection,
  isTemporary,
  ProblemError,
  type ResponseContent,
  ResponseError,
  rejectedResponse,
  totalFailure,
  UnsettledError,
} from '../transport/request.ts';
import { systemRuntime } from '../transport/system-runtime.ts';
import type { Trust } from '../verify/chain-verifier.ts';
import { CurrentChain, type IsEarlier } from '../verify/current-chain.ts';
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
  /** What the answers are about, for the error if they are not enough. */
  readonly subject?: string;
  /**
   * When a part of an answer has last arrived. With it, an orderer that merely holds its response open is not waited for
   * once enough others have pruned the block.
   */
  readonly findArrivalMs?: () => number;
};

export type Limits = Pick<AskOptions<never>, 'signal' | 'retryMs'>;

/** Requests the stored bytes instead of JSON. */
export const asBytes = { accept: 'application/octet-stream' };
/** A block with all envelopes in base64 is the largest response. */
const responseBytesMax = 128 << 20;
/** A connection that stalls for this long may be dead. The time doubles with each failure, because it may only be slow. */
const stallMs = 10_000;
/** A writer that may not read tries again after this time. */
const closedMs = 10_000;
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

/** What a reader shares with those that `withSignal` makes of it. */
type Shared = {
  readonly root: Reader;
  chain?: CurrentChain;
  hasResponded: boolean;
  /** The refusal of the orderers to let this client read, and until when it counts. */
  closed?: { readonly error: ProblemError; readonly untilMs: number };
};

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
  /** How many orderers must say what no block proves, such as that the chain ends here. */
  readonly neededCount: number;
  /** It ends every question of this reader. */
  readonly signal: AbortSignal | undefined;
  readonly #shared: Shared;

  /** With a `parent`, it shares all but its signal with that. */
  constructor(options: ClientOptions, parent?: Reader, signal?: AbortSignal) {
    if (parent === undefined) requireUrls(options.orderers);
    this.orderers = parent?.orderers ?? channelBases(options.orderers, options.channel);
    this.options = options;
    this.fetch = parent?.fetch ?? fetchOf(options);
    this.scheduler = parent?.scheduler ?? new Scheduler(systemRuntime, options.silenceMs);
    this.liarsMax = parent?.liarsMax ?? faultModelOf('hybrid', this.orderers.length).b;
    this.witnessCount = parent?.witnessCount ?? witnessesAmong(this.orderers.length);
    this.neededCount = this.liarsMax + 1;
    this.signal = signal;
    this.#shared = parent ? parent.#shared : { root: this, hasResponded: false };
  }

  withSignal(signal: AbortSignal | undefined): Reader {
    return signal ? new Reader(this.options, this, this.signalWith(signal)) : this;
  }

  /** Aborts with this signal, or with that of the reader. */
  signalWith(signal: AbortSignal | undefined): AbortSignal | undefined {
    return signal && this.signal && signal !== this.signal
      ? anySignal(signal, this.signal)
      : (signal ?? this.signal);
  }

  /** The reader without a signal, for work that calls share. */
  get root(): Reader {
    return this.#shared.root;
  }

  /** True once an orderer has responded, so that the URLs are not all wrong. */
  get hasResponded(): boolean {
    return this.#shared.hasResponded;
  }

  set hasResponded(value: boolean) {
    this.#shared.hasResponded = value;
  }

  /** Without `trust`, it is undefined until `open` has succeeded. An invalid block 0 is an error of the first call. */
  get chain(): CurrentChain | undefined {
    const { trust } = this.options;
    return this.#shared.chain ?? (trust && this.#keep(trust));
  }

  /** Call `open` first, unless the client has `trust`. */
  get trustedChain(): CurrentChain {
    return this.chain!;
  }

  #keep(trust: Trust): CurrentChain {
    this.#shared.chain ??= new CurrentChain(
      trust,
      this.orderers,
      this.fetch,
      this.options.onRestart,
    );
    return this.#shared.chain;
  }

  /** Without `trust`, the first call takes the block 0 that enough orderers have, and all later ones are bound to it. */
  async open(limits: Limits = {}): Promise<this> {
    if (this.chain !== undefined) return this;
    const { witnessCount } = this;
    const { crypto } = platform;
    const attempt = async (turn: OrdererTurn) => {
      const { body } = await this.get(turn, 'blocks/0', asBytes);
      // `readAnchor` also takes an anchor, in which a liar could add configs.
      if (parseBlockHeader(body)?.number === 0 && succeeds(() => readAnchor(crypto, body)))
        return body;
      throw new ResponseError('the orderer has sent an invalid block 0');
    };
    const findCommon = (blocks: readonly Uint8Array[]) =>
      blocks.find((one) => blocks.filter((other) => equalBytes(one, other)).length >= witnessCount);
    const blocks = await this.ask(attempt, {
      ...limits,
      subject: 'which block 0 the chain has',
      width: witnessCount,
      isEnough: (all) => findCommon(all) !== undefined,
    });
    this.#keep({ crypto, genesis: findCommon(blocks)! });
    return this;
  }

  /**
   * As `open`, for a client that may lack the right to read, which a listed writer does not need. Then only the word of
   * several orderers confirms a place. The result tells the blocks that were certified before this call.
   */
  async openForWriting(needsPlace: boolean, limits: Limits): Promise<IsEarlier> {
    const shared = this.#shared;
    if (systemRuntime.now() >= (shared.closed?.untilMs ?? 0)) {
      try {
        await this.open(limits);
        return await this.trustedChain.markEnd(
          this.scheduler.silenceMs,
          this.signalWith(limits.signal),
        );
      } catch (error) {
        if (!isAccessDenied(error)) throw error;
        shared.closed = { error, untilMs: systemRuntime.now() + closedMs };
      }
    }
    if (!needsPlace || this.orderers.length > 1) return () => false;
    const { problem } = shared.closed!.error;
    const detail = `${problem.detail} A writer that may not read needs the URLs of several orderers, which confirm each other.`;
    delete shared.closed;
    throw new ProblemError({ ...problem, detail });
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
    let answers: T[] = [];
    const judge = (round: Round<string, T>): number => {
      answers = [...round.answers.values()];
      this.hasResponded ||= answers.length > 0;
      if (!isEnough(answers)) return this.#judgeRejections(round, options.findArrivalMs);
      return isComplete(answers) ? 0 : round.grace();
    };
    const round = await this.scheduler.ask({
      sources: this.orderers,
      ...options,
      attempt,
      judge,
      assess,
      retryMs,
      signal: this.signalWith(options.signal),
    });
    if (isEnough(answers)) return answers;
    const errors = [...round.errors.values()];
    const rejection = confirmRejection(errors, this.liarsMax + 1);
    if (rejection !== undefined) throw rejection;
    if (answers.length === 0) throw totalFailure('no orderer returned a valid response', errors);
    const why = rejectedResponse('unproven', `too few orderers confirm ${subject ?? 'the answer'}`);
    throw totalFailure('the answer is not proved', [why, ...errors]);
  }

  #judgeRejections(
    { errors, grace }: Round<string, unknown>,
    findArrivalMs?: () => number,
  ): number {
    if (errors.size === 0) return Infinity;
    const same = findSameProblems(rejectionsIn(errors.values()));
    if (same.length <= this.liarsMax) return Infinity;
    const { status } = same[0]!;
    // Another orderer may be further ahead. But a 404 is too common to wait long for that.
    if (status === 404) return grace();
    // Another orderer may keep older blocks. And one of two may be the liar of a larger network.
    if (status !== 410 && same.length >= this.witnessCount) return 0;
    const endMs = grace(responseMsMax);
    if (status !== 410 || findArrivalMs === undefined) return endMs;
    const quietSinceMs = Math.max(endMs - responseMsMax, findArrivalMs());
    return Math.min(endMs, quietSinceMs + 2 * this.scheduler.silenceMs);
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
