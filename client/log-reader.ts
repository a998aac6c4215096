/** Reads the transparency log of a channel: proofs, checkpoints, and the policy that its configs give. */
import { toHex } from '../base/text.ts';
import { computeEnvelopeId } from '../ledger/envelope.ts';
import { fromUtf8 } from '../ledger/protobuf.ts';
import { readGenesis } from '../ledger/verify/audit.ts';
import { formatPolicy, proofsOffCause } from '../proofs/chain-policy.ts';
import { parseCheckpoint, verifyCheckpoint } from '../proofs/checkpoint.ts';
import { parseProof, proofBytesMax, verifyProof } from '../proofs/proof.ts';
import { noteBytesMax } from '../proofs/signed-note.ts';
import { type Rejected, toVerdict } from '../proofs/text-format.ts';
import { formatTilePath, servedBytesOf, type Tile } from '../proofs/tiles.ts';
import { askAll } from './ask-all.ts';
import type { Trust } from './chain-verifier.ts';
import { fetchConfigs, fetchHeader, lastConfigOf, type VerifiedConfig } from './config-blocks.ts';
import { type Attempt, hedgedRequest, slowResponseMsMax } from './hedged-request.ts';
import type { OrdererRanking } from './orderer-ranking.ts';
import { type Fetch, fetchBody, ProblemError, ResponseError } from './request.ts';

export type LogReaderOptions = {
  readonly ranking: OrdererRanking;
  readonly fetch: Fetch;
  readonly trust: Trust | undefined;
  readonly getRetryMs: () => number;
};

/** Time without any data after which a request counts as failed. */
const timeoutMs = 10_000;

export class LogReader {
  readonly #options: LogReaderOptions;
  /** The newest policy that was derived. It is derived again when a response does not fit it. */
  #policy: string | undefined;

  constructor(options: LogReaderOptions) {
    this.#options = options;
  }

  /** Throws unless the client has a valid block 0. */
  get trust(): Trust {
    const { trust } = this.#options;
    if (trust === undefined) throw new TypeError('this call needs the option trust, with block 0');
    readGenesis(trust.crypto, trust.genesis);
    return trust;
  }

  /** Returns the first valid response of an orderer. */
  askOne<T>(attempt: Attempt<T>): Promise<T> {
    const { ranking, getRetryMs } = this.#options;
    return hedgedRequest(ranking, attempt, getRetryMs(), AbortSignal.timeout(slowResponseMsMax));
  }

  /** Returns the valid responses of up to `count` orderers. */
  async askSeveral<T>(attempt: Attempt<T>, count = Number.POSITIVE_INFINITY): Promise<T[]> {
    const { ranking, getRetryMs } = this.#options;
    const limits = { retryMs: getRetryMs(), othersMs: ranking.defaultSilenceMs, count };
    return [...(await askAll(ranking, attempt, limits)).values()];
  }

  get ordererCount(): number {
    return this.#options.ranking.orderers.length;
  }

  /** All configs of the chain. Every orderer is asked for its newest one, because a faulty one could hide it. */
  async readConfigs(): Promise<VerifiedConfig[]> {
    const { trust } = this;
    const optionsWith = (signal: AbortSignal) => ({
      fetch: this.#options.fetch,
      signal,
      timeoutMs,
    });
    const claims = await this.askSeveral(async (orderer, signal) =>
      lastConfigOf(await fetchHeader(orderer, 'latest', optionsWith(signal))),
    );
    let failure: unknown;
    for (const newest of new Set(claims.sort((a, b) => b - a))) {
      try {
        const configs = await this.askOne((orderer, signal) =>
          fetchConfigs(orderer, trust, newest, optionsWith(signal)),
        );
        this.#policy = formatPolicy(trust.crypto.sha256, configs);
        return configs;
      } catch (error) {
        failure = error;
      }
    }
    throw failure;
  }

  async readPolicy(block = Number.POSITIVE_INFINITY): Promise<string> {
    const configs = (await this.readConfigs()).filter((config) => config.block <= block);
    return formatPolicy(this.trust.crypto.sha256, configs) ?? throwNotLogged();
  }

  readProof(id: string): Promise<string> {
    return this.askOne(async (orderer, signal) => {
      const url = `${orderer}/transactions/${id}/proof`;
      const proof = fromUtf8(await this.#fetch(url, 'text/plain', proofBytesMax, signal));
      const { envelope, checkpoint } = requireValid(toVerdict(() => parseProof(proof)));
      requireValid(toVerdict(() => parseCheckpoint(checkpoint)));
      const { trust } = this.#options;
      if (trust === undefined) return proof;
      if (toHex(computeEnvelopeId(trust.crypto.sha256, envelope)) !== id)
        throw new ResponseError('the proof is for another transaction');
      await this.#verify((policy) => verifyProof(trust.crypto, proof, policy));
      return proof;
    });
  }

  /** A faulty orderer can serve an outdated checkpoint, so the largest of several is taken. */
  async readCheckpoint(): Promise<string> {
    const checkpoints = await this.askSeveral(
      this.fetchCheckpoint,
      this.#options.ranking.witnessCount,
    );
    return checkpoints.sort((a, b) => b.size - a.size)[0]!.text;
  }

  /** With `trust`, the checkpoint is verified. */
  readonly fetchCheckpoint = async (orderer: string, signal: AbortSignal) => {
    const url = `${orderer}/log/checkpoint`;
    const text = fromUtf8(await this.#fetch(url, 'text/plain', noteBytesMax, signal));
    const { origin, size, root } = requireValid(toVerdict(() => parseCheckpoint(text)));
    const { trust } = this.#options;
    if (trust) await this.#verify((policy) => verifyCheckpoint(trust.crypto, text, policy));
    return { origin, size, root, text };
  };

  /** The tile is not verified. */
  fetchTile(orderer: string, tile: Tile, signal: AbortSignal): Promise<Uint8Array> {
    const url = `${orderer}/log/tile/${formatTilePath(tile)}`;
    return this.#fetch(url, 'application/octet-stream', servedBytesOf(tile), signal);
  }

  async #verify(verify: (policy: string) => { readonly ok: true } | Rejected): Promise<void> {
    if (this.#policy !== undefined && verify(this.#policy).ok) return;
    const verdict = verify(await this.readPolicy());
    // After a change of members, an orderer signs under the previous config for a moment.
    if (!verdict.ok) throw new ResponseError(`verification failed: ${verdict.why}`, true);
  }

  async #fetch(url: string, accept: string, bytesMax: number, signal: AbortSignal) {
    const { fetch } = this.#options;
    return (await fetchBody(url, { fetch, accept, bytesMax, signal, timeoutMs })).body;
  }
}

function requireValid<Valid extends { readonly ok: true }>(verdict: Valid | Rejected): Valid {
  if (verdict.ok) return verdict;
  throw new ResponseError(verdict.why);
}

/** The verified configs show this, so it is reported as if the orderers had. */
export function throwNotLogged(): never {
  throw new ProblemError({
    type: '/problems/not-logged',
    title: 'The channel has no transparency log',
    status: 404,
    code: 'not-logged',
    detail: `There is no log, because ${proofsOffCause}.`,
    instance: '',
  });
}
