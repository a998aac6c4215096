/** Creates certified blocks with any signers. */
import { encodeBlock, hashData, headerDer, headerHash, parseBlock } from '../../ledger/block.ts';
import {
  certificateMetadata,
  consenterMetadata,
  metadataValue,
  parseCertificate,
  signBlock,
} from '../../ledger/certificate.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import { epochNonce } from '../../ledger/epoch-nonce.ts';

export type BlockSigner = { readonly id: number; readonly signer: Signer };

type BlockOptions = {
  readonly lastConfig?: number;
  readonly timeMs?: number;
  readonly sequence?: number;
  /** The hash of the config block in force. Without it the signatures name none, as those of earlier versions. */
  readonly epoch?: Uint8Array | undefined;
};

/** The block after `previous`, with these envelopes and signatures. */
export function certifiedBlock(
  previous: Uint8Array,
  envelopes: readonly Uint8Array[],
  signers: readonly BlockSigner[],
  { lastConfig = 0, timeMs = 0, sequence = 0, epoch }: BlockOptions = {},
): Uint8Array {
  const { header: previousHeader } = parseBlock(previous)!;
  const header = {
    number: previousHeader.number + 1,
    previousHash: headerHash(nodeCrypto.sha256, previousHeader),
    dataHash: hashData(nodeCrypto.sha256, envelopes),
  };
  const value = metadataValue(
    lastConfig,
    consenterMetadata({ sequence: sequence || header.number, timeMs }),
  );
  const signatures = signers.map((signer) =>
    signBlock(
      signer,
      epoch ? epochNonce(epoch) : new Uint8Array(24).fill(signer.id),
      value,
      headerDer(header),
    ),
  );
  const metadata = certificateMetadata(value, signatures, lastConfig);
  return encodeBlock({ header, data: envelopes, metadata });
}

/**
 * The block as the orderer with this index has stored it. Real orderers keep the signatures that reach them
 * first, so their copies differ in the signers, in their order, and in their number.
 */
export function copyAtOrderer(bytes: Uint8Array, index: number, quorum?: number): Uint8Array {
  const block = parseBlock(bytes);
  const certificate = block && parseCertificate(block.metadata);
  if (!block || !certificate?.signatures.length) return bytes;
  const { value, signatures, lastConfig } = certificate;
  const rotated = signatures.map((_, at) => signatures[(at + index) % signatures.length]!);
  const kept = index % 2 === 0 ? rotated.slice(0, quorum) : rotated;
  return encodeBlock({ ...block, metadata: certificateMetadata(value, kept, lastConfig) });
}
