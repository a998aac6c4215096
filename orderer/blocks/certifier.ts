/**
 * Signs decided blocks and collects the signatures of other replicas, until a quorum of them forms
 * the certificate (protocol.md §3.9). Votes do not wait for this, and a signature is verified only
 * while its block lacks a quorum. A replica signs a block only after the decision, so signatures
 * made in different views can be combined.
 */

import { type SignerName, signBlock, signedBytes, signerHeader } from '../../ledger/certificate.ts';
import type { PublicKey } from '../../ledger/crypto-interface.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import type { BlockSignature } from '../../ledger/types.ts';
import type { ReplicaId } from '../consensus/types.ts';
import type { EquivocationDetector } from '../evidence/equivocation.ts';
import type { Services } from '../services/services.ts';
import type { DecidedBlock } from './assembler.ts';
import { nonceBytes, noSignature, readSignatureFrame, signatureFrame } from './signature-frames.ts';

export type Signatory = SignerName & { readonly key: PublicKey };

export type CertifierDependencies = Pick<Services, 'signer' | 'random' | 'trace'> & {
  readonly signatories: readonly Signatory[];
  readonly equivocationDetector: EquivocationDetector;
};

export type CertifierOptions = {
  readonly self: ReplicaId;
  readonly quorum: number;
  readonly window: number;
};

type ReceivedSignature = {
  readonly replica: ReplicaId;
  /** The bytes that the sender claims were signed. */
  readonly signed: Uint8Array;
  readonly signature: BlockSignature;
};

type UncertifiedBlock = {
  readonly block: DecidedBlock;
  readonly signatures: BlockSignature[];
  readonly signers: Set<ReplicaId>;
  ownSignature: BlockSignature | undefined;
  /** Ticks since the block was decided. */
  ageTicks: number;
};

/** Ticks after which a signature is sent again while its block has no certificate. */
const resendTicks = 20;

export class Certifier {
  readonly #options: CertifierOptions;
  readonly #dependencies: CertifierDependencies;
  /** By replica: the header that names it, without the nonce. */
  readonly #prefixes: readonly Uint8Array[];
  readonly #headerBytesMax: number;
  readonly #uncertified = new Map<number, UncertifiedBlock>();
  /**
   * Signatures that arrived before their block was decided here, and are not verified yet: at most
   * one per replica and block number.
   */
  readonly #earlySignatures = new Map<number, ReceivedSignature[]>();
  /** The first block without a certificate. */
  #nextNumber: number;
  /** In this epoch, this replica has signed no block from this number on. */
  signedHeight: number;

