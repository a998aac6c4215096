/**
 * Types that all layers share. Digests are lowercase hex where code compares them, and 32 raw bytes
 * on the wire and on disk.
 */

/** A SHA-256 value as 64 lowercase hex digits: compares with `===`, keys a Map, prints well. */
export type Digest = string;

/**
 * Position of a block in the chain; block 0 is the genesis block. A safe integer; u64 on the wire.
 */
export type BlockNumber = number;

/** Position of an envelope: the block's number, and the envelope's index in the block. */
export type Place = { readonly block: BlockNumber; readonly index: number };

/** The index of a place whose block is damaged. The envelope may or may not be in that block. */
export const unknownIndex = -1;

/** How far the time of a proposal or a block may be ahead of the clock of an orderer that votes for it or signs it. */
export const clockAheadMsMax = 2_000;

/** The name of a channel. Each channel has a chain of its own. */
export type ChannelId = string;

/** Block header (common.BlockHeader). */
export type BlockHeader = {
  readonly number: BlockNumber;
  /** Header hash of the previous block, 32 bytes; empty for block 0. */
  readonly previousHash: Uint8Array;
  readonly dataHash: Uint8Array;
};

/** One signature of a block certificate (common.MetadataSignature). */
export type BlockSignature = {
  /** The signer's consenter id, as the channel config lists it; 0 if the header names its identity. */
  readonly consenter: number;
  /**
   * The signed common.IdentifierHeader, byte for byte. For peers that support no consenter ids, it is a
   * common.SignatureHeader.
   */
  readonly identifierHeader: Uint8Array;
  readonly signature: Uint8Array;
};
