/**
 * Reads a chain from orderers of which some may lie. A survey finds the configs that enough of them have. Blocks
 * are then read from any of them, and verified under those configs.
 */
import { toHex } from '../../base/text.ts';
import { parseRawDataBlock } from '../../ledger/block.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { empty, equalBytes } from '../../ledger/protobuf.ts';
import { isShutOut } from '../../ledger/verify/anchor.ts';
import {
  auditBlock,
  auditNextBlock,
  type CertifiedBlock,
  type ChainHead,
} from '../../ledger/verify/audit.ts';
import {
  configAt,
  configsUpTo,
  descendsFrom,
  findEpoch,
  findReason,
  isAbandoned,
  readHash,
  type VerifiedConfig,
} from './configs.ts';
import { HashLinks } from './hash-links.ts';
import { type Round, Scheduler, type Turn } from './scheduler.ts';
import { allFailed, isPruned, type Source, VerificationError } from './source.ts';
import { type Purpose, patienceMs, type Survey, type SurveyOptions, Surveyor } from './survey.ts';
import { areEnough, countOrderers, isOwnAddress } from './witnesses.ts';

/** `config`: the one under which the block is signed. */
export type ChainBlock = CertifiedBlock & {
  readonly bytes: Uint8Array;
  readonly config: ChannelConfig;
};

/** The pauses in which orderers that lag can get a config that too few have. */
const retryPausesMs = [50, 200, 750, 2_000];
const rangeBlocksMax = 1_000;

export class LightClient<S extends Source = Source> {
  readonly scheduler: Scheduler<S>;
  /** The last invalid block of each source that has sent one. */
  readonly faults = new Map<S, VerificationError>();
  readonly #options: SurveyOptions<S>;
  readonly #surveyor: Surveyor<S>;
  readonly #anchored: readonly VerifiedConfig[];
  readonly #links: HashLinks;

  constructor(options: SurveyOptions<S>) {
    this.#options = options;
    this.#surveyor = new Surveyor(options);
    this.#anchored = configsUpTo(options.root);
    this.#links = new HashLinks(options.crypto, this.#anchored);
    this.scheduler = new Scheduler(options.runtime);
  }

  /** As `survey`, but throws a VerificationError if a doubt remains. */
  async current(signal?: AbortSignal): Promise<Survey<S>> {
    for (let round = 0; ; round++) {
      const survey = await this.survey(signal);
      const { doubt, answers, config } = survey;
      if (doubt === undefined) return survey;
      const pauseMs = retryPausesMs[round];
      const isAnyBehind = answers.some((each) => each.config.history !== config.history);
      if (pauseMs === undefined || !isAnyBehind) throw new VerificationError(doubt);
      await this.scheduler.pause(pauseMs, signal);
    }
  }

  /** Asks all sources once. Throws an AggregateError if none has a valid answer. */
  survey(signal?: AbortSignal, purpose: Purpose = 'config'): Promise<Survey<S>> {
    return this.#surveyor.survey(purpose, signal);
  }

  /** The header hash that enough orderers have for a block, in hex. Throws like `blocks`. */
  async hashAt(survey: Survey<S>, number: number, signal?: AbortSignal): Promise<string> {
    if (!isShutOut(this.#anchored, number)) return this.#askWitnesses(survey, number, 0, signal);
    // All sources together may be liars with former keys.
    const countMin = survey.config.faultModel.b + 1;
    return this.#askWitnesses(survey, number, countMin, signal).catch(async () => {
      const { answers, errors } = await this.scheduler.ask({
        sources: this.#options.sources,
        attempt: (turn) => this.#links.hashAt(turn.source, number, turn.signal),
        isBulk: true,
        signal,
      });
      const [hash] = answers.values();
      return (
        hash ??
        this.#fail(survey, `block ${number} is older than the trust anchor, and not proved`, errors)
      );
    });
  }

