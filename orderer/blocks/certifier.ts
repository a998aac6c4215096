/**
 * Collects the signatures of decided blocks, until a quorum of them forms the *certificate* (protocol.md §3.9).
 *
 * A decision convinces only the replicas that took part in it. A client needs a proof that it can keep, so each replica
 * signs the block that it has assembled, and sends the signature to the others. Votes do not wait for this. That leaves
 * three problems, which make up this file:
 *
 * - Signatures arrive in any order, and often before this replica has decided the block. They wait in `#unverified`,
 *   one for each replica and block, and for at most two windows of blocks.
 * - Verifying a signature is costly, and a block needs only a quorum of them. So none is verified
 *   when it arrives. `tryCertify` and `takeCertified` verify as many as a block lacks, when its certificate is wanted.
 * - Signatures get lost with a connection. So `tick` sends the own ones again, and requests those of the others. A replica
 *   that has the certificate answers with all its signatures, and so *forwards* those of other replicas.
 */

import { strict as assert } from 'node:assert';
import { joinBytes } from '../../ledger/allocate-bytes.ts';
import { type SignerName, signedBytes, signerHeader } from '../../ledger/certificate.ts';
import { type PublicKey, verifyEach } from '../../ledger/crypto-interface.ts';
import { nonceBytes } from '../../ledger/epoch-nonce.ts';
import { equalBytes, hasBytesAt } from '../../ledger/protobuf.ts';
import type { BlockSignature } from '../../ledger/types.ts';
import type { ReplicaId } from '../consensus/types.ts';
import type { EquivocationDetector } from '../evidence/equivocation.ts';
import type { Services } from '../services/services.ts';
import type { DecidedBlock } from './assembler.ts';
import type { BlockSigner, OwnSignature } from './block-signer.ts';
import { findRequiredNonce } from './earlier-versions.ts';
import {
  noSignature,
  readSignatureFrame,
  type SignatureFrame,
  signatureFrame,
} from './signature-frames.ts';

type Signatory = SignerName & { readonly key: PublicKey };

export type CertifierDependencies = Pick<Services, 'trace' | 'verifyAll' | 'signatureFile'> & {
  readonly signatories: readonly Signatory[];
  readonly epoch: { readonly id: Uint8Array };
  readonly equivocationDetector: EquivocationDetector;
  readonly blockSigner: Pick<BlockSigner, 'sign'>;
  /** This replica has sent a signature in its own name that is not valid. */
  readonly onInvalidSignature: (replica: ReplicaId) => void;
};

export type CertifierOptions = {
  readonly self: ReplicaId;
  readonly quorum: number;
  readonly window: number;
  /** The channel setting: only signatures that name this epoch count. */
  readonly strictBlocks?: boolean;
};

type ReceivedSignature = {
  readonly replica: ReplicaId;
  readonly frame: SignatureFrame;
  /** The bytes that the sender of the frame claims were signed. */
  readonly signed: Uint8Array;
};

type UncertifiedBlock = {
  readonly block: DecidedBlock;
  /** The valid signatures, and the replicas that made them. */
  readonly signatures: BlockSignature[];
  readonly signers: ReplicaId[];
  /** Undefined if this replica does not sign the block. */
  readonly own: OwnSignature | undefined;
  /** Ticks since the block was decided. */
  ageTicks: number;
  /** How often its signatures were requested. */
  requests: number;
};

/** A signature that is about to be verified. */
type Candidate = { readonly uncertified: UncertifiedBlock; readonly received: ReceivedSignature };

/** Signatures that are verified together share one inversion, which is a quarter of the work for one. */
const blocksPerVerificationMax = 16;
/** Ticks after which a signature is sent again while its block has no certificate. */
const resendTicks = 20;
/**
 * Replicas that get the first request for the signatures of a block. Each answers with the certificates of
 * many blocks, so asking all would flood a replica that lags already. Each repetition asks twice as many.
 */
const askedReplicasMin = 3;

