/**
 * Collects the cosignatures of a quorum for a checkpoint, and signs it as the log. It does so only when a reader
 * asks, and all readers share the result: one checkpoint proves all entries below its size. While the log is idle,
 * a reader gets new cosignatures for the same tree, because their time shows that it is still the newest.
 */
import { signerFromPem } from '../../ledger/crypto/node.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import { privateKeyPemOfSeed } from '../../ledger/ed25519-seed.ts';
import { toUtf8 } from '../../ledger/protobuf.ts';
import { consenterKey, sharedKey } from '../chain-policy.ts';
import { cosignedBytes, encodeCosignature } from '../checkpoint.ts';
import { isRefusal, type Refusal, unavailable } from '../log-reads.ts';
import { formatNote, type KeyRole } from '../signed-note.ts';
import { type Cosignature, encodeMessage, type Request } from './messages.ts';
import {
  cannotSign,
  type EpochParts,
  type OwnCheckpoint,
  repeatMs,
  type Witness,
} from './witness.ts';

export type SignedCheckpoint = Pick<OwnCheckpoint, 'height' | 'size' | 'root'> & {
  readonly note: string;
};

/** The collection for one checkpoint. */
type Round = {
  readonly own: OwnCheckpoint;
  /** The valid cosignatures, by peer. */
  readonly signatures: Map<number, Pick<OwnCheckpoint, 'seconds' | 'signature'>>;
  /** The peers that have sent an invalid one. Their further ones are not verified. */
  readonly dissenters: Set<number>;
  readonly endMs: number;
  /** How often it has asked the peers, and waited for them. */
  attemptCount: number;
};

/** A round keeps its height for this time, so that slow peers can reach it. Later they may have pruned its hashes. */
const roundMs = 5_000;
/** A checkpoint is served for this time before it is renewed. That bounds the signatures that readers can cause. */
const renewalMs = 1_000;
/** A cosignature is stale if it is so much older than this orderer's. Its orderer lies, or has an earlier version or a wrong clock. */
const staleSeconds = 60;
/** After so many attempts, a stale cosignature or checkpoint is served rather than none. */
const freshAttemptsMax = 5;

export class Collector {
  readonly #parts: EpochParts;
  readonly #witness: Witness;
  readonly #reportedDissenters = new Set<number>();
  #sharedSigner: Signer | undefined;
  #newest: SignedCheckpoint | undefined;
  #renewAtMs = 0;
  #round: Round | undefined;
  #attempt: Promise<Refusal | undefined> | undefined;
  #onComplete: (() => void) | undefined;

  constructor(parts: EpochParts, witness: Witness) {
    this.#parts = parts;
    this.#witness = witness;
  }