  async #askWitnesses(
    survey: Survey<S>,
    number: number,
    countMin: number,
    signal: AbortSignal | undefined,
  ): Promise<string> {
    const { crypto, runtime, sources } = this.#options;
    const completed = { ...survey, answers: [...survey.answers] };
    const attempt = async ({ source, signal }: Turn<S>): Promise<string> => {
      // A liar can end each survey before a distant orderer answers, and then refuse to be a witness.
      if (survey.failures.has(source))
        completed.answers.push(await this.#surveyor.askLate(survey, source, signal));
      // On a slow link, a large block would not arrive from all witnesses in time.
      return source.hashOf?.(number, signal) ?? readHash(crypto, source, number, signal);
    };
    let agreed: string | undefined;
    const judge = ({ answers, grace }: Round<S, string>): number => {
      agreed = [...answers.values()].find((hash) =>
        this.#areWitnesses(completed, (each) => answers.get(each) === hash, countMin),
      );
      return agreed === undefined ? grace(patienceMs) : 0;
    };
    const { errors } = await new Scheduler<S>(runtime).ask({ sources, attempt, judge, signal });
    return agreed ?? this.#fail(completed, `too few orderers confirm block ${number}`, errors);
  }

  /** The chain up to the height of the survey. Throws like `blocks`. */
  async head(survey: Survey<S>, signal?: AbortSignal): Promise<ChainHead> {
    const { config, height } = survey;
    if (height > config.block + 1)
      for await (const { head } of this.blocks(survey, height - 1, signal)) return head;
    return { height, tip: config.hash, config };
  }

  /**
   * Yields the blocks from this one to the height of the survey, although earlier ones may be pruned. Throws if no
   * source sends one of them. The error satisfies `isPruned` if a correct orderer has pruned it.
   */
  async *blocks(survey: Survey<S>, from: number, signal?: AbortSignal): AsyncGenerator<ChainBlock> {
    const configs = configsUpTo(survey.config);
    const config = configAt(survey.config, from);
    const answered = survey.answers.map(({ source }) => source);
    let head: ChainHead = {
      height: from,
      tip: from === config.block + 1 ? config.hash : empty,
      config,
    };
    while (head.height < survey.height) {
      const before = head;
      const attempt = ({ source, signal }: Turn<S>) =>
        this.#readRange(survey, source, before, configs, signal).catch((error) => {
          if (error instanceof VerificationError) this.faults.set(source, error);
          throw error;
        });
      const ask = (sources: readonly S[]) =>
        this.scheduler.ask({ sources, attempt, isBulk: true, signal });
      const { answers, errors } = await ask(answered);
      // The only orderer that keeps all blocks may be too distant for the survey.
      const [blocks] = (
        answers.size > 0 ? answers : (await ask([...survey.failures.keys()])).answers
      ).values();
      if (blocks === undefined) this.#fail(survey, `no orderer sends block ${head.height}`, errors);
      yield* blocks;
      head = blocks.at(-1)!.head;
    }
  }

  /** Reads blocks of one epoch. After a gap, the first has no link to check. */
  async #readRange(
    survey: Survey<S>,
    source: S,
    head: ChainHead,
    configs: readonly VerifiedConfig[],
    signal: AbortSignal,
  ): Promise<ChainBlock[]> {
    const { next } = findEpoch(configs, head.height);
    const count = Math.min(rangeBlocksMax, (next ? next.block + 1 : survey.height) - head.height);
    const blocks: ChainBlock[] = [];
    for (const bytes of (await source.blocks(head.height, count, signal)).slice(0, count)) {
      const { config, height } = head;
      const tip = head.tip === empty ? parseRawDataBlock(bytes)?.header.previousHash : head.tip;
      const block = auditNextBlock(this.#options.crypto, { ...head, tip: tip ?? empty }, bytes);
      if (typeof block === 'string') throw this.#reject(configs, height, bytes, block);
      head = block.head;
      if (!equalBytes(head.config.hash, (height === next?.block ? next : config).hash))
        throw this.#reject(configs, height, bytes, `block ${height} is of an abandoned chain`);
      blocks.push({ ...block, bytes, config });
    }
    const last = head.height - 1;
    if (blocks.length === 0) throw new VerificationError(`block ${head.height} is missing`);
    // The hash of the last block covers the others.
    const { needsWitnesses } = findEpoch(configs, last);
    if (needsWitnesses && (await this.hashAt(survey, last, signal)) !== toHex(head.tip))
      throw this.#reject(
        configs,
        last,
        blocks.at(-1)!.bytes,
        `block ${last} is of an abandoned chain`,
      );
    return blocks;
  }

  /** The error for a block that a source has sent in the place of this number. */
  #reject(configs: readonly VerifiedConfig[], number: number, bytes: Uint8Array, why: string) {
    const { crypto } = this.#options;
    const certify = (config: ChannelConfig) => {
      const audited = auditBlock(crypto, config, bytes);
      const isValid = typeof audited !== 'string' && audited.newBlock.number === number;
      return isValid ? audited.head.config : undefined;
    };
    if (isAbandoned(configs, number, certify)) return new VerificationError(why, 'abandoned');
    return new VerificationError(why, findReason(crypto, findEpoch(configs, number).config, bytes));
  }

  /**
   * True if enough sources agree on something that they have not signed. A liar could pass on the claim of another
   * orderer, and then speak in its name. So an orderer that has answered at its own address counts only there.
   */
  #areWitnesses(
    { answers, config }: Survey<S>,
    agrees: (source: S) => boolean,
    countMin = 0,
  ): boolean {
    const { sources } = this.#options;
    const direct = answers.filter(({ id, source, claim }) => id && isOwnAddress(source.url, claim));
    const others = answers.filter(({ id }) => !direct.some((each) => each.id === id));
    const witnesses = [...direct, ...others].filter(
      (each) => agrees(each.source) && descendsFrom(each.config, config),
    );
    if (countOrderers(witnesses, config) < countMin) return false;
    return sources.every(agrees) || areEnough(witnesses, config, sources.length);
  }

  #fail(survey: Survey<S>, what: string, errors: ReadonlyMap<S, unknown>): never {
    const isGone = this.#areWitnesses(survey, (source) => isPruned(errors.get(source)));
    throw isGone ? [...errors.values()].find(isPruned) : allFailed(what, errors);
  }
}
