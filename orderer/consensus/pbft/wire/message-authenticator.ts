/**
 * Signs and verifies the messages that must convince third parties: checkpoints, view-changes and
 * new-views (protocol.md §1). All other messages are authenticated by the transport only.
 */

import { fromHex, toHex } from '../../../encoding/bytes.ts';
import type { Authenticator, AuthenticatorDependencies } from '../../interface.ts';
import type { CheckpointCertificate, ReplicaId } from '../../types.ts';
import type { Message, SignedMessage } from '../message.ts';
import { encodeCertificate, signedBody } from './signed-messages.ts';

/** Size of the cache of valid certificates. Each verification checks a quorum of signatures. */
const verifiedCertificatesMax = 64;

export class MessageAuthenticator implements Authenticator<Message> {
  readonly #dependencies: AuthenticatorDependencies;
  readonly #verifiedCertificates = new Set<string>();

  constructor(dependencies: AuthenticatorDependencies) {
    this.#dependencies = dependencies;
  }

  sign<M extends Message>(message: M): M {
    const { context, signer } = this.#dependencies;
    return { ...message, proof: toHex(signer.sign(signedBody(context, message as SignedMessage))) };
  }

  countSignatures(message: Message): number {
    if (message.kind === 'stable-checkpoint') return message.certificate.signatures.length;
    if (message.kind === 'view-change') return 1 + message.checkpoint.signatures.length;
    return message.kind === 'checkpoint' || message.kind === 'new-view' ? 1 : 0;
  }

  isAuthentic(from: ReplicaId, message: Message): boolean {
    switch (message.kind) {
      case 'checkpoint':
        return this.verify(from, message);
      case 'new-view':
        return this.verify(message.view % this.#dependencies.context.n, message);
      case 'view-change':
        return this.verify(message.from, message);
      case 'stable-checkpoint':
        return this.verifyCertificate(message.certificate);
      default:
        return true;
    }
  }

  /** True if `signer` signed the message, and a checkpoint certificate in it is valid. */
  verify(signer: ReplicaId, message: SignedMessage): boolean {
    const signedBytes = signedBody(this.#dependencies.context, message);
    if (!this.#isValidSignature(signer, signedBytes, message.proof)) return false;
    return message.kind !== 'view-change' || this.verifyCertificate(message.checkpoint);
  }

  /** True if a quorum of replicas signed the checkpoint, or if it is the start of the epoch. */
  verifyCertificate(certificate: CheckpointCertificate): boolean {
    const { sequence, height, tip, state, signatures } = certificate;
    const { context, quorum, epochStart } = this.#dependencies;
    if (sequence === epochStart.sequence) {
      return height === epochStart.height && tip === epochStart.tip && state === epochStart.state;
    }
    // The key covers the signatures. Otherwise a cached checkpoint would admit invalid ones, and a
    // replica that forwards these is treated as faulty.
    const key = toHex(encodeCertificate(certificate));
    if (this.#verifiedCertificates.has(key)) return true;
    const message = { kind: 'checkpoint', sequence, height, tip, state, proof: '' } as const;
    const body = signedBody(context, message);
    let validCount = 0;
    let lastReplica = -1;
    for (const { replica, proof } of signatures) {
      if (replica <= lastReplica) return false;
      lastReplica = replica;
      if (this.#isValidSignature(replica, body, proof)) validCount++;
    }
    if (validCount < quorum) return false;
    if (this.#verifiedCertificates.size >= verifiedCertificatesMax)
      this.#verifiedCertificates.clear();
    this.#verifiedCertificates.add(key);
    return true;
  }

  #isValidSignature(signer: ReplicaId, signedBytes: Uint8Array, proof: string): boolean {
    const { keys, equivocationDetector } = this.#dependencies;
    const signature = fromHex(proof);
    const isValid = keys[signer]?.verify(signedBytes, signature) === true;
    if (isValid) equivocationDetector.observe(signer, signedBytes, signature);
    return isValid;
  }
}
