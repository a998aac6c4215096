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

export type Collector = ReturnType<typeof createCollector>;

export function createCollector(
  { keeper, membership, services, waits }: EpochParts,
  witness: Witness,
) {
  const reportedDissenters = new Set<number>();
  let sharedSigner: Signer | undefined;
  let newest: SignedCheckpoint | undefined;
  let renewAtMs = 0;
  let round: Round | undefined;
  let attempt: Promise<Refusal | undefined> | undefined;
  let onComplete: (() => void) | undefined;

  /** A checkpoint of at least this height, which the ledger has. If it has none yet, it asks the others once, and waits up to `repeatMs`. */
  async function collect(height: number): Promise<SignedCheckpoint | Refusal> {
    if (newest !== undefined && newest.height >= height) await renew();
    while (newest === undefined || newest.height < height) {
      const refusal = await joinAttempt();
      if (refusal !== undefined) return refusal;
    }
    return newest;
  }

  function onCosignature(peer: number, cosignature: Cosignature): void {
    const { height, signature } = cosignature;
    if (round?.own.height !== height || round.signatures.has(peer) || round.dissenters.has(peer))
      return;
    const { own } = round;
    const seconds = 'seconds' in cosignature ? cosignature.seconds : own.blockSeconds;
    // Verifiers may reject a checkpoint with a time in the future.
    if (seconds < own.blockSeconds || seconds > own.seconds) return;
    const { id, key } = membership.config.consenters[peer]!;
    if (key.verify(cosignedBytes(own.text, BigInt(seconds)), signature)) {
      round.signatures.set(peer, { seconds, signature });
      if (isComplete(round)) onComplete?.();
      return;
    }
    round.dissenters.add(peer);
    if (reportedDissenters.has(peer)) return;
    reportedDissenters.add(peer);
    const why = `it is faulty, or has other blocks below ${height}`;
    services.log({ level: 'warn', message: 'invalid cosignature received', orderer: id, why });
  }

  /** Without a quorum, the checkpoint stays as it is, and no reader waits for a while. */
  async function renew(): Promise<void> {
    const { timers } = services;
    if (timers.nowMs() < renewAtMs) return;
    for (let count = 0; count < freshAttemptsMax; count++)
      if ((await joinAttempt()) === undefined) return;
    renewAtMs = timers.nowMs() + roundMs;
  }

  function joinAttempt(): Promise<Refusal | undefined> {
    attempt ??= ask().finally(() => {
      attempt = undefined;
    });
    return attempt;
  }

  /** Undefined if the round is complete. */
  async function ask(): Promise<Refusal | undefined> {
    if (round === undefined || services.timers.nowMs() >= round.endMs) {
      const own = await witness.cosign(services.store.height, Number.POSITIVE_INFINITY);
      if (isRefusal(own)) return unavailable(own.why);
      round = {
        own,
        signatures: new Map([[membership.self, own]]),
        dissenters: new Set(),
        endMs: services.timers.nowMs() + roundMs,
        attemptCount: 0,
      };
    }

    if (!isComplete(round) && !waits.isClosed) {
      for (const peer of membership.config.consenters.keys())
        if (!round.signatures.has(peer))
          membership.send(peer, encodeMessage(requestFor(peer, round.own)));
      await waits.wait(repeatMs, (end) => {
        onComplete = end;
        return () => (onComplete = undefined);
      });
      round.attemptCount++;
    }
    if (!isComplete(round)) {
      const { quorum } = membership.config.faultModel;
      return unavailable(
        `${round.signatures.size} orderers have cosigned the log checkpoint, and ${quorum} must.`,
      );
    }
    const signed = await sign(round);
    if (isRefusal(signed)) return signed;
    [newest, round] = [signed, undefined];
    renewAtMs = services.timers.nowMs() + renewalMs;
    return undefined;
  }

  function requestFor(peer: number, { height, seconds }: OwnCheckpoint): Request {
    return membership.isEarlierVersion?.(peer)
      ? { kind: 'cosignature-request', height }
      : { kind: 'timed-request', height, seconds };
  }

  /** A liar must not make the log look stale by answering first. So while others may still answer, only fresh cosignatures count. */
  function isComplete({ own, signatures, dissenters, attemptCount }: Round): boolean {
    const { n, quorum } = membership.config.faultModel;
    if (attemptCount >= freshAttemptsMax || signatures.size + dissenters.size === n)
      return signatures.size >= quorum;
    const times = [...signatures.values()].map(({ seconds }) => seconds);
    return times.filter((seconds) => seconds >= own.seconds - staleSeconds).length >= quorum;
  }

  async function sign({ own, signatures }: Round): Promise<SignedCheckpoint | Refusal> {
    const { consenters, faultModel } = membership.config;
    const { sha256 } = services.crypto;
    const { height, size, root, text } = own;
    const keyOf = (peer: number, role: KeyRole) =>
      consenterKey(sha256, keeper.log.origin, consenters[peer]!, role);
    const ownSignature = await membership.signer.sign(toUtf8(text));
    if (ownSignature === undefined) return cannotSign;
    sharedSigner ??= signerFromPem(privateKeyPemOfSeed(keeper.log.seed));
    const ofLog = [
      { ...sharedKey(sha256, keeper.log), bytes: sharedSigner.sign(toUtf8(text)) },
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

  return { collect, onCosignature };
}
