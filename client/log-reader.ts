/** Reads the transparency log of a channel: proofs, checkpoints, and the policy that its configs give. */
import { toHex } from '../base/text.ts';
import { computeEnvelopeId } from '../ledger/envelope.ts';
import { equalBytes, fromUtf8 } from '../ledger/protobuf.ts';
import { hasFormerKey, isForgeable } from '../ledger/verify/anchor.ts';
import {
  addSharedSignature,
  formatPolicy,
  identifyLog,
  proofsOffCause,
} from '../proofs/chain-policy.ts';
import { type Checkpoint, parseCheckpoint, verifyCheckpoint } from '../proofs/checkpoint.ts';
import { type Consistency, checkConsistency } from '../proofs/consistency.ts';
import { type Inclusion, rootOfInclusion } from '../proofs/merkle.ts';
import { parseProof, proofBytesMax, verifyProof } from '../proofs/proof.ts';
import { noteBytesMax } from '../proofs/signed-note.ts';
import { type Rejected, toVerdict } from '../proofs/text-format.ts';
import { formatTilePath, servedBytesOf, type Tile, TiledTree } from '../proofs/tiles.ts';
import { askAll } from './ask-all.ts';
import type { Trust } from './chain-verifier.ts';
import type { CurrentChain } from './current-chain.ts';
import { type Attempt, hedgedRequest, slowResponseMsMax } from './hedged-request.ts';
import { rootOf, type VerifiedConfig } from './light/configs.ts';
import { witnessCount } from './light/witnesses.ts';
import type { Requester } from './reader.ts';
import { fetchBody, ProblemError, rejectedResponse, totalFailure } from './request.ts';
import { readPlace } from './transaction-json.ts';

/** Time without any data after which a request counts as failed. */
const timeoutMs = 10_000;

export class LogReader {
  readonly #requester: Requester;

  constructor(requester: Requester) {
    this.#requester = requester;
  }