  /** A checkpoint of at least this height, which the ledger has. If it has none yet, it asks the others once, and waits up to `repeatMs`. */
  async collect(height: number): Promise<SignedCheckpoint | Refusal> {
    if (this.#newest !== undefined && this.#newest.height >= height) await this.#renew();
    while (this.#newest === undefined || this.#newest.height < height) {
      const refusal = await this.#joinAttempt();
      if (refusal !== undefined) return refusal;
    }
    return this.#newest;
  }

  onCosignature(peer: number, cosignature: Cosignature): void {
    const { membership, services } = this.#parts;
    const [round, { height, signature }] = [this.#round, cosignature];
    if (round?.own.height !== height || round.signatures.has(peer) || round.dissenters.has(peer))
      return;
    const { own } = round;
    const seconds = 'seconds' in cosignature ? cosignature.seconds : own.blockSeconds;
    // Verifiers may reject a checkpoint with a time in the future.
    if (seconds < own.blockSeconds || seconds > own.seconds) return;
    const { id, key } = membership.config.consenters[peer]!;
    if (key.verify(cosignedBytes(own.text, BigInt(seconds)), signature)) {
      round.signatures.set(peer, { seconds, signature });
      if (this.#isComplete(round)) this.#onComplete?.();
      return;
    }
    round.dissenters.add(peer);
    if (this.#reportedDissenters.has(peer)) return;
    this.#reportedDissenters.add(peer);
    const why = `it is faulty, or has other blocks below ${height}`;
    services.log({ level: 'warn', message: 'invalid cosignature received', orderer: id, why });
  }

  /** Without a quorum, the checkpoint stays as it is, and no reader waits for a while. */
  async #renew(): Promise<void> {
    const { timers } = this.#parts.services;
    if (timers.nowMs() < this.#renewAtMs) return;
    for (let count = 0; count < freshAttemptsMax; count++)
      if ((await this.#joinAttempt()) === undefined) return;
    this.#renewAtMs = timers.nowMs() + roundMs;
  }

  #joinAttempt(): Promise<Refusal | undefined> {
    this.#attempt ??= this.#ask().finally(() => {
      this.#attempt = undefined;
    });
    return this.#attempt;
  }

  /** Undefined if the round is complete. */
  async #ask(): Promise<Refusal | undefined> {
    const { membership, services, waits } = this.#parts;
    if (this.#round === undefined || services.timers.nowMs() >= this.#round.endMs) {
      const own = await this.#witness.cosign(services.store.height, Number.POSITIVE_INFINITY);
      if (isRefusal(own)) return unavailable(own.why);
      this.#round = {
        own,
        signatures: new Map([[membership.self, own]]),
        dissenters: new Set(),
        endMs: services.timers.nowMs() + roundMs,
        attemptCount: 0,
      };
    }
    const round = this.#round;
    if (!this.#isComplete(round) && !waits.isClosed) {
      for (const peer of membership.config.consenters.keys())
        if (!round.signatures.has(peer))
          membership.send(peer, encodeMessage(this.#requestFor(peer, round.own)));
      await waits.wait(repeatMs, (end) => {
        this.#onComplete = end;
        return () => (this.#onComplete = undefined);
      });
      round.attemptCount++;
    }
    if (!this.#isComplete(round)) {
      const { quorum } = membership.config.faultModel;
      return unavailable(
        `${round.signatures.size} orderers have cosigned the checkpoint, and ${quorum} must.`,
      );
    }
    const signed = await this.#sign(round);
    if (isRefusal(signed)) return signed;
    [this.#newest, this.#round] = [signed, undefined];
    this.#renewAtMs = services.timers.nowMs() + renewalMs;
    return undefined;
  }

  #requestFor(peer: number, { height, seconds }: OwnCheckpoint): Request {
    return this.#parts.membership.isEarlierVersion?.(peer)
      ? { kind: 'cosignature-request', height }
      : { kind: 'timed-request', height, seconds };
  }

  /** A liar must not make the log look stale by answering first. So while others may still answer, only fresh cosignatures count. */
  #isComplete({ own, signatures, dissenters, attemptCount }: Round): boolean {
    const { n, quorum } = this.#parts.membership.config.faultModel;
    if (attemptCount >= freshAttemptsMax || signatures.size + dissenters.size === n)
      return signatures.size >= quorum;
    const times = [...signatures.values()].map(({ seconds }) => seconds);
    return times.filter((seconds) => seconds >= own.seconds - staleSeconds).length >= quorum;
  }

  async #sign({ own, signatures }: Round): Promise<SignedCheckpoint | Refusal> {
    const { keeper, membership, services } = this.#parts;
    const { consenters, faultModel } = membership.config;
    const { sha256 } = services.crypto;
    const { height, size, root, text } = own;
    const keyOf = (peer: number, role: KeyRole) =>
      consenterKey(sha256, keeper.log.origin, consenters[peer]!, role);
    const ownSignature = await membership.signer.sign(toUtf8(text));
    if (ownSignature === undefined) return cannotSign;
    this.#sharedSigner ??= signerFromPem(privateKeyPemOfSeed(keeper.log.seed));
    const ofLog = [
      { ...sharedKey(sha256, keeper.log), bytes: this.#sharedSigner.sign(toUtf8(text)) },
      // Policies of version 0.4 list the orderers' own keys instead.
      { ...keyOf(membership.self, 'log'), bytes: ownSignature },
    ];
    const cosignatures = [...signatures]
      .sort(([, a], [, b]) => b.seconds - a.seconds)
      .slice(0, faultModel.quorum)
      .sort(([a], [b]) => a - b)
      .map(([peer, { seconds, signature }]) => ({
        ...keyOf(peer, 'witness'),
        bytes: encodeCosignature(BigInt(seconds), signature),
      }));
    const note = formatNote({ text, signatures: [...ofLog, ...cosignatures] });
    return { height, size, root, note };
  }
}
