/** What a ledger knows about a block without reading its envelopes. */
import { readAgreedTime } from './certificate.ts';
import { empty, getBytes, getUint } from './protobuf.ts';
import { proto } from './protobuf-fields.ts';
import type { BlockHeader, BlockNumber, Digest } from './types.ts';

export type BlockRecord = {
  readonly number: BlockNumber;
  /** The header hash. */
  readonly hash: Digest;
  readonly header: BlockHeader;
  /** The metadata slots of the block. The first one holds its certificate. */
  readonly metadata: readonly Uint8Array[];
  /**
   * Ledger time, in ms since 1970. It never falls: a block without an agreed time has the time of the
   * block before it, or 0.
   */
  readonly timeMs: number;
  /** Number of envelopes. */
  readonly count: number;
  /** Length of the encoded common.Block. */
  readonly size: number;
};

/** A creator by the fingerprint of its key, or all creators of an organisation (`creator.ts`). */
export type CreatorName = { readonly fingerprint: Digest } | { readonly mspId: string };

/**
 * The newest config block and the agreed time that a block names, without parsing its signatures. The
 * time is 0 for block 0 and the blocks of Fabric's own orderers.
 */
export function readSignedValue([certificate = empty]: readonly Uint8Array[]) {
  return decodeSignedValue(getBytes(certificate, proto.Metadata.value));
}

/** The same for the signed value alone, a common.OrdererBlockMetadata. */
export function decodeSignedValue(value: Uint8Array) {
  const lastConfigMessage = getBytes(value, proto.OrdererBlockMetadata.lastConfig);
  const lastConfig = getUint(lastConfigMessage, proto.LastConfig.index);
  const consenterMetadata = getBytes(value, proto.OrdererBlockMetadata.consenterMetadata);
  return { lastConfig, timeMs: readAgreedTime(consenterMetadata) };
}
