/**
 * A survey asks all orderers at once for a signed claim, verifies the configs of each from the root of trust, and
 * lets `witnesses.ts` decide which config is in force. This file decides how long to wait for the answers.
 */
import { toHex } from '../../base/text.ts';
import type { Claim } from '../../ledger/claim.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import type { OperatorRestart } from '../../ledger/verify/restarts.ts';
import {
  ConfigTree,
  configAt,
  descendsFrom,
  readHash,
  readLastConfig,
  type VerifiedConfig,
} from './configs.ts';
import { type Round, type Runtime, Scheduler, type Turn } from './scheduler.ts';
import { allFailed, type Source, VerificationError } from './source.ts';
import {
  type Answer,
  judge,
  provenId,
  type Verdict,
  witnessedRange,
  witnessesAmong,
} from './witnesses.ts';

export type SurveyOptions<S extends Source> = {
  readonly crypto: Crypto;
  readonly root: VerifiedConfig;
  /** Fewer than half of them may belong to faulty orderers. */
  readonly sources: readonly S[];
  readonly runtime: Runtime;
  /** Called once for each restart after the root, before the first survey that rests on it is returned. */
  readonly onRestart?: ((restart: OperatorRestart) => void) | undefined;
};

export type Survey<S extends Source = Source> = Verdict & {
  /** A correct orderer has this many blocks, of which none has a later config. */
  readonly height: number;
  /** A correct orderer has pruned the blocks below this one. Others may still have some of them. */
  readonly oldest: number;
  /** In the order of the sources. `id`: the consenter of `config` that has signed the answer. */
  readonly answers: readonly (Answer<S> & { readonly id: number | undefined })[];
  readonly failures: ReadonlyMap<S, unknown>;
};

/** Sources count as silent when none has made progress for this long. */
export const patienceMs = 10_000;

/**
 * How long a survey waits for the remaining sources, by the state of its verdict:
 *
 * - `final`: no further answer can change it.
 * - `witnessed`: enough orderers have the config, but another one may still show a later config.
 * - `undisputed`: too few have it, but half of the sources have answered, and none shows another chain.
 *
 * A block does not depend on later configs, so its reader waits less.
 */
const waitsMs = {
  config: { final: 200, witnessed: 2_000, undisputed: patienceMs },
  blocks: { final: 0, witnessed: 200, undisputed: 2_000 },
} as const;

/** What the caller wants to read. */
export type Purpose = keyof typeof waitsMs;

type OnConfig = (config: VerifiedConfig) => void;

export class Surveyor<S extends Source> {
  readonly #options: SurveyOptions<S>;
  readonly #configs: ConfigTree;
  /** The config in the last answer of each source that sends no claim. */
  readonly #unclaimed = new Map<S, VerifiedConfig>();
  /** The result of the last survey without doubt. */
  #known: VerifiedConfig;
  /** `onRestart` has got the restarts up to this config. Those of other branches are forgotten, because a liar may make up any number. */
  #reported: VerifiedConfig;

  constructor(options: SurveyOptions<S>) {
    this.#options = options;
    this.#configs = new ConfigTree(options.crypto, options.root);
    this.#known = options.root;
    this.#reported = options.root;
  }

