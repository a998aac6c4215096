/**
 * Reads a chain from orderers of which some may lie. A survey asks all of them for a signed claim, verifies the
 * configs of each from the root of trust, and takes the newest that enough of them have. Blocks are then read from
 * any of them, and verified under those configs.
 */
import { toHex } from '../../base/text.ts';
import { headerHash, parseRawDataBlock } from '../../ledger/block.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { empty, equalBytes } from '../../ledger/protobuf.ts';
import { auditNextBlock, type CertifiedBlock, type ChainHead } from '../../ledger/verify/audit.ts';
import {
  ConfigTree,
  configAt,
  configsUpTo,
  descendsFrom,
  findEpoch,
  readBlock,
  readLastConfig,
  type VerifiedConfig,
} from './configs.ts';
import { isPruned, type Runtime, requireValid, type Source, VerificationError } from './source.ts';
import { noResponse, Requests, responseMsMax, SourcePicker } from './source-picker.ts';
import {
  type Answer,
  areEnough,
  isOwnAddress,
  judge,
  provenId,
  type Verdict,
  witnessedHeight,
} from './witnesses.ts';

export type LightClientOptions<S extends Source> = {
  readonly crypto: Crypto;
  readonly root: VerifiedConfig;
  /** Fewer than half of them may belong to faulty orderers. */
  readonly sources: readonly S[];
  readonly runtime: Runtime;
  /** How long a survey waits for further answers when they cannot change the config. Default 200. */
  readonly lateMs?: number;
};

export type Survey<S extends Source = Source> = Pick<Verdict, 'config' | 'doubt'> & {
  /** A correct orderer has this many blocks, of which none has a later config. */
  readonly height: number;
  /** In the order of the sources. `id`: the consenter of `config` that has signed the answer. */
  readonly answers: readonly (Answer<S> & { readonly id: number | undefined })[];
  readonly failures: ReadonlyMap<S, unknown>;
};

/** `config`: the one under which the block is signed. */
export type ChainBlock = CertifiedBlock & {
  readonly bytes: Uint8Array;
  readonly config: ChannelConfig;
};

/** A survey ends after this time without a further valid config. */
const patienceMs = 10_000;
/** The pauses in which orderers that lag can get a config that too few have. */
const retryPausesMs = [50, 200, 750, 2_000];
const rangeBlocksMax = 1_000;

export class LightClient<S extends Source = Source> {
  readonly picker: SourcePicker<S>;
  /** The last invalid block of each source that has sent one. */
  readonly faults = new Map<S, string>();
  readonly #options: LightClientOptions<S>;
  readonly #configs: ConfigTree;
  /** The result of the last survey without doubt. */
  #known: VerifiedConfig;

  constructor(options: LightClientOptions<S>) {
    this.#options = options;
    this.#configs = new ConfigTree(options.crypto, options.root);
    this.#known = options.root;
    this.picker = new SourcePicker(options.runtime);
  }

  /** As `survey`, but throws a VerificationError if a doubt remains. */
  async current(signal?: AbortSignal): Promise<Survey<S>> {
    const { runtime } = this.#options;
    for (let round = 0; ; round++) {
      const survey = await this.survey(signal);
      const { doubt, answers, config } = survey;
      if (doubt === undefined) return survey;
      const pauseMs = retryPausesMs[round];
      if (pauseMs === undefined || answers.every((each) => each.config === config))
        throw new VerificationError(doubt);
      await new Promise<void>((resolve) => runtime.after(pauseMs, resolve));
    }
  }

