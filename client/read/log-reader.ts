/** Reads the transparency log of a channel: its checkpoints, its tiles, and the policy that its configs give. */

import { toBase64 } from '../../base/text.ts';
import { equalBytes, fromUtf8 } from '../../ledger/protobuf.ts';
import { hasFormerKey, isForgeable } from '../../ledger/verify/anchor.ts';
import { formatPolicy } from '../../proofs/chain-policy.ts';
import type { Checkpoint } from '../../proofs/checkpoint.ts';
import { type Consistency, checkConsistency } from '../../proofs/consistency.ts';
import { consistencyProofOf, type Inclusion, rootOfInclusion } from '../../proofs/merkle.ts';
import { noteBytesMax } from '../../proofs/signed-note.ts';
import {
  formatTilePath,
  rootsOfTiles,
  servedBytesOf,
  type Tile,
  TiledTree,
} from '../../proofs/tiles.ts';
import type { OrdererTurn, Reader } from '../ask/reader.ts';
import { rootOf, type VerifiedConfig } from '../light/configs.ts';
import { witnessCount } from '../light/witnesses.ts';
import { hasProblem, rejectedResponse, totalFailure } from '../transport/request.ts';
import type { Trust } from '../verify/chain-verifier.ts';
import {
  type ProvedCheckpoint,
  throwNotLogged,
  verifyLogCheckpoint,
} from '../verify/log-checkpoints.ts';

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
      const roots = rootsOfTiles(sha256, async (tile) => {
        const hashes = await this.#fetchTile(turn, tile);
        return hashes.length === servedBytesOf(tile) ? hashes : Promise.reject(falseTiles);
      });
      const inclusion = await new TiledTree(sha256, size, roots).inclusion(index);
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
        if (!hasProblem(error, 'catching-up') || !(await reader.trustedChain.isHybrid()))
          throw error;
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
    if (!(await this.#reader.trustedChain.mayHaveAbandonedBlocks())) return descending[0]!;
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

  async #fetchCheckpoint(turn: OrdererTurn, query: string): Promise<ProvedCheckpoint> {
    const served = await this.#fetch(turn, `log/checkpoint${query}`, 'text/plain', noteBytesMax);
    return verifyLogCheckpoint(this.#reader.trustedChain, fromUtf8(served));
  }

  /** The tile is not verified. */
  #fetchTile(turn: OrdererTurn, tile: Tile): Promise<Uint8Array> {
    const path = `log/tile/${formatTilePath(tile)}`;
    return this.#fetch(turn, path, 'application/octet-stream', servedBytesOf(tile));
  }

  async #fetch(turn: OrdererTurn, path: string, accept: string, bytesMax: number) {
    return (await this.#reader.get(turn, path, { accept, bytesMax })).body;
  }
}
