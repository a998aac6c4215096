/**
 * Authenticates the messages that must convince third parties: checkpoints, view-changes and
 * new-views (protocol.md §1). All other messages are authenticated by the transport only.
 */

import type { Authenticator, AuthenticatorDependencies } from '../../interface.ts';
import { CheckpointAuthenticator } from '../../shared/wire/checkpoint-authenticator.ts';
import type { CheckpointCertificate, ReplicaId } from '../../types.ts';
import type { Message, SignedMessage } from '../message.ts';
import { signedBody } from './signed-messages.ts';

export class MessageAuthenticator implements Authenticator<Message> {
  readonly #dependencies: AuthenticatorDependencies;
  readonly #checkpoints: CheckpointAuthenticator;

  constructor(dependencies: AuthenticatorDependencies) {
    this.#dependencies = dependencies;
    this.#checkpoints = new CheckpointAuthenticator(dependencies);
  }

  signedBytes(message: Message): Uint8Array {
    return signedBody(this.#dependencies.context, message as SignedMessage);
  }

  countSignatures(message: Message): number {
    if (message.kind === 'stable-checkpoint') return this.#checkpoints.countSignatures(message);
    if (message.kind === 'view-change')
      return 1 + this.#checkpoints.countUnverified(message.checkpoint);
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
    if (!this.#checkpoints.isValidSignature(signer, signedBytes, message.proof)) return false;
    return message.kind !== 'view-change' || this.verifyCertificate(message.checkpoint);
  }

  verifyCertificate(certificate: CheckpointCertificate): boolean {
    return this.#checkpoints.verifyCertificate(certificate);
  }
}
