/**
 * Verifies single blocks for a client with `trust`, under the configs that the light client has found. So a block
 * does not pass if a restart has abandoned it, or if it follows a restart that only a liar has.
 */
import { toHex } from '../base/text.ts';
import { parseBlock } from '../ledger/block.ts';
import type { ChannelConfig } from '../ledger/config/config.ts';
import { empty } from '../ledger/protobuf.ts';
import { commonReason, type Reason } from '../ledger/verify/rejection.ts';
import {
  type ChainVerdict,
  ChainVerifier,
  type Trust,
  type VerifiedHeader,
} from './chain-verifier.ts';
import { type HttpSource, httpSource, systemRuntime } from './http-source.ts';
import {
  configsUpTo,
  findEpoch,
  isAbandoned,
  rootOf,
  type VerifiedConfig,
} from './light/configs.ts';
import { LightClient } from './light/light-client.ts';
import { isPruned, VerificationError } from './light/source.ts';
import type { Survey } from './light/survey.ts';
import type { ClientOptions } from './options.ts';
import {
  type Fetch,
  isRejection,
  isTemporary,
  ResponseError,
  rejectedResponse,
  totalFailure,
} from './request.ts';
import { pause, retryPauseMs } from './retry-pause.ts';

/** A survey is used for this long. A restore and a restart take longer. */
const surveyAgeMsMax = 1_000;
/** A survey that lacks witnesses is used for this long while the next one runs, which may wait for a silent orderer. */
const doubtfulAgeMsMax = 15_000;
/** One orderer has a new config block a moment before enough of them do. */
const newConfigPausesMs = [20, 100, 400];

/** Verifies a block, with a verifier that has the config for it. */
type Check<Verified> = (verifier: ChainVerifier) => ChainVerdict<Verified>;

type Known = {
  readonly survey: Survey<HttpSource>;
  readonly configs: readonly VerifiedConfig[];
  readonly atMs: number;
};

export type StoredBlock = VerifiedHeader & {
  readonly envelopes: readonly Uint8Array[];
};

export class CurrentChain {
  readonly trust: Trust;
  readonly light: LightClient<HttpSource>;
  readonly #sources: readonly HttpSource[];
  /** The blocks that are being read, by orderer and number. Many submissions are answered with one block. */
  readonly #reading = new Map<string, Promise<StoredBlock>>();
  #known: Known | undefined;
  /** Calls that run at the same time share one survey. */
  #surveying: Promise<Known> | undefined;

  /** Throws if the trusted file is no block 0 or anchor, so that no orderer is blamed for that. */
  constructor(
    trust: Trust,
    bases: readonly string[],
    fetch: Fetch | undefined,
    onRestart?: ClientOptions['onRestart'],
  ) {
    const { crypto, genesis } = trust;
    const sources = bases.map((base) => httpSource(base, base, fetch));
    const root = rootOf(crypto, genesis);
    this.trust = trust;
    this.#sources = sources;
    this.light = new LightClient({ crypto, root, sources, runtime: systemRuntime, onRestart });
  }

  sourceAt(orderer: string): HttpSource {
    return this.#sources.find(({ url }) => url === orderer)!;
  }

