/**
 * Finds out whether the envelopes of a batch are valid: by the attestations of other replicas, or by verifying
 * their signatures here when `verification-schedule.ts` says so. The origin of a batch counts as one attester,
 * because it has verified the envelopes before it signed the batch.
 */

import type { ChannelSettings } from '../../ledger/config/settings.ts';
import type { ReplicaId } from '../consensus/types.ts';
import type { Attestations } from './attestations.ts';
import type { Batch } from './batch.ts';
import type { StoredBatch } from './batch-store.ts';
import { omitsAttestations } from './earlier-versions.ts';
import type { PayloadDependencies, PayloadOptions } from './port.ts';
import { VerificationSchedule } from './verification-schedule.ts';

/**
 * `unknown`: the batch may be verified again later. `left-to-the-block`: a config is not valid here now, but a proposal
 * with it gets a vote; `#validateConfig` gives the reason.
 */
export type Verdict = 'valid' | 'invalid' | 'unknown' | 'left-to-the-block';

/** Hashing a larger envelope at every replica takes longer than an attestation. */
const loneEnvelopeBytesMax = 32 << 10;

/** The replicas that verify a batch. In the fault model `crash` its origin is a weak quorum. */
export function verifiersOf({
  writers,
  verify,
  faultModel,
}: ChannelSettings): PayloadOptions['verify'] {
  const isOriginEnough = faultModel === 'crash' && verify === 'weak-quorum';
  return writers === 'anyone' || isOriginEnough ? 'none' : verify;
}

/**
 * Among 2b+1 attesters, b+1 are correct. They attest the batch to all replicas, which makes it valid there. The
 * fault model `hybrid` can wait only for a quorum, of which one is correct.
 */
const acknowledgementsMin = ({ b, quorum }: PayloadOptions['faultModel']): number =>
  Math.min(2 * b + 1, quorum);

export class BatchVerifier {
  readonly #options: PayloadOptions;
  readonly #dependencies: PayloadDependencies;
  readonly #attestations: Attestations;
  readonly #schedule: VerificationSchedule;

