/**
 * Finds the snapshots that gateways have written into the chain (`publisher.ts`), without building a tree.
 * A snapshot counts only if it is complete, if a listed writer has signed it, and if it continues the block
 * in which that writer announced it. So an orderer cannot replay one of an abandoned chain.
 */
import { toHex } from '../../base/text.ts';
import { parseSnapshotPiece, type SnapshotPiece } from '../../ledger/coordination/bundle.ts';
import { fromBlob, JuteReader, JuteWriter, toBlob } from '../../ledger/coordination/jute.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import type { ChainHead } from '../../ledger/verify/audit.ts';
import type { BlockContent } from '../state/apply.ts';
import { isSnapshotStart } from '../state/operations.ts';
import {
  isListedGateway,
  isSnapshotSignature,
  magicBytes,
  magicPattern,
  type SnapshotDigests,
  SnapshotHash,
} from './snapshot-file.ts';

/** Identifies a snapshot in the chain. `creator`: as a blob. `height`: the first block that it lacks. */
export type SnapshotSource = {
  readonly creator: string;
  readonly gateway: number;
  readonly height: number;
};

export type PublishedSnapshot = SnapshotSource & {
  /** The one that gateways compare (`SnapshotDigests`). */
  readonly digest: string;
  /** Of the chain, at the height of the snapshot. */
  readonly head: ChainHead;
};

type UnfinishedSnapshot = {
  readonly head: ChainHead;
  readonly check: ReturnType<typeof createStreamCheck>;
  nextIndex: number;
};

/** For each key, so that one writer cannot displace the snapshots of another. */
const unfinishedMax = 1_024;

export const isLastPiece = ({ digest }: SnapshotPiece): boolean => digest.length > 0;

export const isSameSource = (a: SnapshotSource, b: SnapshotSource): boolean =>
  a.gateway === b.gateway && a.height === b.height && a.creator === b.creator;

export const hasSnapshotStart = ({ bundle }: BlockContent['bundles'][number]): boolean =>
  bundle.operations.some(isSnapshotStart);

export function* piecesIn(
  bundles: BlockContent['bundles'],
): Generator<SnapshotPiece & SnapshotSource> {
  for (const { creator, bundle } of bundles)
    for (const bytes of bundle.operations) {
      const piece = parseSnapshotPiece(bytes);
      if (piece !== undefined) yield { ...piece, creator, gateway: bundle.gateway };
    }
}

export class PublishedSnapshots {
  readonly #crypto: Crypto;
  readonly #ownCreator: string | undefined;
  /** By creator, then by gateway and height. The one whose last piece is the oldest comes first. */
  readonly #unfinished = new Map<string, Map<string, UnfinishedSnapshot>>();

  /** `ownCreator`: its snapshots count even if it is not listed, which `writers=anyone` allows. */
  constructor(crypto: Crypto, ownCreator?: Uint8Array) {
    this.#crypto = crypto;
    this.#ownCreator = ownCreator && toBlob(ownCreator);
  }

  /** Call with each block in its order, and the head after it. Returns the snapshots that it completes. */
  read({ bundles }: BlockContent, head: ChainHead): PublishedSnapshot[] {
    const completed = [...piecesIn(bundles)].flatMap((piece) => this.#addPiece(piece) ?? []);
    for (const { creator, bundle } of bundles.filter(hasSnapshotStart))
      this.#begin({ creator, gateway: bundle.gateway, height: head.height }, head);
    return completed;
  }

  #begin(source: SnapshotSource, head: ChainHead): void {
    const creator = fromBlob(source.creator);
    if (source.creator !== this.#ownCreator && !isListedGateway(head.config, creator)) return;
    const ofCreator = this.#unfinished.get(source.creator) ?? new Map<string, UnfinishedSnapshot>();
    this.#unfinished.set(source.creator, ofCreator);
    const check = createStreamCheck(this.#crypto, head, creator);
    ofCreator.set(keyOf(source), { head, check, nextIndex: 0 });
    if (ofCreator.size > unfinishedMax) ofCreator.delete(ofCreator.keys().next().value!);
  }

  /** Returns the snapshot if this piece completes a valid one. */
  #addPiece(piece: SnapshotPiece & SnapshotSource): PublishedSnapshot | undefined {
    const { creator, gateway, height } = piece;
    const ofCreator = this.#unfinished.get(creator);
    const snapshot = ofCreator?.get(keyOf(piece));
    if (ofCreator === undefined || snapshot?.nextIndex !== piece.index) return undefined;
    snapshot.check.add(piece.bytes);
    snapshot.nextIndex++;
    ofCreator.delete(keyOf(piece));
    if (!isLastPiece(piece)) {
      ofCreator.set(keyOf(piece), snapshot);
      return undefined;
    }
    const digests = snapshot.check.finish();
    if (digests?.signedDigest !== toHex(piece.digest)) return undefined;
    return { creator, gateway, height, digest: digests.digest, head: snapshot.head };
  }
}

const keyOf = ({ gateway, height }: SnapshotSource): string => `${gateway} ${height}`;

/** With its length. A signature of P-256 in DER is the longest. */
const signatureBytesMax = 4 + 72;

/**
 * Checks a snapshot (`snapshot-file.ts`) as it passes, and keeps few of its bytes. `head` and `creator`: the position
 * and the signer that it must have.
 */
function createStreamCheck(crypto: Crypto, head: ChainHead, creator: Uint8Array) {
  /** The bytes between the last chunk and the signature. */
  const separator = new JuteWriter().int(0).buffer(creator).finish();
  const hash = new SnapshotHash();
  let magic = '';
  /** The last bytes so far. They are not hashed yet, because they may be the separator and the signature. */
  let end = Buffer.alloc(0);

  function hasPosition(): boolean {
    const reader = new JuteReader(hash.position.subarray(4));
    const [_genesisHash, height, tip] = [reader.buffer(), reader.long(), reader.buffer()];
    return magicPattern.test(magic) && height === head.height && equalBytes(tip, head.tip);
  }

  return {
    add(bytes: Uint8Array): void {
      const ofMagic = bytes.subarray(0, magicBytes - magic.length);
      magic += String.fromCharCode(...ofMagic);
      const unhashed = Buffer.concat([end, bytes.subarray(ofMagic.length)]);
      const endAt = Math.max(0, unhashed.length - separator.length - signatureBytesMax);
      hash.add(unhashed.subarray(0, endAt));
      end = Buffer.from(unhashed.subarray(endAt));
    },

    /** Call once, after the last bytes. Returns undefined if the snapshot is invalid. */
    finish(): SnapshotDigests | undefined {
      const separatorAt = end.lastIndexOf(separator);
      if (separatorAt < 0 || !hasPosition()) return undefined;
      hash.add(end.subarray(0, separatorAt));
      const { digests } = hash;
      const signature = new JuteReader(end.subarray(separatorAt + separator.length)).buffer();
      return isSnapshotSignature(crypto, creator, digests, signature) ? digests : undefined;
    },
  };
}