  /** Throws like `verify`. */
  readBlock(orderer: string, number: number, signal: AbortSignal): Promise<StoredBlock> {
    const key = `${number} ${orderer}`;
    const read = async (): Promise<StoredBlock> => {
      const [bytes = empty] = await this.sourceAt(orderer).blocks(number, 1, signal);
      const { hash, time } = await this.verify(number, (verifier) => verifier.verifyBlock(bytes));
      return { number, hash, time, envelopes: parseBlock(bytes)!.data };
    };
    // The call that has begun a shared read may be aborted.
    const shared = this.#reading.get(key)?.catch(read);
    if (shared !== undefined) return shared;
    const own = read().finally(() => this.#reading.delete(key));
    this.#reading.set(key, own);
    return own;
  }

  /** All configs up to the one in force. Throws an AggregateError unless enough orderers show it in time. */
  async readConfigs(retryMs: number): Promise<VerifiedConfig[]> {
    for (let count = 1, endMs = performance.now() + retryMs; ; await pause(retryPauseMs(count++))) {
      try {
        return configsUpTo((await this.light.current().catch(throwAsResponse)).config);
      } catch (error) {
        if (isRejection(error)) throw error;
        if (!isTemporary(error) || performance.now() >= endMs)
          throw totalFailure('the config in force is not known', [error]);
      }
    }
  }

  /** False if the chain has had no restart, so that all valid signatures are for its blocks. */
  mayHaveAbandonedBlocks(): Promise<boolean> {
    return this.withConfigs(async ({ configs }) => configs.some(({ isRestart }) => isRestart));
  }

  /** False if no config has allowed pruning. */
  mayBePruned(): Promise<boolean> {
    return this.withConfigs(async ({ configs }) =>
      configs.some(({ settings }) => settings.pruning === 'allowed'),
    );
  }

  /** Throws a ResponseError unless `check` verifies the block that has this number in the current chain. */
  verify<Verified extends VerifiedHeader>(
    number: number,
    check: Check<Verified>,
    ageMsMax?: number,
  ): Promise<Verified> {
    return this.withConfigs((known) => this.#verifyIn(known, number, check), ageMsMax);
  }

  /** Calls `use` with a recent survey. If it fails, the chain may have got another config, so it gets a new one. */
  async withConfigs<T>(use: (known: Known) => Promise<T>, ageMsMax = surveyAgeMsMax): Promise<T> {
    const recent = this.#recent(ageMsMax);
    const result = recent && (await use(recent).catch(() => undefined));
    if (result !== undefined) return result;
    for (let round = 0; ; await pause(newConfigPausesMs[round++]!)) {
      try {
        return await use(await this.#survey());
      } catch (error) {
        const mayPass = error instanceof ResponseError && error.isTemporary;
        if (!mayPass || round === newConfigPausesMs.length) throw error;
      }
    }
  }

  async #verifyIn<Verified extends VerifiedHeader>(
    { survey, configs }: Known,
    number: number,
    check: Check<Verified>,
  ): Promise<Verified> {
    const { config, next, needsWitnesses, needsProof } = findEpoch(configs, number);
    const fail = (why: string, isTemporary = false, reason: Reason = 'unproven') =>
      rejectedResponse(reason, `verification failed: ${why}`, isTemporary);
    const certify = (earlier: ChannelConfig) => {
      const verdict = check(new ChainVerifier(this.trust, earlier));
      return verdict.ok && verdict.number === number ? verdict : undefined;
    };
    const abandoned = `block ${number} is not in the chain that the orderers have`;
    /** For a block that the chain does not have. A restart may explain that. */
    const reject = (why: string, isTemporary?: boolean, reason?: Reason) =>
      isAbandoned(configs, number, certify)
        ? fail(abandoned, isTemporary, 'abandoned')
        : fail(why, isTemporary, reason);
    const verifier = new ChainVerifier(this.trust, config);
    const verdict = check(verifier);
    if (!verdict.ok) throw reject(verdict.why, number >= survey.height, verdict.reason);
    if (verdict.number !== number) throw fail(`expected block ${number}, got ${verdict.number}`);
    const isNextConfig = number === next?.block;
    if (isNextConfig && verdict.hash !== toHex(next.hash)) throw reject(abandoned);
    // A config block that the survey lacks can only be a new one, at the end of the chain.
    if (!isNextConfig && verifier.lastConfigBlock !== config.block)
      throw reject(abandoned, next === undefined);
    // The hash of one orderer is all there is if the others are down, or have pruned the block.
    if (needsProof || (needsWitnesses && survey.doubt === undefined && this.#sources.length > 1)) {
      const hash = await this.light.hashAt(survey, number).catch((error) => {
        if (isPruned(error) && !needsProof) return verdict.hash;
        // The problem that a witness has sent must not pass for a rejection by the orderer that has sent the block.
        throw fail(error.message, true);
      });
      if (hash !== verdict.hash) throw reject(abandoned);
    }
    return verdict;
  }

  #recent(ageMsMax: number): Known | undefined {
    const known = this.#known;
    if (known === undefined) return undefined;
    const ageMs = performance.now() - known.atMs;
    if (ageMs < ageMsMax) return known;
    if (known.survey.doubt === undefined || ageMs >= doubtfulAgeMsMax) return undefined;
    this.#survey().catch(() => (this.#known = undefined));
    return known;
  }

  #survey(): Promise<Known> {
    this.#surveying ??= this.light
      .survey(undefined, 'blocks')
      .then((survey) => {
        if (survey.undisputed === undefined)
          throw rejectedResponse('unproven', survey.doubt!, true);
        this.#known = { survey, configs: configsUpTo(survey.undisputed), atMs: performance.now() };
        return this.#known;
      }, throwAsResponse)
      .finally(() => (this.#surveying = undefined));
    return this.#surveying;
  }
}

/** Turns an error of the light client into one by which a request decides whether to try again. */
function throwAsResponse(error: unknown): never {
  if (error instanceof VerificationError) throw rejectedResponse(error.reason, error.message, true);
  if (!(error instanceof AggregateError)) throw error;
  const cause =
    error.errors.find(isTemporary) ?? error.errors[0] ?? new ResponseError(error.message, true);
  if (!(cause instanceof VerificationError)) throw cause;
  throw rejectedResponse(commonReason(error.errors)!, `verification failed: ${cause.message}`);
}
