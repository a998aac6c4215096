/**
 * Signs and verifies the messages that must convince third parties: checkpoints, view-changes and
 * new-views (protocol.md §1). All other messages are authenticated by the transport only.
 */

import type { PublicKey, Signer } from '../../../../ledger/crypto/crypto.ts';
import { fromHex, toHex } from '../../../encoding/bytes.ts';
import type { EquivocationDetector } from '../../../evidence/equivocation.ts';
import type { ReplicaId } from '../../types.ts';
import type { Checkpoint, CheckpointCertificate, NewView, ViewChange } from '../message.ts';
import { type CodecContext, encodeCertificate, signedBody } from './codec.ts';

export type SignedMessage = Checkpoint | ViewChange | NewView;

/** Size of the cache of valid certificates. Each verification checks a quorum of signatures. */
const verifiedCertificatesMax = 64;

export class MessageAuthenticator {
  readonly #context: CodecContext & { readonly quorum: number };
  readonly #signer: Signer;
  readonly #keys: readonly PublicKey[];
  /** The checkpoint at the start of the epoch, valid without signatures: all replicas derive it. */
  readonly #epochStart: CheckpointCertificate;
  readonly #equivocationDetector: EquivocationDetector;
  readonly #verifiedCertificates = new Set<string>();

  constructor(
    context: CodecContext & { readonly quorum: number },
    signer: Signer,
    keys: readonly PublicKey[],
    epochStart: CheckpointCertificate,
    equivocationDetector: EquivocationDetector,
  ) {
    this.#context = context;
    this.#signer = signer;
    this.#keys = keys;
    this.#epochStart = epochStart;
    this.#equivocationDetector = equivocationDetector;
  }

  sign<M extends SignedMessage>(message: M): M {
    const proof = toHex(this.#signer.sign(signedBody(this.#context, message)));
    return { ...message, proof };
  }

  /** True if `signer` signed the message, and a checkpoint certificate in it is valid. */
  verify(signer: ReplicaId, message: SignedMessage): boolean {
    const signedBytes = signedBody(this.#context, message);
    if (!this.#isValidSignature(signer, signedBytes, message.proof)) return false;
    return message.kind !== 'view-change' || this.verifyCertificate(message.checkpoint);
  }

  /** True if a quorum of replicas signed the checkpoint, or if it is the start of the epoch. */
  verifyCertificate(certificate: CheckpointCertificate): boolean {
    const { sequence, height, tip, state, signatures } = certificate;
    const epochStart = this.#epochStart;
    if (sequence === epochStart.sequence) {
      return height === epochStart.height && tip === epochStart.tip && state === epochStart.state;
    }
    // The key covers the signatures. Otherwise a cached checkpoint would admit invalid ones, and a
    // replica that forwards these is treated as faulty.
    const key = toHex(encodeCertificate(certificate));
    if (this.#verifiedCertificates.has(key)) return true;
    const message = { kind: 'checkpoint', sequence, height, tip, state, proof: '' } as const;
    const body = signedBody(this.#context, message);
    let validCount = 0;
    let lastReplica = -1;
    for (const { replica, proof } of signatures) {
      if (replica <= lastReplica) return false;
      lastReplica = replica;
      if (this.#isValidSignature(replica, body, proof)) validCount++;
    }
    if (validCount < this.#context.quorum) return false;
    if (this.#verifiedCertificates.size >= verifiedCertificatesMax)
      this.#verifiedCertificates.clear();
    this.#verifiedCertificates.add(key);
    return true;
  }

  #isValidSignature(signer: ReplicaId, signedBytes: Uint8Array, proof: string): boolean {
    const signature = fromHex(proof);
    const isValid = this.#keys[signer]?.verify(signedBytes, signature) === true;
    if (isValid) this.#equivocationDetector.observe(signer, signedBytes, signature);
    return isValid;
  }
}