  /** Throws unless the client has a valid block 0. */
  get #chain(): CurrentChain {
    const chain = this.#requester.chain;
    if (chain === undefined) throw new TypeError('this call needs the option trust, with block 0');
    return chain;
  }

  get trust(): Trust {
    return this.#chain.trust;
  }

  /** Returns the first valid response of an orderer. */
  askOne<T>(attempt: Attempt<T>): Promise<T> {
    const { ranking, retryMs } = this.#requester;
    return hedgedRequest(ranking, attempt, retryMs, AbortSignal.timeout(slowResponseMsMax));
  }

  /** How many orderers must agree: enough to include a correct one, or all that the client was given. */
  witnessCount(config: VerifiedConfig): number {
    const { length } = this.#requester.ranking.orderers;
    return Math.min(length, witnessCount(config, length));
  }

  /** All configs up to the one in force. */
  readConfigs(): Promise<VerifiedConfig[]> {
    return this.#chain.readConfigs(this.#requester.retryMs);
  }

  async readPolicy(block = Number.POSITIVE_INFINITY): Promise<string> {
    const configs = (await this.readConfigs()).filter((config) => config.block <= block);
    const { crypto, genesis } = this.trust;
    const [config, root] = [configs.at(-1), rootOf(crypto, genesis)];
    if (
      config &&
      config.block < root.block &&
      (hasFormerKey(config, root) || isForgeable(config, root))
    )
      throw new RangeError(
        `the anchor of block ${root.block} shuts out the keys of block ${block}: get a new proof, or use an earlier anchor`,
      );
    return formatPolicy(this.trust.crypto.sha256, configs) ?? throwNotLogged();
  }

  readProof(id: string): Promise<string> {
    return this.askOne(async (orderer, signal) => {
      const url = `${orderer}/transactions/${id}/proof`;
      const served = fromUtf8(await this.#fetch(url, 'text/plain', proofBytesMax, signal));
      const { envelope, checkpoint } = requireValid(toVerdict(() => parseProof(served)));
      requireValid(toVerdict(() => parseCheckpoint(checkpoint)));
      const proof = served.slice(0, -checkpoint.length) + (await this.#complete(checkpoint));
      const trust = this.#requester.chain?.trust;
      if (trust === undefined) return proof;
      if (toHex(computeEnvelopeId(trust.crypto.sha256, envelope)) !== id)
        throw rejectedResponse('unproven', 'the proof is for another transaction');
      const { block, index } = await this.#verify((policy) =>
        verifyProof(trust.crypto, proof, policy),
      );
      if (await this.#chain.mayHaveAbandonedBlocks()) {
        const place = { number: String(block), index };
        const found = await readPlace(this.#chain, orderer, id, place, signal);
        if (!equalBytes(envelope, found.envelope))
          throw rejectedResponse(
            'unproven',
            'the proof is of a history that a restart has abandoned',
          );
      }
      return proof;
    });
  }

  /** A faulty orderer can serve an outdated checkpoint, so the largest of several is taken. */
  async readCheckpoint(): Promise<string> {
    const { witnessCount } = this.#requester.ranking;
    return (await this.selectLargest(await this.readCheckpoints(2 * witnessCount - 1))).text;
  }

  /** The path of an entry of a verified checkpoint, from the tiles of any orderer. */
  readInclusion(index: number, { size, root }: Checkpoint): Promise<Inclusion> {
    const { sha256 } = this.trust.crypto;
    return this.askOne(async (orderer, signal) => {
      const falseTiles = rejectedResponse('forged', 'the tiles do not belong to the checkpoint');
      const tree = new TiledTree(sha256, size, async (tile) => {
        const hashes = await this.#fetchTile(orderer, tile, signal);
        return hashes.length === servedBytesOf(tile) ? hashes : Promise.reject(falseTiles);
      });
      const inclusion = await tree.inclusion(index);
      if (equalBytes(rootOfInclusion(sha256, inclusion)!, root)) return inclusion;
      throw falseTiles;
    });
  }

  /**
   * The checkpoints of up to `count` orderers. In `hybrid`, one silent orderer keeps the others from ruling out newer
   * blocks. Their local checkpoints then count if they reach `sizeMin`, so that lagging is not taken for a loss.
   */
  async readCheckpoints(count: number, sizeMin = 0) {
    const attempt = async (orderer: string, signal: AbortSignal) => {
      const url = `${orderer}/log/checkpoint`;
      try {
        return await this.#fetchCheckpoint(url, signal);
      } catch (error) {
        const isUnconfirmed = error instanceof ProblemError && error.code === 'catching-up';
        if (!isUnconfirmed || !(await this.#isHybrid())) throw error;
        const local = await this.#fetchCheckpoint(`${url}?covers=local`, signal).catch(() => {});
        if (local === undefined || local.size < sizeMin) throw error;
        return local;
      }
    };
    const { ranking, retryMs } = this.#requester;
    const limits = { retryMs, othersMs: ranking.defaultSilenceMs, count };
    return [...(await askAll(ranking, attempt, limits)).values()];
  }

  /** Undefined without `trust`. */
  #isHybrid(): Promise<boolean> | undefined {
    return this.#requester.chain?.withConfigs(
      async ({ configs }) => configs.at(-1)!.faultModel.name === 'hybrid',
    );
  }

  /** After a restart, the largest may be of the abandoned history. Then enough of the others must extend it. */
  async selectLargest<Each extends Checkpoint>(checkpoints: readonly Each[]): Promise<Each> {
    const descending = checkpoints.toSorted((a, b) => b.size - a.size);
    if (!(await this.#requester.chain?.mayHaveAbandonedBlocks())) return descending[0]!;
    for (const candidate of descending) {
      const longer = descending.filter(({ size }) => size >= candidate.size);
      const results = await Promise.allSettled(
        longer.map((later) => this.compare(candidate, later)),
      );
      const extending = results.filter(
        (each) => each.status === 'fulfilled' && each.value.kind !== 'replaced',
      );
      if (extending.length >= this.#requester.ranking.witnessCount) return candidate;
    }
    const why = rejectedResponse('unproven', 'too few orderers have the same history', true);
    throw totalFailure('no checkpoint is confirmed', [why]);
  }

  /** Any orderer may have the tiles: that of the later checkpoint may have pruned them. */
  compare(
    earlier: Checkpoint,
    later: Checkpoint,
  ): Promise<Exclude<Consistency, { kind: 'false-tiles' }>> {
    return this.askOne(async (orderer, signal) => {
      const result = await checkConsistency(this.trust.crypto, earlier, later, (tile) =>
        this.#fetchTile(orderer, tile, signal),
      );
      if (result.kind !== 'false-tiles') return result;
      throw rejectedResponse('forged', 'the tiles do not belong to the checkpoint');
    });
  }

  /** With `trust`, the checkpoint is verified. */
  async #fetchCheckpoint(url: string, signal: AbortSignal) {
    const served = fromUtf8(await this.#fetch(url, 'text/plain', noteBytesMax, signal));
    const { origin, size, root } = requireValid(toVerdict(() => parseCheckpoint(served)));
    const text = await this.#complete(served);
    const trust = this.#requester.chain?.trust;
    if (trust) await this.#verify((policy) => verifyCheckpoint(trust.crypto, text, policy));
    return { origin, size, root, text };
  }

  /** Other tools need the signature of the shared key. Version 0.4 has none, and a faulty orderer can leave it out. */
  async #complete(checkpoint: string): Promise<string> {
    const known = await this.#requester.chain?.withConfigs(async (each) => each);
    const log = known && identifyLog(known.configs);
    return log ? addSharedSignature(this.trust.crypto.sha256, log, checkpoint) : checkpoint;
  }

  /** The tile is not verified. */
  #fetchTile(orderer: string, tile: Tile, signal: AbortSignal): Promise<Uint8Array> {
    const url = `${orderer}/log/tile/${formatTilePath(tile)}`;
    return this.#fetch(url, 'application/octet-stream', servedBytesOf(tile), signal);
  }

  #verify<Valid extends { readonly ok: true }>(
    verify: (policy: string) => Valid | Rejected,
  ): Promise<Valid> {
    return this.#chain.withConfigs(async ({ configs }) => {
      const verdict = verify(formatPolicy(this.trust.crypto.sha256, configs) ?? throwNotLogged());
      if (verdict.ok) return verdict;
      // After a change of members, an orderer signs under the previous config for a moment.
      throw rejectedResponse(verdict.reason, `verification failed: ${verdict.why}`, true);
    });
  }

  async #fetch(url: string, accept: string, bytesMax: number, signal: AbortSignal) {
    const { fetch } = this.#requester;
    return (await fetchBody(url, { fetch, accept, bytesMax, signal, timeoutMs })).body;
  }
}

function requireValid<Valid extends { readonly ok: true }>(verdict: Valid | Rejected): Valid {
  if (verdict.ok) return verdict;
  throw rejectedResponse(verdict.reason, verdict.why);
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
