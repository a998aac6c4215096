/** Reads the transparency log of a channel: proofs, checkpoints, and the policy that its configs give. */
import { toBase64, toHex } from '../../base/text.ts';
import { computeEnvelopeId } from '../../ledger/envelope.ts';
import { equalBytes, fromUtf8 } from '../../ledger/protobuf.ts';
import { hasFormerKey, isForgeable } from '../../ledger/verify/anchor.ts';
import {
  addSharedSignature,
  formatPolicy,
  identifyLog,
  proofsOffCause,
} from '../../proofs/chain-policy.ts';
import { type Checkpoint, parseCheckpoint, verifyCheckpoint } from '../../proofs/checkpoint.ts';
import { type Consistency, checkConsistency } from '../../proofs/consistency.ts';
import { consistencyProofOf, type Inclusion, rootOfInclusion } from '../../proofs/merkle.ts';
import { parseProof, proofBytesMax, verifyProof } from '../../proofs/proof.ts';
import { noteBytesMax } from '../../proofs/signed-note.ts';
import { type Rejected, toVerdict } from '../../proofs/text-format.ts';
import { formatTilePath, servedBytesOf, type Tile, TiledTree } from '../../proofs/tiles.ts';
import type { OrdererTurn, Reader } from '../ask/reader.ts';
import { rootOf, type VerifiedConfig } from '../light/configs.ts';
import { witnessCount } from '../light/witnesses.ts';
import {
  createProblemError,
  hasProblem,
  rejectedResponse,
  totalFailure,
} from '../transport/request.ts';
import type { Trust } from '../verify/chain-verifier.ts';
import { readPlace } from './verified-reads.ts';

export class LogReader {
  readonly #reader: Reader;

  constructor(reader: Reader) {
    this.#reader = reader;
  }

  get trust(): Trust {
    return this.#reader.trustedChain.trust;
  }

  /** How many orderers must agree: enough to include a correct one, or all that the client was given. */
  witnessCount(config: VerifiedConfig): number {
    const { length } = this.#reader.orderers;
    return Math.min(length, witnessCount(config, length));
  }

