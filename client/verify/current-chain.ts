/**
 * Verifies single blocks for a client, under the configs that the light client has found. So a block
 * does not pass if a restart has abandoned it, or if it follows a restart that only a liar has.
 */

import { describeHeader } from '../../api/formats/header-json.ts';
import type { HeaderJson } from '../../api/formats/json-types.ts';
import { oncePerObject } from '../../base/per-object.ts';
import { anySignal } from '../../base/signals.ts';
import { toHex } from '../../base/text.ts';
import { parseBlock } from '../../ledger/block.ts';
import { ByteCache } from '../../ledger/byte-cache.ts';
import { parseCertificate } from '../../ledger/certificate.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { toUtf8 } from '../../ledger/protobuf.ts';
import { readAnchor } from '../../ledger/verify/anchor.ts';
import type { SignedHeader } from '../../ledger/verify/block-rejection.ts';
import { verifyReceipt } from '../../ledger/verify/receipt.ts';
import { commonReason, type Reason } from '../../ledger/verify/rejection.ts';
import { configsUpTo, findEpoch, isAbandoned, type VerifiedConfig } from '../light/configs.ts';
import { LightClient } from '../light/light-client.ts';
import type { Turn } from '../light/scheduler.ts';
import { isPruned, VerificationError } from '../light/source.ts';
import type { Survey } from '../light/survey.ts';
import type { ClientOptions } from '../options.ts';
import type { Fetch } from '../transport/fetch.ts';
import { type HttpSource, httpSource } from '../transport/http-source.ts';
import {
  type Claimed,
  isAccessDenied,
  isTemporary,
  ResponseError,
  rejectedResponse,
  totalFailure,
} from '../transport/request.ts';
import { systemRuntime } from '../transport/system-runtime.ts';
import {
  type ChainVerdict,
  ChainVerifier,
  describeTransactions,
  rebuildHeader,
  type Trust,
  type VerifiedHeader,
  type VerifiedTransaction,
} from './chain-verifier.ts';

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

/** A block of the current chain. Only this file makes one. */
export type ProvedBlock = {
  readonly header: HeaderJson;
  readonly bytes: Uint8Array;
  readonly envelopes: readonly Uint8Array[];
  /** They are described at the first use. */
  readonly transactions: readonly VerifiedTransaction[];
};

/** True only for a block that was certified before some moment. */
export type IsEarlier = (block: number) => boolean;

type SourceTurn = Pick<Turn<string>, 'source' | 'signal'>;

export class CurrentChain {
  readonly trust: Trust;
  /** The config of block 0. */
  readonly genesis: VerifiedConfig;
  readonly light: LightClient<HttpSource>;
  readonly #root: VerifiedConfig;
  readonly #sources: readonly HttpSource[];
  /** The blocks that are being read, by orderer and number. Many submissions are answered with one block. */
  readonly #reading = new Map<string, Promise<ProvedBlock[]>>();
  #known: Known | undefined;
  /** The most blocks that this client has seen since the newest restart, which has this history. */
  #seen: { readonly height: number; readonly restart?: string | undefined } = { height: 0 };
  /** Calls that run at the same time share one survey. */
  #surveying: Promise<Known> | undefined;
  /** True once an orderer has refused to let this client read a block. */
  #wasDenied = false;

  /** Throws if the trusted file is no block 0 or anchor, so that no orderer is blamed for that. */
  constructor(
    trust: Trust,
    bases: readonly string[],
    fetch: Fetch | undefined,
    onRestart?: ClientOptions['onRestart'],
  ) {
    const crypto = withKeptKeys(trust.crypto);
    const sources = bases.map((base) => httpSource(base, base, fetch));
    const { genesis, config: root } = readAnchor(crypto, trust.genesis);
    this.trust = { crypto, genesis: trust.genesis };
    this.genesis = genesis;
    this.#root = root;
    this.#sources = sources;
    this.light = new LightClient({ crypto, root, sources, runtime: systemRuntime, onRestart });
  }

  /** No answer counts that has fewer blocks. */
  get seenHeight(): number {
    return this.#seen.restart === this.#lastRestart ? this.#seen.height : 0;
  }

