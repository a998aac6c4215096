/** Authenticates checkpoints, and verifies their certificates (pbft/protocol.md §1). */

import { fromHex, toHex } from '../../../encoding/bytes.ts';
import type { Authenticator, AuthenticatorDependencies } from '../../interface.ts';
import type { ChainPoint, CheckpointCertificate, ReplicaId } from '../../types.ts';
import type { Checkpoint, SharedMessage } from '../message.ts';
import { beginSignedBody, writeCheckpointBody } from './checkpoints.ts';

/**
 * Valid signatures of checkpoints that are remembered for each replica. The n view-changes of one view
 * carry different quorums of the same n signatures, which would otherwise take n² verifications.
 */
const verifiedSignaturesMax = 8;

/**
 * The key covers the signature. Otherwise a cached checkpoint would admit invalid ones, and a replica that
 * forwards these is treated as faulty.
 */
const cacheKeyOf = (body: Uint8Array, proof: string): string => `${toHex(body)} ${proof}`;

/** Messages of other kinds cost no signature, and pass. */
export class CheckpointAuthenticator implements Authenticator<SharedMessage> {
  readonly #dependencies: AuthenticatorDependencies;
  /** By replica, oldest first: the signed bytes with their signature, in hex. */
  readonly #verified: readonly string[][];

  constructor(dependencies: AuthenticatorDependencies) {
    this.#dependencies = dependencies;
    this.#verified = dependencies.keys.map(() => []);
  }

  signedBytes(message: Checkpoint): Uint8Array {
    return this.#signedBytes(message);
  }

  countSignatures(message: SharedMessage): number {
    if (message.kind === 'stable-checkpoint')
      return Math.max(1, this.countUnverified(message.certificate));
    return message.kind === 'checkpoint' ? 1 : 0;
  }

  /** The number of signatures that `verifyCertificate` does not remember. */
  countUnverified(certificate: CheckpointCertificate): number {
    const body = this.#signedBytes(certificate);
    return certificate.signatures.filter(
      ({ replica, proof }) => !this.#verified[replica]?.includes(cacheKeyOf(body, proof)),
    ).length;
  }

  isAuthentic(from: ReplicaId, message: SharedMessage): boolean {
    if (message.kind === 'stable-checkpoint') return this.verifyCertificate(message.certificate);
    if (message.kind !== 'checkpoint') return true;
    return this.isValidSignature(from, this.#signedBytes(message), message.proof);
  }

  #signedBytes(checkpoint: ChainPoint): Uint8Array {
    const writer = beginSignedBody(this.#dependencies.context, 'checkpoint');
    writeCheckpointBody(writer, checkpoint);
    return writer.finish();
  }

  /** True if a quorum of replicas signed the checkpoint, or if it is the start of the epoch. */
  verifyCertificate(certificate: CheckpointCertificate): boolean {
    const { sequence, height, tip, state, signatures } = certificate;
    const { quorum, epochStart } = this.#dependencies;
    if (sequence === epochStart.sequence) {
      return height === epochStart.height && tip === epochStart.tip && state === epochStart.state;
    }
    const body = this.#signedBytes(certificate);
    let validCount = 0;
    let lastReplica = -1;
    for (const { replica, proof } of signatures) {
      if (replica <= lastReplica) return false;
      lastReplica = replica;
      if (this.#isValidInCertificate(replica, body, proof)) validCount++;
    }
    return validCount >= quorum;
  }

  #isValidInCertificate(signer: ReplicaId, body: Uint8Array, proof: string): boolean {
    const verified = this.#verified[signer];
    if (verified === undefined) return false;
    const key = cacheKeyOf(body, proof);
    if (verified.includes(key)) return true;
    if (!this.isValidSignature(signer, body, proof)) return false;
    if (verified.push(key) > verifiedSignaturesMax) verified.shift();
    return true;
  }

  isValidSignature(signer: ReplicaId, signedBytes: Uint8Array, proof: string): boolean {
    const { keys, equivocationDetector } = this.#dependencies;
    const signature = fromHex(proof);
    const isValid = keys[signer]?.verify(signedBytes, signature) === true;
    if (isValid) equivocationDetector.observe(signer, signedBytes, signature);
    return isValid;
  }
}