  /** All configs up to the one in force. */
  readConfigs(): Promise<VerifiedConfig[]> {
    const chain = this.#reader.trustedChain;
    // A survey asks all orderers, so it is repeated as if they were one.
    return this.#reader.askOne(({ signal }) => chain.readConfigs(signal), { sources: ['all'] });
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
        `the trust anchor of block ${root.block} shuts out the keys of block ${block}: get a new proof, or use an earlier trust anchor`,
      );
    return formatPolicy(this.trust.crypto.sha256, configs) ?? throwNotLogged();
  }

  readProof(id: string): Promise<string> {
    return this.#reader.askOne(async (turn) => {
      const served = fromUtf8(
        await this.#fetch(turn, `transactions/${id}/proof`, 'text/plain', proofBytesMax),
      );
      const { envelope, checkpoint } = parseServed(parseProof, served);
      parseServed(parseCheckpoint, checkpoint);
      const proof = served.slice(0, -checkpoint.length) + (await this.#complete(checkpoint));
      const trust = this.#reader.chain?.trust;
      if (trust === undefined) return proof;
      if (toHex(computeEnvelopeId(trust.crypto.sha256, envelope)) !== id)
        throw rejectedResponse('unproven', 'the proof is for another transaction');
      const { block, index } = await this.#verify((policy) =>
        verifyProof(trust.crypto, proof, policy),
      );
      if (await this.#reader.trustedChain.mayHaveAbandonedBlocks()) {
        const place = { number: String(block), index };
        const found = await readPlace(this.#reader, turn, id, place);
        if (!equalBytes(envelope, found.block.envelopes[found.index]!))
          throw rejectedResponse(
            'unproven',
            'the proof is of a history that a chain restart has abandoned',
          );
      }
      this.#reader.trustedChain.onBlock(block);
      return proof;
    });
  }

  /** A faulty orderer can serve an outdated checkpoint, so the largest of several is taken. */
  async readCheckpoint(): Promise<string> {
    const { witnessCount } = this.#reader;
    return (await this.selectLargest(await this.readCheckpoints(2 * witnessCount - 1))).text;
  }

  /**
   * The body of `add-checkpoint` for an outside witness (c2sp.org/tlog-witness). Such a witness verifies only the shared key
   * of the log, with which a faulty orderer can sign anything, and it never leaves a checkpoint that it has accepted. So it
   * must get only checkpoints whose cosignatures were verified.
   *
   * `oldSize`: that of the last checkpoint that the witness has cosigned. Throws a RangeError if the log is smaller.
   */
  async readWitnessRequest(oldSize: number): Promise<string> {
    if (!Number.isSafeInteger(oldSize) || oldSize < 0)
      throw new TypeError('the size at the outside witness must be 0 or a positive whole number');
    const { sha256 } = this.trust.crypto;
    // It fails unless enough orderers confirm the config whose members must cosign.
    const configs = await this.readConfigs();
    const count = 2 * this.witnessCount(configs.at(-1)!) - 1;
    const later = await this.selectLargest(await this.readCheckpoints(count, oldSize));
    if (oldSize > later.size)
      throw new RangeError(
        `the outside witness has ${oldSize} entries, and the log only ${later.size}: a restore has abandoned them, or the witness has accepted a false checkpoint`,
      );
    const needsProof = oldSize > 0 && oldSize < later.size;
    const proof = needsProof
      ? consistencyProofOf(sha256, await this.#readInclusion(oldSize - 1, later))
      : [];
    return [`old ${oldSize}`, ...proof.map(toBase64), '', later.text].join('\n');
  }

  /** The path of an entry of a verified checkpoint, from the tiles of any orderer. */
  #readInclusion(index: number, { size, root }: Checkpoint): Promise<Inclusion> {
    const { sha256 } = this.trust.crypto;
    return this.#reader.askOne(async (turn) => {
      const falseTiles = rejectedResponse(
        'forged',
        'the tiles do not belong to the log checkpoint',
      );
      const tree = new TiledTree(sha256, size, async (tile) => {
        const hashes = await this.#fetchTile(turn, tile);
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
    const reader = this.#reader;
    const attempt = async (turn: OrdererTurn) => {
      try {
        return await this.#fetchCheckpoint(turn, '');
      } catch (error) {
        if (!hasProblem(error, 'catching-up') || !(await reader.chain?.isHybrid())) throw error;
        const local = await this.#fetchCheckpoint(turn, '?covers=local').catch(() => {});
        if (local === undefined || local.size < sizeMin) throw error;
        return local;
      }
    };
    return reader.ask(attempt, {
      subject: 'that the log checkpoint is the latest',
      isEnough: ({ length }) => length >= reader.neededCount,
      isComplete: ({ length }) => length >= count,
    });
  }

  /** After a restart, the largest may be of the abandoned history. Then enough of the others must extend it. */
  async selectLargest<Each extends Checkpoint>(checkpoints: readonly Each[]): Promise<Each> {
    const descending = checkpoints.toSorted((a, b) => b.size - a.size);
    if (!(await this.#reader.chain?.mayHaveAbandonedBlocks())) return descending[0]!;
    for (const candidate of descending) {
      const longer = descending.filter(({ size }) => size >= candidate.size);
      const results = await Promise.allSettled(
        longer.map((later) => this.compare(candidate, later)),
      );
      const extending = results.filter(
        (each) => each.status === 'fulfilled' && each.value.kind !== 'replaced',
      );
      if (extending.length >= this.#reader.witnessCount) return candidate;
    }
    const why = rejectedResponse('unproven', 'too few orderers have the same history', true);
    throw totalFailure('no log checkpoint is confirmed', [why]);
  }

  /** Any orderer may have the tiles: that of the later checkpoint may have pruned them. */
  compare(
    earlier: Checkpoint,
    later: Checkpoint,
  ): Promise<Exclude<Consistency, { kind: 'false-tiles' }>> {
    return this.#reader.askOne(async (turn) => {
      const result = await checkConsistency(this.trust.crypto, earlier, later, (tile) =>
        this.#fetchTile(turn, tile),
      );
      if (result.kind !== 'false-tiles') return result;
      throw rejectedResponse('forged', 'the tiles do not belong to the log checkpoint');
    });
  }

  /** With `trust`, the checkpoint is verified. */
  async #fetchCheckpoint(turn: OrdererTurn, query: string) {
    const served = fromUtf8(
      await this.#fetch(turn, `log/checkpoint${query}`, 'text/plain', noteBytesMax),
    );
    const { origin, size, root } = parseServed(parseCheckpoint, served);
    const text = await this.#complete(served);
    const trust = this.#reader.chain?.trust;
    if (trust) await this.#verify((policy) => verifyCheckpoint(trust.crypto, text, policy));
    return { origin, size, root, text };
  }

  /** Other tools need the signature of the shared key. Version 0.4 has none, and a faulty orderer can leave it out. */
  async #complete(checkpoint: string): Promise<string> {
    const known = await this.#reader.chain?.withConfigs(async (each) => each);
    const log = known && identifyLog(known.configs);
    return log ? addSharedSignature(this.trust.crypto.sha256, log, checkpoint) : checkpoint;
  }

  /** The tile is not verified. */
  #fetchTile(turn: OrdererTurn, tile: Tile): Promise<Uint8Array> {
    const path = `log/tile/${formatTilePath(tile)}`;
    return this.#fetch(turn, path, 'application/octet-stream', servedBytesOf(tile));
  }

  #verify<Valid extends { readonly ok: true }>(
    verify: (policy: string) => Valid | Rejected,
  ): Promise<Valid> {
    return this.#reader.trustedChain.withConfigs(async ({ configs }) => {
      const verdict = verify(formatPolicy(this.trust.crypto.sha256, configs) ?? throwNotLogged());
      if (verdict.ok) return verdict;
      // After a change of members, an orderer signs under the previous config for a moment.
      throw rejectedResponse(verdict.reason, `verification failed: ${verdict.why}`, true);
    });
  }

  async #fetch(turn: OrdererTurn, path: string, accept: string, bytesMax: number) {
    return (await this.#reader.get(turn, path, { accept, bytesMax })).body;
  }
}

/** Turns the `Rejection` of a parser into the error for an invalid response. */
function parseServed<Parsed>(parse: (text: string) => Parsed, text: string): Parsed {
  const verdict = toVerdict(() => parse(text));
  if (verdict.ok) return verdict;
  throw rejectedResponse(verdict.reason, verdict.why);
}

/** The verified configs show this, so it is reported as if the orderers had. */
export function throwNotLogged(): never {
  throw createProblemError(404, 'not-logged', `There is no log, because ${proofsOffCause}.`);
}