  /**
   * Asks all sources once. When a config has enough witnesses, the others have `objectionMs` to show a newer one.
   * Throws an AggregateError if none has a valid answer.
   */
  async survey(signal?: AbortSignal, objectionMs = 2_000): Promise<Survey<S>> {
    const { sources, runtime, lateMs = 200 } = this.#options;
    const requests = new Requests(runtime, signal);
    const answers: Answer<S>[] = [];
    const failures = new Map<S, unknown>(sources.map((source) => [source, noResponse()]));
    const shown = new Map<S, VerifiedConfig>();
    const findVerdict = () => judge(answers, [...shown.values()], sources.length);
    let [progressMs, limitMs] = [runtime.now(), runtime.now() + responseMsMax];
    for (const source of sources) {
      const onConfig = (config: VerifiedConfig): void => {
        shown.set(source, config);
        progressMs = runtime.now();
      };
      const onAnswer = (answer: Answer<S>): void => {
        answers.push(answer);
        failures.delete(source);
        onConfig(answer.config);
        const { doubt, isFinal } = findVerdict();
        const waitMs = isFinal ? lateMs : Math.max(lateMs, objectionMs);
        if (doubt === undefined) limitMs = Math.min(limitMs, runtime.now() + waitMs);
      };
      const onError = (error: unknown) => failures.set(source, error);
      requests.start((signal) => this.#ask(source, onConfig, signal), onAnswer, onError);
    }
    const endMs = (): number => Math.min(limitMs, progressMs + patienceMs);
    try {
      while (requests.isPending && runtime.now() < endMs()) await requests.waitUntil(endMs());
    } finally {
      requests.close();
      this.#configs.keepOnly([...new Set([this.#known, ...shown.values()])]);
    }
    if (answers.length === 0) throw allFailed('no orderer shows a valid chain', failures);
    const { config, doubt } = findVerdict();
    if (doubt === undefined) this.#known = config;
    const holders = answers.filter((answer) => descendsFrom(answer.config, config));
    return {
      ...{ config, doubt, failures },
      height: witnessedHeight(holders, config, sources.length),
      answers: answers
        .sort((a, b) => sources.indexOf(a.source) - sources.indexOf(b.source))
        .map((answer) => ({ ...answer, id: answer.idIn(config) })),
    };
  }

  async #ask(
    source: S,
    onConfig: (config: VerifiedConfig) => void,
    signal: AbortSignal,
  ): Promise<Answer<S>> {
    const nonce = this.#options.runtime.nonce();
    const claim = await source.claim?.(nonce, signal);
    const state = claim ?? (await source.state(signal));
    const [height, oldest] = [Number(state.height), Number(state.oldest)];
    const last = Number(
      claim?.lastConfigBlock ?? (await readLastConfig(source, height - 1, signal)),
    );
    const read = async (from: VerifiedConfig): Promise<VerifiedConfig> => {
      const config = await this.#configs.read(source, last, signal, from, onConfig);
      const isClaimed = claim
        ? claim.history === config.history
        : config !== from || (await this.#readHash(source, last, signal)) === toHex(from.hash);
      if (isClaimed) return config;
      throw new VerificationError('the orderer has another chain than the trusted one');
    };
    // Only a claim shows that the source has the configs which are not read from it.
    const { root } = this.#configs;
    const from = claim ? this.#known : root;
    const config =
      (claim && this.#configs.find(claim.history)) ??
      (await (from === root ? read(root) : read(from).catch(() => read(root))));
    if (height <= Math.max(config.block, oldest - 1))
      throw new VerificationError('the orderer names blocks above its height');
    const ids = new Map<ChannelConfig, number | undefined>();
    const idIn = (each: ChannelConfig) =>
      (ids.has(each) ? ids : ids.set(each, provenId(each, nonce, claim))).get(each);
    return { source, height, oldest, config, claim, idIn };
  }

  /** The header hash of a block of the current chain, in hex. Throws like `blocks`. */
  async hashAt(survey: Survey<S>, number: number, signal?: AbortSignal): Promise<string> {
    const { runtime, sources } = this.#options;
    const requests = new Requests(runtime, signal);
    const hashes = new Map<S, string>();
    const errors = new Map<S, unknown>();
    let agreed: string | undefined;
    for (const source of sources) {
      const onHash = (hash: string): void => {
        hashes.set(source, hash);
        if (this.#areWitnesses(survey, (each) => hashes.get(each) === hash)) agreed ??= hash;
      };
      const onError = (error: unknown) => errors.set(source, error);
      requests.start((signal) => this.#readHash(source, number, signal), onHash, onError);
    }
    try {
      const endMs = runtime.now() + patienceMs;
      while (agreed === undefined && requests.isPending && (await requests.waitUntil(endMs)));
    } finally {
      requests.close();
    }
    return agreed ?? this.#fail(survey, `too few orderers confirm block ${number}`, errors);
  }

  async #readHash(source: S, number: number, signal: AbortSignal): Promise<string> {
    const { header } = parseRawDataBlock(await readBlock(source, number, signal))!;
    return toHex(headerHash(this.#options.crypto.sha256, header));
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
    let head: ChainHead = {
      height: from,
      tip: from === config.block + 1 ? config.hash : empty,
      config,
    };
    while (head.height < survey.height) {
      const before = head;
      const result = await this.picker.ask(
        survey.answers.map(({ source }) => source),
        (source, signal) =>
          this.#readRange(survey, source, before, configs, signal).catch((error) => {
            if (error instanceof VerificationError) this.faults.set(source, error.message);
            throw error;
          }),
        signal,
      );
      if (result instanceof Map)
        this.#fail(survey, `no orderer sends block ${head.height}`, result);
      yield* result.value;
      head = result.value.at(-1)!.head;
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
      const block = requireValid(
        auditNextBlock(this.#options.crypto, { ...head, tip: tip ?? empty }, bytes),
      );
      head = block.head;
      if (!equalBytes(head.config.hash, (height === next?.block ? next : config).hash))
        throw new VerificationError(`block ${height} is of an abandoned chain`);
      blocks.push({ ...block, bytes, config });
    }
    const last = head.height - 1;
    if (blocks.length === 0) throw new VerificationError(`block ${head.height} is missing`);
    const { mayBeReplaced } = findEpoch(configs, last);
    if (mayBeReplaced && (await this.hashAt(survey, last, signal)) !== toHex(head.tip))
      throw new VerificationError(`block ${last} is of an abandoned chain`);
    return blocks;
  }

  /** For answers without a signature. An address that only passes on the claim of another orderer does not count. */
  #areWitnesses({ answers, config }: Survey<S>, agrees: (source: S) => boolean): boolean {
    const { sources } = this.#options;
    const own = answers.filter(({ id, source, claim }) => id && isOwnAddress(source.url, claim));
    const witnesses = answers
      .filter((each) => own.includes(each) || !own.some(({ id }) => id === each.id))
      .filter((each) => agrees(each.source) && descendsFrom(each.config, config));
    return sources.every(agrees) || areEnough(witnesses, config, sources.length);
  }

  #fail(survey: Survey<S>, what: string, errors: ReadonlyMap<S, unknown>): never {
    const isGone = this.#areWitnesses(survey, (source) => isPruned(errors.get(source)));
    throw isGone ? [...errors.values()].find(isPruned) : allFailed(what, errors);
  }
}

function allFailed(what: string, errors: ReadonlyMap<Source, unknown>): AggregateError {
  const reasons = [...errors].map(([{ url }, error]) => `${url}: ${(error as Error).message}`);
  return new AggregateError(errors.values(), [what, ...reasons].join('; '));
}
