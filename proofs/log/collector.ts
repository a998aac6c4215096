/**
 * Collects the cosignatures of a quorum for a checkpoint, and signs it as the log. It does so only when a reader
 * asks, and all readers share the result: one checkpoint proves all entries below its size.
 */
import { toUtf8 } from '../../ledger/protobuf.ts';
import { consenterKey } from '../chain-policy.ts';
import { cosignedBytes, encodeCosignature } from '../checkpoint.ts';
import { isRefusal, type Refusal, unavailable } from '../log-reads.ts';
import { formatNote, type KeyRole } from '../signed-note.ts';
import { encodeMessage } from './messages.ts';
import { type EpochParts, type OwnCheckpoint, repeatMs, type Witness } from './witness.ts';

export type SignedCheckpoint = Pick<OwnCheckpoint, 'height' | 'size' | 'root'> & {
  readonly note: string;
};

/** The collection for one checkpoint. */
type Round = {
  readonly own: OwnCheckpoint;
  /** The valid cosignatures, by peer. */
  readonly signatures: Map<number, Uint8Array>;
  /** The peers that have sent an invalid one. Their further ones are not verified. */
  readonly dissenters: Set<number>;
  readonly endMs: number;
};

/** A round keeps its height for this time, so that slow peers can reach it. Later they may have pruned its hashes. */
const roundMs = 5_000;

export class Collector {
  readonly #parts: EpochParts;
  readonly #witness: Witness;
  readonly #reportedDissenters = new Set<number>();
  #newest: SignedCheckpoint | undefined;
  #round: Round | undefined;
  #attempt: Promise<Refusal | undefined> | undefined;
  #onQuorum: (() => void) | undefined;

  constructor(parts: EpochParts, witness: Witness) {
    this.#parts = parts;
    this.#witness = witness;
  }

  /** A checkpoint of at least this height, which the ledger has. It asks the others once, and waits up to `repeatMs`. */
  async collect(height: number): Promise<SignedCheckpoint | Refusal> {
    while (this.#newest === undefined || this.#newest.height < height) {
      this.#attempt ??= this.#ask().finally(() => {
        this.#attempt = undefined;
      });
      const refusal = await this.#attempt;
      if (refusal !== undefined) return refusal;
    }
    return this.#newest;
  }

  onCosignature(peer: number, height: number, signature: Uint8Array): void {
    const { membership, services } = this.#parts;
    const round = this.#round;
    if (round?.own.height !== height || round.signatures.has(peer) || round.dissenters.has(peer))
      return;
    const { id, key } = membership.config.consenters[peer]!;
    if (key.verify(cosignedBytes(round.own.text, round.own.seconds), signature)) {
      round.signatures.set(peer, signature);
      if (this.#hasQuorum(round)) this.#onQuorum?.();
      return;
    }
    round.dissenters.add(peer);
    if (this.#reportedDissenters.has(peer)) return;
    this.#reportedDissenters.add(peer);
    const why = `it is faulty, or has other blocks below ${height}`;
    services.log({ level: 'warn', message: 'invalid cosignature received', orderer: id, why });
  }

  /** Undefined if the round is complete. */
  async #ask(): Promise<Refusal | undefined> {
    const { membership, services, waits } = this.#parts;
    if (this.#round === undefined || services.timers.nowMs() >= this.#round.endMs) {
      const own = await this.#witness.cosign(services.store.height);
      if (isRefusal(own)) return unavailable(own.why);
      const signatures = new Map([[membership.self, own.signature]]);
      this.#round = {
        own,
        signatures,
        dissenters: new Set(),
        endMs: services.timers.nowMs() + roundMs,
      };
    }
    const round = this.#round;
    if (!this.#hasQuorum(round) && !waits.isClosed) {
      const request = encodeMessage({ kind: 'cosignature-request', height: round.own.height });
      for (const peer of membership.config.consenters.keys())
        if (!round.signatures.has(peer)) membership.send(peer, request);
      await waits.wait(repeatMs, (end) => {
        this.#onQuorum = end;
        return () => (this.#onQuorum = undefined);
      });
    }
    if (!this.#hasQuorum(round)) {
      const { quorum } = membership.config.faultModel;
      return unavailable(
        `${round.signatures.size} orderers have cosigned the checkpoint, and ${quorum} must.`,
      );
    }
    const bytes = await membership.signer.sign(toUtf8(round.own.text));
    if (bytes === undefined) return unavailable('The key of this orderer cannot sign now.');
    [this.#newest, this.#round] = [this.#sign(round, bytes), undefined];
    return undefined;
  }

  #hasQuorum({ signatures }: Round): boolean {
    return signatures.size >= this.#parts.membership.config.faultModel.quorum;
  }

  #sign(
    { own: { height, size, root, text, seconds }, signatures }: Round,
    bytes: Uint8Array,
  ): SignedCheckpoint {
    const { keeper, membership, services } = this.#parts;
    const { consenters, faultModel } = membership.config;
    const keyOf = (peer: number, role: KeyRole) =>
      consenterKey(services.crypto.sha256, keeper.log.origin, consenters[peer]!, role);
    const ofLog = { ...keyOf(membership.self, 'log'), bytes };
    const cosignatures = [...signatures]
      .slice(0, faultModel.quorum)
      .sort(([a], [b]) => a - b)
      .map(([peer, bytes]) => ({
        ...keyOf(peer, 'witness'),
        bytes: encodeCosignature(seconds, bytes),
      }));
    return { height, size, root, note: formatNote({ text, signatures: [ofLog, ...cosignatures] }) };
  }
}
