/** Signs and verifies checkpoints, and verifies their certificates (pbft/protocol.md §1). */

import { fromHex, toHex } from '../../../encoding/bytes.ts';
import type { Authenticator, AuthenticatorDependencies } from '../../interface.ts';
import type { ChainPoint, CheckpointCertificate, ReplicaId } from '../../types.ts';
import type { Checkpoint, SharedMessage } from '../message.ts';
import { beginSignedBody, encodeCertificate, writeCheckpointBody } from './checkpoints.ts';

/** Size of the cache of valid certificates. Each verification checks a quorum of signatures. */
const verifiedCertificatesMax = 64;

/** Messages of other kinds cost no signature, and pass. */
export class CheckpointAuthenticator implements Authenticator<SharedMessage> {
  readonly #dependencies: AuthenticatorDependencies;
  readonly #verifiedCertificates = new Set<string>();

  constructor(dependencies: AuthenticatorDependencies) {
    this.#dependencies = dependencies;
  }

  sign(message: Checkpoint): Checkpoint {
    return { ...message, proof: toHex(this.#dependencies.signer.sign(this.#signedBytes(message))) };
  }

  countSignatures(message: SharedMessage): number {
    if (message.kind === 'stable-checkpoint') return message.certificate.signatures.length;
    return message.kind === 'checkpoint' ? 1 : 0;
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
    // The key covers the signatures. Otherwise a cached checkpoint would admit invalid ones, and a
    // replica that forwards these is treated as faulty.
    const key = toHex(encodeCertificate(certificate));
    if (this.#verifiedCertificates.has(key)) return true;
    const body = this.#signedBytes(certificate);
    let validCount = 0;
    let lastReplica = -1;
    for (const { replica, proof } of signatures) {
      if (replica <= lastReplica) return false;
      lastReplica = replica;
      if (this.isValidSignature(replica, body, proof)) validCount++;
    }
    if (validCount < quorum) return false;
    if (this.#verifiedCertificates.size >= verifiedCertificatesMax)
      this.#verifiedCertificates.clear();
    this.#verifiedCertificates.add(key);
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
