/**
 * Cheap digests and signatures for simulations: short names for texts, and tokens that contain the
 * signer. Real cryptography would take most of the time of a run.
 */

import type { Message, NewView, ViewChange } from '../../../orderer/consensus/pbft/message.ts';
import type { Digests } from '../../../orderer/consensus/pbft/state.ts';
import type { Checkpoint } from '../../../orderer/consensus/shared/message.ts';
import type {
  CheckpointCertificate,
  Digest,
  Proposal,
  ReplicaId,
} from '../../../orderer/consensus/types.ts';
import { genesisCertificate } from './simulated-chain.ts';

export type SignedMessage = Checkpoint | ViewChange | NewView;

export class SimulatedCrypto implements Digests {
  readonly #names = new Map<string, string>();
  readonly #n: number;
  readonly #quorum: number;

  constructor(n: number, quorum: number) {
    this.#n = n;
    this.#quorum = quorum;
  }

  #shortName(kind: string, text: string): string {
    const existing = this.#names.get(text);
    if (existing !== undefined) return existing;
    const name = `${kind}${this.#names.size}`;
    this.#names.set(text, name);
    return name;
  }

  proposal({ content, sequence, time, references }: Proposal): Digest {
    const names = references.map(({ digest }) => digest).join(' ');
    return this.#shortName('d', `${content} ${sequence} ${time} ${names}`);
  }

  viewChange(message: ViewChange): Digest {
    return this.#shortName('v', JSON.stringify({ ...message, proof: '' }));
  }

  sign<M extends SignedMessage>(signer: ReplicaId, message: M): M {
    return { ...message, proof: this.#proof(signer, message) };
  }

  #proof(signer: ReplicaId, message: SignedMessage): string {
    if (message.kind === 'checkpoint') {
      const { sequence, height, tip, state } = message;
      return `${signer} checkpoint ${sequence} ${height} ${tip} ${state}`;
    }
    return `${signer} ${this.#shortName('m', JSON.stringify({ ...message, proof: '' }))}`;
  }

  isAuthentic(from: ReplicaId, message: Message): boolean {
    switch (message.kind) {
      case 'checkpoint':
        return message.proof === this.#proof(from, message);
      case 'view-change':
        return (
          message.proof === this.#proof(message.from, message) &&
          this.isValidCertificate(message.checkpoint)
        );
      case 'new-view':
        return message.proof === this.#proof(message.view % this.#n, message);
      case 'stable-checkpoint':
        return this.isValidCertificate(message.certificate);
      default:
        return true;
    }
  }

  isValidCertificate({ signatures, ...point }: CheckpointCertificate): boolean {
    if (point.sequence === 0) return point.tip === genesisCertificate.tip;
    const claim: Checkpoint = { kind: 'checkpoint', ...point, proof: '' };
    const signers = signatures.filter(
      ({ replica, proof }) => proof === this.#proof(replica, claim),
    );
    return new Set(signers.map(({ replica }) => replica)).size >= this.#quorum;
  }
}