type AddressedFrame = {
  readonly to: readonly ReplicaId[] | 'all';
  readonly frame: Uint8Array;
};

export class Certifier {
  readonly #options: CertifierOptions;
  readonly #dependencies: CertifierDependencies;
  /** By replica: the header that names it, without the nonce. */
  readonly #prefixes: readonly Uint8Array[];
  readonly #headerBytesMax: number;
  /** Undefined if a signature counts whatever its nonce is. */
  readonly #requiredNonce: Uint8Array | undefined;
  /**
   * Both lists are by block number, from `#nextNumber` on. They are no Maps: the tables that a Map has
   * outgrown keep their values alive until the next full garbage collection, which were 4 kB for each block.
   */
  readonly #uncertified: (UncertifiedBlock | undefined)[] = [];
  /** At most one signature of each replica. The block need not be decided here. */
  readonly #unverified: (ReceivedSignature[] | undefined)[] = [];
  /** The first block that was not taken. */
  #nextNumber: number;

  /** `height`: that of the ledger. */
  constructor(options: CertifierOptions, dependencies: CertifierDependencies, height: number) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#prefixes = dependencies.signatories.map((signatory) =>
      signerHeader(signatory, new Uint8Array(nonceBytes)).slice(0, -nonceBytes),
    );
    this.#headerBytesMax = nonceBytes + Math.max(0, ...this.#prefixes.map(({ length }) => length));
    this.#requiredNonce = findRequiredNonce(options, dependencies.epoch.id);
    this.#nextNumber = height;
  }

  /** Number of blocks that are decided and not taken. */
  get uncertifiedCount(): number {
    return this.#uncertified.length;
  }

  /** The blocks that are decided and not taken, ascending. */
  get uncertifiedBlocks(): DecidedBlock[] {
    return this.#uncertified.flatMap((uncertified) => uncertified?.block ?? []);
  }

  addBlock(block: DecidedBlock, own: OwnSignature | undefined): void {
    this.#uncertified[block.number - this.#nextNumber] = {
      block,
      signatures: [],
      signers: [],
      own,
      ageTicks: 0,
      requests: 0,
    };
  }

  /**
   * Receives a frame with a signature over a block, a request for signatures, or both. The result says what the caller does:
   *
   * - `malformed`: no correct replica would send this frame.
   * - `request`: the sender lacks the certificate of a block that is certified here, and is to get it.
   * - `handled`: nothing.
   */
  onSignature(from: ReplicaId, bytes: Uint8Array): 'handled' | 'malformed' | 'request' {
    const frame = readSignatureFrame(bytes, this.#headerBytesMax);
    if (frame === undefined) return 'malformed';
    const { number, isRequest, identifierHeader, signature } = frame;
    if (isRequest && signature.length === 0) {
      if (number < this.#nextNumber) return 'request';
      this.#explain('the block is not certified here', from, number);
      return 'handled';
    }
    const signer = this.#findSigner(identifierHeader);
    if (signer < 0) return 'malformed';
    const signed = signedBytes(frame.metadataValue, identifierHeader, frame.headerDer, joinBytes);
    this.#dependencies.equivocationDetector.observe(signer, signed, signature);
    if (number < this.#nextNumber) {
      if (isRequest) return 'request';
      this.#explain('the block is certified', signer, number);
      return 'handled';
    }
    if (number >= this.#nextNumber + 2 * this.#options.window) {
      this.#explain('the block is too far ahead', from, number);
      return 'handled';
    }
    const received = { replica: signer, frame, signed };
    const uncertified = this.#uncertified[number - this.#nextNumber];
    if (uncertified === undefined)
      this.#explain('the block is not decided here yet', signer, number);
    if (signer === from) this.#keepUnverified(number, received);
    // Only one signature of each replica can wait. If a forwarded one waited there, a liar could replace the true
    // signature of a correct replica by a forged one. So a forwarded signature is verified at once.
    else if (uncertified !== undefined && this.#isUseful(uncertified, received))
      return this.#addSignatures([{ uncertified, received }]).length > 0 ? 'malformed' : 'handled';
    return 'handled';
  }

  /** The replica that this header names, or −1. */
  #findSigner(header: Uint8Array): ReplicaId {
    for (let replica = 0; replica < this.#prefixes.length; replica++) {
      const prefix = this.#prefixes[replica]!;
      if (header.length === prefix.length + nonceBytes && hasBytesAt(header, 0, prefix))
        return replica;
    }
    return -1;
  }

  #keepUnverified(number: number, received: ReceivedSignature): void {
    const unverified = this.#unverified[number - this.#nextNumber] ?? [];
    const index = unverified.findIndex(({ replica }) => replica === received.replica);
    unverified[index < 0 ? unverified.length : index] = received;
    this.#unverified[number - this.#nextNumber] = unverified;
  }

  /** Verifies the signatures of this block that have arrived, as far as it needs them. True if a quorum has signed it. */
  tryCertify(number: number): boolean {
    const index = number - this.#nextNumber;
    if (index < 0) return true;
    const uncertified = this.#uncertified[index];
    if (uncertified === undefined) return false;
    if (uncertified.own?.signature !== undefined) this.#addOwnSignature(uncertified);
    // Each round verifies only as many as the block lacks. If one is invalid, the next round takes a further one.
    while (this.#unverified[index] !== undefined) this.#verifyBlocks(index, index + 1);
    return this.#isComplete(uncertified);
  }

  /** Verifies the signatures that these blocks lack, up to the first block for which none has arrived. */
  #verifyBlocks(fromIndex: number, toIndex: number): void {
    const candidates: Candidate[] = [];
    for (let index = fromIndex; index < toIndex; index++) {
      const uncertified = this.#uncertified[index];
      const unverified = this.#unverified[index];
      if (uncertified === undefined || unverified === undefined) break;
      // The own signature has to be made anyway, and saves a verification.
      this.#addOwnSignature(uncertified);
      const useful = unverified.filter((received) => this.#isUseful(uncertified, received));
      const lacking = this.#options.quorum - uncertified.signatures.length;
      for (const received of useful.slice(0, lacking)) candidates.push({ uncertified, received });
      this.#unverified[index] = useful.length > lacking ? useful.slice(lacking) : undefined;
    }
    if (candidates.length === 0) return;
    for (const replica of this.#addSignatures(candidates))
      this.#dependencies.onInvalidSignature(replica);
  }

  #count(
    { block, signers, signatures }: UncertifiedBlock,
    signer: ReplicaId,
    added: BlockSignature,
  ) {
    if (signers.includes(signer)) assert.fail('a replica counts once towards a certificate');
    signers.push(signer);
    signatures.push(added);
    this.#dependencies.signatureFile?.add(block.number, signers, signatures);
  }

  #addOwnSignature(uncertified: UncertifiedBlock): void {
    const { own, signers } = uncertified;
    const { self } = this.#options;
    if (own === undefined || signers.includes(self) || this.#isComplete(uncertified)) return;
    const signature = this.#dependencies.blockSigner.sign(own);
    if (signature !== undefined) this.#count(uncertified, self, signature);
  }

  /** True if the block needs this signature, provided that it is valid. */
  #isUseful(uncertified: UncertifiedBlock, { replica, frame }: ReceivedSignature): boolean {
    const { metadataValue, headerDer, number } = uncertified.block;
    if (uncertified.signers.includes(replica) || this.#isComplete(uncertified)) {
      this.#explain('duplicate, or a quorum has signed', replica, number);
      return false;
    }
    const [header, nonce] = [frame.identifierHeader, this.#requiredNonce];
    if (nonce !== undefined && !hasBytesAt(header, header.length - nonceBytes, nonce)) {
      this.#explain('the signature does not name this epoch', replica, number);
      return false;
    }
    if (equalBytes(frame.headerDer, headerDer) && equalBytes(frame.metadataValue, metadataValue))
      return true;
    // The signer has assembled another block. That does not show who is wrong, so nobody is banned. If this replica
    // is wrong, a state transfer brings it the right block.
    this.#explain('the signer has another block with this number', replica, number);
    return false;
  }

  /** Verifies the signatures together, and counts the valid ones. Returns the signers of the others. */
  #addSignatures(candidates: readonly Candidate[]): ReplicaId[] {
    const { signatories, verifyAll = verifyEach } = this.#dependencies;
    const validity = verifyAll(
      candidates.map(({ received }) => signatories[received.replica]!.key),
      candidates.map(({ received }) => received.signed),
      candidates.map(({ received }) => received.frame.signature),
    );
    const invalid: ReplicaId[] = [];
    candidates.forEach(({ uncertified, received: { replica, frame } }, row) => {
      const { number, identifierHeader, signature } = frame;
      const { id, creator } = signatories[replica]!;
      const consenter = creator === undefined ? id : 0;
      if (validity[row] === 1)
        this.#count(uncertified, replica, { consenter, identifierHeader, signature });
      else {
        this.#explain('invalid signature', replica, number);
        invalid.push(replica);
      }
    });
    return invalid;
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
    const uncertified = this.#uncertified[0];
    if (uncertified === undefined) return undefined;
    if (!this.#isComplete(uncertified)) this.#verifyBlocks(0, blocksPerVerificationMax);
    if (!this.tryCertify(this.#nextNumber)) return undefined;
    if (uncertified.block.number !== this.#nextNumber) assert.fail('blocks are taken in order');
    this.#uncertified.shift();
    this.#unverified.shift();
    this.#nextNumber++;
    uncertified.signatures.sort((a, b) => a.consenter - b.consenter);
    return uncertified;
  }

  /**
   * Removes and returns blocks below `height`: the ledger got them from another orderer, with their
   * certificates.
   */
  skipTo(height: number): DecidedBlock[] {
    const count = Math.max(0, height - this.#nextNumber);
    this.#nextNumber += count;
    this.#unverified.splice(0, count);
    return this.#uncertified.splice(0, count).flatMap((skipped) => skipped?.block ?? []);
  }

  /**
   * Returns the frames to send for blocks that have waited too long for their certificates. The signature of this replica
   * may have been lost, so it goes to all again. Those of the others may have been lost, too, so they are requested. One
   * request, for the first such block, is enough, because its answer has the signatures of the later blocks as well.
   */
  tick(): AddressedFrame[] {
    const due: AddressedFrame[] = [];
    for (const uncertified of this.#uncertified) {
      if (uncertified === undefined) continue;
      uncertified.ageTicks++;
      if (uncertified.ageTicks % resendTicks > 0) continue;
      const { block, own } = uncertified;
      // The channel may have stopped for good. An operator's restart can prove a block only with signatures that were
      // verified and written to the signature file, so those that have arrived are verified now.
      this.tryCertify(block.number);
      const signatures = uncertified.signatures.length;
      const reason = 'too few signatures';
      this.#dependencies.trace?.('block not certified', {
        reason,
        block: block.number,
        signatures,
      });
      const signature = own?.signature ?? noSignature;
      const asked = block.number === this.#nextNumber ? this.#selectAsked(uncertified) : undefined;
      if (asked !== undefined)
        due.push({ to: asked, frame: signatureFrame(block, signature, true) });
      if (asked !== 'all' && signature !== noSignature)
        due.push({ to: 'all', frame: signatureFrame(block, signature, false) });
    }
    return due;
  }

  /** Chooses whom to ask: the replicas after this one, twice as many at each repetition, because the first may be down. */
  #selectAsked(uncertified: UncertifiedBlock): AddressedFrame['to'] {
    const n = this.#prefixes.length;
    const length = askedReplicasMin * 2 ** uncertified.requests++;
    if (length >= n - 1) return 'all';
    return Array.from({ length }, (_, index) => (this.#options.self + 1 + index) % n);
  }
}
