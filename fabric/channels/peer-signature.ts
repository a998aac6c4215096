/**
 * Blocks of channels whose config lists the TLS certificates of the orderers, but not their
 * identities, as channels of Fabric's Raft orderers do. The orderers sign blocks with their TLS keys,
 * which peers do not know. So each orderer also signs the blocks that it delivers with its identity:
 * peers of such channels require one signature of an orderer.
 */

import { randomBytes } from 'node:crypto';
import {
  encodeBlockSuffix,
  headerDer,
  parseRawDataBlock,
  type RawDataBlock,
} from '../../ledger/block.ts';
import { parseCertificate, signBlock } from '../../ledger/certificate.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import { bytesField, concat, getBytes, messageField } from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';
import type { BlockSignature } from '../../ledger/types.ts';
import { withSignatures } from '../../orderer/signing/orderer-signer.ts';
import type { OrdererIdentity } from '../settings/local-msp.ts';

/** A field of common.Metadata with the signatures of the quorum. Peers ignore it. */
const certificateField = 1001;

/** A device signs this many blocks of one read at a time, so that a peer that copies the chain holds up no other. */
const signedTogetherMax = 4;

/** Copies of stored blocks that peers accept. They end before the first one that the key could not sign. */
export async function copyAllForPeers(
  blocks: readonly Uint8Array[],
  identity: OrdererIdentity,
): Promise<Uint8Array[]> {
  const copies: Uint8Array[] = [];
  while (copies.length < blocks.length) {
    const group = blocks.slice(copies.length, copies.length + signedTogetherMax);
    for (const copy of await Promise.all(group.map((block) => copyForPeers(block, identity)))) {
      if (copy === undefined) return copies;
      copies.push(copy);
    }
  }
  return copies;
}

/** Undefined if the key cannot sign now. */
export async function copyForPeers(
  block: Uint8Array,
  identity: OrdererIdentity,
): Promise<Uint8Array | undefined> {
  const parsed = parseRawDataBlock(block);
  const certificate = parsed && parseCertificate(parsed.metadata);
  if (!certificate?.signatures.some(hasTlsSigner)) return Uint8Array.from(block);
  const { header, metadata } = parsed as RawDataBlock;
  const { value } = certificate;
  const name = { id: 0, creator: serializedIdentity(identity.mspId, identity.certificate) };
  const nonce = randomBytes(24);
  const signed = await withSignatures(
    (toSigner) =>
      signBlock({ ...name, signer: toSigner(identity.signer) }, nonce, value, headerDer(header)),
    'request',
  );
  if (signed === undefined) return undefined;
  const signature = messageField(
    proto.Metadata.signatures,
    bytesField(proto.MetadataSignature.signatureHeader, signed.identifierHeader),
    bytesField(proto.MetadataSignature.signature, signed.signature),
  );
  const [slot, ...others] = metadata as [Uint8Array, ...Uint8Array[]];
  const first = concat([
    bytesField(proto.Metadata.value, value),
    signature,
    messageField(certificateField, slot),
  ]);
  return replaceMetadata(block, metadata, [first, ...others]);
}

/** The block as the orderers store it, from a copy for peers. */
export function restoreCertificate(block: Uint8Array): Uint8Array {
  const { metadata = [] } = parseRawDataBlock(block) ?? {};
  const [first, ...others] = metadata;
  const slot = first && getBytes(first, certificateField);
  return slot?.length ? replaceMetadata(block, metadata, [slot, ...others]) : block;
}

/** TLS certificates belong to no organisation. */
function hasTlsSigner({ consenter, identifierHeader }: BlockSignature): boolean {
  return (
    consenter === 0 &&
    getBytes(
      getBytes(identifierHeader, proto.SignatureHeader.creator),
      proto.SerializedIdentity.mspid,
    ).length === 0
  );
}

function replaceMetadata(
  block: Uint8Array,
  metadata: readonly Uint8Array[],
  replacement: readonly Uint8Array[],
): Uint8Array {
  const end = block.length - encodeBlockSuffix(metadata).length;
  return concat([block.subarray(0, end), encodeBlockSuffix(replacement)]);
}