  constructor(
    options: PayloadOptions,
    dependencies: PayloadDependencies,
    attestations: Attestations,
  ) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#attestations = attestations;
    this.#schedule = new VerificationSchedule(options, dependencies);
  }

  /** True if the batch is valid without a verification here, because b+1 other replicas say so. */
  isAttested(batch: Batch): boolean {
    if (this.#options.verify === 'all' && !batch.isConfig) return false;
    return this.#countOtherAttesters(batch) > this.#options.faultModel.b;
  }

  /**
   * Call for a batch that is valid here. True if the others need not wait for further attestations. Until then the
   * primary cannot get it ordered, and must not be suspected whenever the verifiers have a backlog.
   *
   * A config may be valid only by the clock of the primary, whose proposal would then get no votes.
   */
  isValidForOthers(batch: Batch): boolean {
    const { verify, faultModel } = this.#options;
    if (batch.isConfig) return this.#countHolders(batch) >= acknowledgementsMin(faultModel);
    if (verify === 'none' || this.isVerifiedByAll(batch)) return true;
    return this.#countHolders(batch) > faultModel.b;
  }

  /** Call for a batch that is valid here. True if the primary can have it, whatever its origin does. */
  isAcknowledged(batch: Batch): boolean {
    const { n, self, faultModel } = this.#options;
    const { origin, digest } = batch.reference;
    const attesters = this.#attestations.attestersOf(digest);
    let count = 0;
    for (let replica = 0; replica < n; replica++) {
      const isHolder = replica === origin || attesters.includes(replica);
      if (isHolder || (replica !== self && omitsAttestations(this.#dependencies, replica))) count++;
    }
    return count >= acknowledgementsMin(faultModel);
  }

  /**
   * Each replica verifies a batch of one small envelope itself, because waiting for an attestation takes longer. A
   * single client in the default network would otherwise get a rate that is 5 to 9 % lower.
   */
  isVerifiedByAll({ reference, envelopes, isConfig }: Batch): boolean {
    const isSmall = reference.count === 1 && envelopes.length <= loneEnvelopeBytesMax;
    return isSmall && !isConfig && this.#options.verify === 'weak-quorum';
  }

  /** The origin, and the replicas other than this one that attest the batch. */
  #countOtherAttesters({ reference: { digest, origin } }: Batch): number {
    let count = 1;
    for (const replica of this.#attestations.attestersOf(digest))
      if (replica !== origin && replica !== this.#options.self) count++;
    return count;
  }

  /** The same with this replica. */
  #countHolders(batch: Batch): number {
    const own = batch.reference.origin === this.#options.self ? 0 : 1;
    return own + this.#countOtherAttesters(batch);
  }

  onAttestation(from: ReplicaId, { batch }: StoredBatch): void {
    if (from !== batch.reference.origin) this.#schedule.onAttestation(from, batch);
  }

  onStateChange({ batch, state }: StoredBatch): void {
    if (state === 'held') this.#schedule.add(batch);
    else this.#schedule.remove(batch);
  }

  forget(batch: Batch): void {
    this.#schedule.remove(batch);
  }

  /** True if this replica is to verify the held batch now. */
  isDue({ batch, isNeeded }: StoredBatch): boolean {
    if (this.isVerifiedByAll(batch)) return true;
    const attesters = this.#attestations.attestersOf(batch.reference.digest);
    if (batch.isConfig) return this.#schedule.takeConfigTurn(batch, attesters.length);
    return isNeeded || this.#schedule.isDue(batch, attesters);
  }

  verify(
    { batch, isNeeded }: StoredBatch,
    voters: readonly ReplicaId[],
  ): Verdict | Promise<Verdict> {
    if (batch.isConfig) return this.#validateConfig(batch, voters);
    const { reference, envelopes, lengths } = batch;
    const source = isNeeded ? 'proposals' : reference.origin;
    const verify = () => this.#dependencies.signatureVerifiers?.verify(source, envelopes, lengths);
    const rows = this.isVerifiedByAll(batch) ? verify() : this.#schedule.measure(batch, verify);
    if (rows === undefined) {
      this.#explain('batch not verified yet', 'the queue for signatures is full', batch);
      return 'unknown';
    }
    if (rows instanceof Uint8Array) return this.#verdictOf(batch, rows);
    return rows.then((result) => this.#verdictOf(batch, result));
  }

  #verdictOf(batch: Batch, rows: Uint8Array): Verdict {
    if (!rows.includes(0)) return 'valid';
    this.#explain('batch rejected', 'an envelope is not valid', batch);
    return 'invalid';
  }

  /**
   * The verdict on a config depends on this replica's clock and connections. So a rejection never proves the origin
   * faulty, and normally this replica only withholds its vote, and validates the config again later.
   *
   * In the fault model `hybrid` that could stop the channel. Suppose that the request for a config expires just after
   * one correct replica has voted for it. That single vote can bind all later views to the proposal, while the other
   * replicas would reject it for ever. So they vote for it, too. That is safe, because all replicas validate a decided
   * config once more at the agreed time, and make no block of an invalid one (`blocks/assembler.ts`).
   *
   * That second validation does not look for hazards, or for a restart that comes too soon. So for these two
   * rejections, which can change with time, a replica withholds its vote in `hybrid`, too.
   */
  #validateConfig(batch: Batch, voters: readonly ReplicaId[]): Verdict {
    const { origin, digest } = batch.reference;
    const vouchers = [origin, ...voters, ...this.#attestations.attestersOf(digest)];
    const rejection = this.#dependencies.port.validateConfig(batch.envelopes, vouchers);
    if (rejection === undefined) return 'valid';
    this.#explain('config not valid', rejection, batch);
    const mayChange = rejection === 'hazard' || rejection === 'restart-too-soon';
    return this.#options.faultModel.name === 'hybrid' && !mayChange
      ? 'left-to-the-block'
      : 'unknown';
  }

  #explain(message: string, reason: string, { reference: { origin, number } }: Batch): void {
    this.#dependencies.trace?.(message, { reason, origin, number });
  }
}