  get #lastRestart(): string | undefined {
    return this.#known?.configs.findLast(({ isRestart }) => isRestart)?.history;
  }

  /** Call it for each block that is proved to be in the chain. */
  onBlock(number: number): void {
    this.#seen = { height: Math.max(this.seenHeight, number + 1), restart: this.#lastRestart };
  }

  /** The config that was in force at the last survey, or else the trusted one. */
  get config(): VerifiedConfig {
    return this.#known?.configs.at(-1) ?? this.#root;
  }

  get mayHaveLog(): boolean {
    return this.#known === undefined || this.config.settings.proofs;
  }

  /**
   * Notes which blocks are known to exist by now. It waits up to `waitMs` for a survey, which the verification of an answer
   * would need in any case, and throws only if the orderers refuse to let this client read, or most have another chain.
   */
  async markEnd(waitMs: number, signal: AbortSignal | undefined): Promise<IsEarlier> {
    if (this.#recent(surveyAgeMsMax) === undefined) {
      const done = new AbortController();
      // The surveys of a writer that may not read all fail, and one silent orderer would hold up each of its calls.
      const isClosed = this.#wasDenied && this.#known === undefined;
      const pauseMs = isClosed ? waitMs / 10 : waitMs;
      const late = this.light.scheduler.pause(pauseMs, anySignal(signal, done.signal));
      const surveyed = this.#survey().catch((error) => {
        if (isAccessDenied(error)) throw error;
        if (error.isOtherChain) throw totalFailure('nothing was sent', [error]);
      });
      await Promise.race([surveyed, late]).finally(() => done.abort());
    }
    const height = Math.max(this.seenHeight, this.#known?.survey.height ?? 0);
    const restart = this.#lastRestart;
    return (block) => block < height && restart === this.#lastRestart;
  }

  async readBlock(turn: SourceTurn, number: number): Promise<ProvedBlock> {
    return (await this.readBlocks(turn, number, 1))[0]!;
  }

  /** At least one block from this number on. Throws like `verifyBlock`, or the error of the request. */
  readBlocks({ source, signal }: SourceTurn, from: number, countMax: number) {
    const key = `${from} ${countMax} ${source}`;
    const read = async (): Promise<ProvedBlock[]> => {
      const sent = await this.#sources
        .find(({ url }) => url === source)!
        .blocks(from, countMax, signal)
        .catch((error) => {
          this.#wasDenied ||= isAccessDenied(error);
          throw error;
        });
      const blocks: ProvedBlock[] = [];
      for (const [row, bytes] of sent.entries()) {
        // The hash of the last block covers the others, so only that one may need witnesses.
        const block = await this.#verifyBlock(from + row, bytes, undefined, row + 1 < sent.length);
        if (row > 0 && block.header.previousHash !== blocks.at(-1)!.header.hash)
          throw rejectedResponse('unproven', `block ${from + row} has a wrong previous hash`);
        blocks.push(block);
      }
      return blocks;
    };
    // The call that has begun a shared read may be aborted.
    const shared = this.#reading.get(key)?.catch(read);
    if (shared !== undefined) return shared;
    const own = read().finally(() => this.#reading.delete(key));
    this.#reading.set(key, own);
    return own;
  }

  /** Throws a ResponseError unless the current chain has this block under this number. */
  verifyBlock(number: number, bytes: Uint8Array, ageMsMax?: number): Promise<ProvedBlock> {
    return this.#verifyBlock(number, bytes, ageMsMax, false);
  }

  #verifyBlock(
    number: number,
    bytes: Uint8Array,
    ageMsMax: number | undefined,
    isCovered: boolean,
  ) {
    return this.withConfigs(async (known): Promise<ProvedBlock> => {
      const verdict = await this.#verifyIn(
        known,
        number,
        (each) => each.verifyStored(bytes),
        isCovered,
      );
      const block = parseBlock(bytes)!;
      const header = describe(block, verdict.hash, known);
      const { crypto } = this.trust;
      let transactions: VerifiedTransaction[] | undefined;
      return {
        header,
        bytes,
        envelopes: block.data,
        get transactions() {
          transactions ??= describeTransactions(crypto, verdict, block.data);
          return transactions;
        },
      };
    }, ageMsMax);
  }

  /** Like `verifyBlock`, for the header of a block that has no config. */
  verifyHeader(number: number, claim: Claimed<HeaderJson>, ageMsMax?: number): Promise<HeaderJson> {
    const json = { ...claim, configBlock: undefined } as HeaderJson;
    return this.withConfigs(async (known) => {
      const { hash } = await this.#verifyIn(
        known,
        number,
        (each) => each.verifyHeader(json),
        false,
      );
      return describe(rebuildHeader(json), hash, known);
    }, ageMsMax);
  }

  /** Throws a ResponseError unless the receipt is valid under block 0. That does not show that the chain still has its block. */
  verifyReceipt(receipt: unknown) {
    const verdict = verifyReceipt(this.trust.crypto, receipt, this.genesis.bytes);
    if (verdict.ok) return verdict;
    throw rejectedResponse(verdict.reason, `invalid receipt: ${verdict.why}`);
  }

  /** All configs up to the one in force. Throws unless enough orderers show it. */
  async readConfigs(signal: AbortSignal): Promise<VerifiedConfig[]> {
    return configsUpTo((await this.light.current(signal).catch(throwAsResponse)).config);
  }

  /** False if the chain has had no restart, so that all valid signatures are for its blocks. */
  mayHaveAbandonedBlocks(): Promise<boolean> {
    return this.withConfigs(async ({ configs }) => configs.some(({ isRestart }) => isRestart));
  }

  isHybrid(): Promise<boolean> {
    return this.withConfigs(async ({ configs }) => configs.at(-1)!.faultModel.name === 'hybrid');
  }

  /** Calls `use` with a recent survey. If it fails, the chain may have got another config, so it gets a new one. */
  async withConfigs<T>(use: (known: Known) => Promise<T>, ageMsMax = surveyAgeMsMax): Promise<T> {
    const recent = this.#recent(ageMsMax);
    const result = recent && (await use(recent).catch(() => undefined));
    if (result !== undefined) return result;
    for (let round = 0; ; await this.light.scheduler.pause(newConfigPausesMs[round++]!)) {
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
    isCovered: boolean,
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
    if (isCovered) return verdict;
    // The hash of one orderer is all there is if the others are down, or have pruned the block.
    if (needsProof || (needsWitnesses && survey.doubt === undefined && this.#sources.length > 1)) {
      const hash = await this.light.hashAt(survey, number).catch((error) => {
        if (isPruned(error) && !needsProof) return verdict.hash;
        // The problem that a witness has sent must not pass for a rejection by the orderer that has sent the block.
        throw fail(error.message, true);
      });
      if (hash !== verdict.hash) throw reject(abandoned);
    }
    this.onBlock(number);
    return verdict;
  }

  #recent(ageMsMax: number): Known | undefined {
    const known = this.#known;
    if (known === undefined) return undefined;
    const ageMs = systemRuntime.now() - known.atMs;
    if (ageMs < ageMsMax) return known;
    if (known.survey.doubt === undefined || ageMs >= doubtfulAgeMsMax) return undefined;
    this.#survey().catch(() => (this.#known = undefined));
    return known;
  }

  #survey(): Promise<Known> {
    this.#surveying ??= this.light
      .survey(undefined, 'blocks')
      .then(
        (survey) => {
          if (survey.undisputed === undefined)
            throw rejectedResponse('unproven', survey.doubt!, true);
          this.#known = {
            survey,
            configs: configsUpTo(survey.undisputed),
            atMs: systemRuntime.now(),
          };
          return this.#known;
        },
        (error) => throwSurveyFailure(error, this.#sources.length),
      )
      .finally(() => (this.#surveying = undefined));
    return this.#surveying;
  }
}

/** To parse a public key takes as long as to verify a signature, and the same few keys sign nearly all. */
const withKeptKeys = oncePerObject((crypto: Crypto): Crypto => {
  const keys = new ByteCache({ entriesMax: 256, keyBytesMax: 4096 }, (pem) =>
    crypto.publicKey(pem),
  );
  return { ...crypto, publicKey: (pem) => keys.get(typeof pem === 'string' ? toUtf8(pem) : pem) };
});

function describe(
  { header, metadata }: SignedHeader,
  hash: string,
  { configs }: Known,
): HeaderJson {
  const { writers } = findEpoch(configs, header.number).config.settings;
  return describeHeader(header, hash, parseCertificate(metadata)!, writers);
}

/** Like `throwAsResponse`, and marks the failure of a survey in which most orderers have shown an invalid chain. */
function throwSurveyFailure(error: unknown, sourceCount: number): never {
  const errors: unknown[] = error instanceof AggregateError ? error.errors : [];
  const invalid = errors.filter((each) => each instanceof VerificationError);
  if (2 * invalid.length <= sourceCount) throwAsResponse(error);
  const why = `verification failed: ${invalid[0]!.message}`;
  throw Object.assign(rejectedResponse(commonReason(errors)!, why), { isOtherChain: true });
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