  /** `height`: that of the ledger. */
  constructor(options: CertifierOptions, dependencies: CertifierDependencies, height: number) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#prefixes = dependencies.signatories.map((signatory) =>
      signerHeader(signatory, new Uint8Array(nonceBytes)).slice(0, -nonceBytes),
    );
    this.#headerBytesMax = nonceBytes + Math.max(0, ...this.#prefixes.map(({ length }) => length));
    this.#nextNumber = height;
    this.signedHeight = height;
  }

  /** Number of blocks that are decided and not certified. */
  get uncertifiedCount(): number {
    return this.#uncertified.size;
  }

  /**
   * Signs a decided block and returns the signature as a frame. A recovering replica does not sign.
   */
  addBlock(block: DecidedBlock, isRecovering: boolean): Uint8Array | undefined {
    const uncertified: UncertifiedBlock = {
      block,
      signatures: [],
      signers: new Set(),
      ownSignature: undefined,
      ageTicks: 0,
    };
    this.#uncertified.set(block.number, uncertified);
    if (!isRecovering) {
      const { id, creator } = this.#dependencies.signatories[this.#options.self] as Signatory;
      const consenter = { id, creator, signer: this.#dependencies.signer };
      const nonce = this.#dependencies.random(nonceBytes);
      uncertified.ownSignature = signBlock(consenter, nonce, block.metadataValue, block.headerDer);
      uncertified.signatures.push(uncertified.ownSignature);
      uncertified.signers.add(this.#options.self);
      this.signedHeight = block.number + 1;
    }
    return uncertified.ownSignature && signatureFrame(block, uncertified.ownSignature, false);
  }

  /**
   * Receives a signature over a block. For a block that is decided here, `from` may forward
   * signatures of other replicas. 'malformed': no correct replica would send this. 'request': the
   * block is certified here, and the sender requests signatures, which `readSignatures` returns.
   */
  onSignature(from: ReplicaId, bytes: Uint8Array): 'handled' | 'malformed' | 'request' {
    const frame = readSignatureFrame(bytes, this.#headerBytesMax);
    if (frame === undefined) return 'malformed';
    const {
      number,
      isRequest,
      identifierHeader: identifier,
      signature,
      metadataValue,
      headerDer,
    } = frame;
    const isRequestOnly = isRequest && signature.length === 0;
    const prefix = identifier.subarray(0, -nonceBytes);
    const signer = this.#prefixes.findIndex((expected) => equalBytes(expected, prefix));
    if (signer < 0 && !isRequestOnly) return 'malformed';
    // `Buffer.concat` uses Node's pool. An array with memory of its own costs a call of `malloc`.
    const signed = signedBytes(metadataValue, identifier, headerDer, Buffer.concat);
    if (!isRequestOnly) this.#dependencies.equivocationDetector.observe(signer, signed, signature);
    if (number < this.#nextNumber) {
      if (isRequest) return 'request';
      this.#explain('the block is certified', signer, number);
      return 'handled';
    }
    if (isRequestOnly || number >= this.#nextNumber + 2 * this.#options.window) {
      const reason = isRequestOnly
        ? 'the block is not certified here'
        : 'the block is too far ahead';
      this.#explain(reason, from, number);
      return 'handled';
    }
    const { id, creator } = this.#dependencies.signatories[signer] as Signatory;
    // Copied, because the transport reuses the frame's memory.
    const received = {
      replica: signer,
      signed,
      signature: {
        consenter: creator === undefined ? id : 0,
        identifierHeader: identifier.slice(),
        signature: Buffer.concat([signature]),
      },
    };
    const uncertified = this.#uncertified.get(number);
    if (uncertified !== undefined)
      return this.#addSignature(uncertified, received) ? 'handled' : 'malformed';
    this.#explain('the block is not decided here yet', signer, number);
    if (signer !== from) return 'handled';
    const earlySignatures = (this.#earlySignatures.get(number) ?? []).filter(
      ({ replica }) => replica !== from,
    );
    this.#earlySignatures.set(number, [...earlySignatures, received]);
    return 'handled';
  }

  /** False if the signature is invalid. */
  #addSignature(
    uncertified: UncertifiedBlock,
    { replica, signed, signature }: ReceivedSignature,
  ): boolean {
    const { metadataValue, headerDer, number } = uncertified.block;
    if (uncertified.signers.has(replica) || this.#isComplete(uncertified)) {
      this.#explain('duplicate, or a quorum has signed', replica, number);
      return true;
    }
    const bytes = signedBytes(metadataValue, signature.identifierHeader, headerDer, Buffer.concat);
    // Either the signer is faulty or this replica is. In that case state transfer brings the right
    // block.
    if (!equalBytes(bytes, signed)) {
      this.#explain('the signer has another block with this number', replica, number);
      return true;
    }
    const { key } = this.#dependencies.signatories[replica] as Signatory;
    if (!key.verify(bytes, signature.signature)) {
      this.#explain('invalid signature', replica, number);
      return false;
    }
    uncertified.signers.add(replica);
    uncertified.signatures.push(signature);
    return true;
  }

  #explain(reason: string, replica: ReplicaId, block: number): void {
    this.#dependencies.trace?.('block signature not counted', { reason, replica, block });
  }

  #isComplete(uncertified: UncertifiedBlock): boolean {
    return uncertified.signatures.length >= this.#options.quorum;
  }

  /**
   * Removes and returns the next block if a quorum has signed it, with exactly a quorum of
   * signatures, sorted by consenter id.
   */
  takeCertified(): { block: DecidedBlock; signatures: readonly BlockSignature[] } | undefined {
    const uncertified = this.#uncertified.get(this.#nextNumber);
    if (uncertified === undefined) return undefined;
    // Not in `addBlock`: the other replicas wait for the signature that it returns.
    for (const received of this.#earlySignatures.get(this.#nextNumber) ?? [])
      this.#addSignature(uncertified, received);
    this.#earlySignatures.delete(this.#nextNumber);
    if (!this.#isComplete(uncertified)) return undefined;
    this.#uncertified.delete(this.#nextNumber);
    this.#nextNumber++;
    const signatures = uncertified.signatures.sort((a, b) => a.consenter - b.consenter);
    return { block: uncertified.block, signatures };
  }

  /**
   * Removes and returns blocks below `height`: the ledger got them from another orderer, with their
   * certificates.
   */
  skipTo(height: number): DecidedBlock[] {
    const skipped: DecidedBlock[] = [];
    for (; this.#nextNumber < height; this.#nextNumber++) {
      const uncertified = this.#uncertified.get(this.#nextNumber);
      if (uncertified !== undefined) skipped.push(uncertified.block);
      this.#uncertified.delete(this.#nextNumber);
      this.#earlySignatures.delete(this.#nextNumber);
    }
    return skipped;
  }

  /**
   * Returns this replica's signatures for blocks that still lack a certificate, to be sent again.
   * The one for the first block also requests the missing signatures of all.
   */
  tick(): Uint8Array[] {
    const due: Uint8Array[] = [];
    for (const uncertified of this.#uncertified.values()) {
      uncertified.ageTicks++;
      if (uncertified.ageTicks % resendTicks > 0) continue;
      const { block, ownSignature = noSignature } = uncertified;
      const isRequest = block.number === this.#nextNumber;
      const signatures = uncertified.signatures.length;
      const reason = 'too few signatures';
      this.#dependencies.trace?.('block not certified', {
        reason,
        block: block.number,
        signatures,
      });
      if (isRequest || uncertified.ownSignature)
        due.push(signatureFrame(block, ownSignature, isRequest));
    }
    return due;
  }
}