  async survey(purpose: Purpose, signal: AbortSignal | undefined): Promise<Survey<S>> {
    const { sources, runtime } = this.#options;
    const shown = new Map<S, VerifiedConfig>();
    // A liar with former keys can make up configs without end, so these do not move the deadline of the scheduler.
    let shownMs = runtime.now();
    const attempt = async ({ source, signal }: Turn<S>): Promise<Answer<S>> => {
      const onConfig: OnConfig = (config) => {
        shown.set(source, config);
        shownMs = runtime.now();
      };
      const answer = await this.#ask(source, onConfig, signal);
      onConfig(answer.config);
      return answer;
    };

    const waits = waitsMs[purpose];
    let verdict: Verdict | undefined;
    const findEndMs = ({ answers, pendingCount, grace }: Round<S, Answer<S>>): number => {
      if (answers.size > 0)
        verdict = judge([...answers.values()], [...shown.values()], this.#known, sources.length);
      if (verdict !== undefined && verdict.doubt === undefined)
        return grace(verdict.isFinal ? waits.final : waits.witnessed);
      const isUsable = verdict?.undisputed !== undefined && 2 * answers.size >= sources.length;
      if (isUsable) return shownMs + waits.undisputed;
      // One of the pending sources is correct, and its configs may be under way on a slow link.
      return pendingCount >= witnessesAmong(sources.length) ? Infinity : shownMs + patienceMs;
    };
    const round = await new Scheduler<S>(runtime)
      .ask({ sources, width: sources.length, attempt, judge: findEndMs, signal })
      .finally(() => this.#configs.keepOnly([...new Set([this.#known, ...shown.values()])]));

    const answers = [...round.answers.values()];
    const failures = new Map(
      sources
        .filter((each) => round.errors.has(each))
        .map((each) => [each, round.errors.get(each)]),
    );
    if (verdict === undefined) throw allFailed('no orderer shows a valid chain', failures);
    const { config, doubt } = verdict;
    if (doubt === undefined) this.#known = config;
    if (verdict.undisputed !== undefined) this.#reportRestarts(verdict.undisputed);
    return {
      ...verdict,
      ...witnessedRange(answers, config, sources.length),
      failures,
      answers: answers
        .sort((a, b) => sources.indexOf(a.source) - sources.indexOf(b.source))
        .map((answer) => ({ ...answer, id: answer.idIn(config) })),
    };
  }

  #reportRestarts(config: VerifiedConfig): void {
    const { onRestart } = this.#options;
    if (onRestart === undefined) return;
    for (const restart of config.restarts ?? []) {
      const restarted = configAt(config, restart.block + 1);
      if (descendsFrom(this.#reported, restarted)) continue;
      this.#reported = restarted;
      onRestart(restart);
    }
  }

  /** The answer of a source for which a survey has not waited. */
  async askLate({ config }: Survey<S>, source: S, signal: AbortSignal) {
    const answer = await this.#ask(source, () => {}, signal);
    return { ...answer, id: answer.idIn(config) };
  }

  async #ask(source: S, onConfig: OnConfig, signal: AbortSignal): Promise<Answer<S>> {
    const nonce = this.#options.runtime.nonce();
    const claim = await source.claim?.(nonce, signal);
    const state = claim ?? (await source.state(signal));
    const [height, oldest] = [Number(state.height), Number(state.oldest)];
    const config = claim
      ? await this.#readClaimed(source, claim, onConfig, signal)
      : await this.#readUnclaimed(source, height, onConfig, signal);
    if (height <= config.block || height < oldest)
      throw new VerificationError('the orderer names blocks above its height');
    const ids = new Map<ChannelConfig, number | undefined>();
    const idIn = (each: ChannelConfig): number | undefined => {
      if (!ids.has(each)) ids.set(each, provenId(each, nonce, claim));
      return ids.get(each);
    };
    return { source, height, oldest, config, claim, idIn };
  }

  /** A claim names all configs of its chain by one digest, so only those that are new have to be read. */
  async #readClaimed(source: S, claim: Claim, onConfig: OnConfig, signal: AbortSignal) {
    const readAfter = async (from: VerifiedConfig): Promise<VerifiedConfig> => {
      const last = Number(claim.lastConfigBlock);
      const config = await this.#configs.read(source, last, signal, from, onConfig);
      return config.history === claim.history ? config : throwOtherChain();
    };
    const { root } = this.#configs;
    const verified = this.#configs.find(claim.history);
    if (verified !== undefined) return verified;
    // A restore may have abandoned the known config.
    return this.#known === root
      ? readAfter(root)
      : readAfter(this.#known).catch(() => readAfter(root));
  }

  /** An orderer of version 0.4 or earlier has to show all its configs again whenever its newest one changes. */
  async #readUnclaimed(source: S, height: number, onConfig: OnConfig, signal: AbortSignal) {
    const { crypto, root } = this.#options;
    const last = await readLastConfig(source, height - 1, signal);
    const isLast = async ({ block, hash }: VerifiedConfig): Promise<boolean> =>
      block === last && (await readHash(crypto, source, last, signal)) === toHex(hash);
    const previous = this.#unclaimed.get(source);
    if (previous !== undefined && (await isLast(previous))) return previous;
    const config = await this.#configs.read(source, last, signal, root, onConfig);
    if (config === root && !(await isLast(root))) throwOtherChain();
    this.#unclaimed.set(source, config);
    return config;
  }
}

function throwOtherChain(): never {
  throw new VerificationError('the orderer has another chain than the trusted one');
}
