/**
 * How the signature of a block names its chain and epoch. An orderer has one key for all its channels,
 * and two chains may have the same members and the same name. The header hash of the config block in
 * force tells them apart: it identifies the epoch, and by the hash links the whole chain before it.
 *
 * That hash is in the nonce of the signer's header, which the signature covers. The consenter metadata
 * would be the plainer place, but released clients and gateways take metadata with an unknown field for
 * that of other orderers, and lose the block's time. Nothing reads the nonce, neither they nor Fabric's
 * peers, and released orderers require only that it has 24 bytes. It need not be random, because a
 * signature of a block may be repeated at will.
 *
 * So orderers always sign in this way. The channel setting `strictBlocks` makes verifiers require it.
 * The label tells such a nonce from the random ones of earlier versions and of Fabric's orderers.
 */

import { concat, equalBytes, FieldReader, hasBytesAt, toUtf8, wireTypes } from './protobuf.ts';
import { proto } from './protobuf-fields.ts';

export const nonceBytes = 24;
const label = toUtf8('epoch:');

/** `epoch`: the header hash of the config block in force. */
export const epochNonce = (epoch: Uint8Array): Uint8Array =>
  concat([label, epoch.subarray(0, nonceBytes - label.length)]);

/** Reads the fields of a common.IdentifierHeader, or of a common.SignatureHeader. Only the latter has a `creator`. */
export function readSignerHeader(fields: FieldReader) {
  const hasCreator =
    fields.number === proto.SignatureHeader.creator && fields.wireType === wireTypes.bytes;
  return {
    creator: hasCreator ? fields.bytes(proto.SignatureHeader.creator) : undefined,
    id: hasCreator ? 0 : fields.uint(proto.IdentifierHeader.identifier),
    nonce: fields.bytes(proto.IdentifierHeader.nonce),
  };
}

export const nonceOf = (signerHeader: Uint8Array): Uint8Array =>
  readSignerHeader(new FieldReader(signerHeader)).nonce;

type NamedEpoch = 'this' | 'another' | 'none';

/** Which epoch the signature with this header names, compared with `epoch`. */
export function epochNamedBy(signerHeader: Uint8Array, epoch: Uint8Array): NamedEpoch {
  const nonce = nonceOf(signerHeader);
  if (nonce.length !== nonceBytes || !hasBytesAt(nonce, 0, label)) return 'none';
  return equalBytes(nonce, epochNonce(epoch)) ? 'this' : 'another';
}

/** How many of the signatures name `epoch`, another one, or none. */
export function countNamedEpochs(
  signatures: readonly { readonly identifierHeader: Uint8Array }[],
  epoch: Uint8Array,
): Record<NamedEpoch, number> {
  const counts = { this: 0, another: 0, none: 0 };
  for (const { identifierHeader } of signatures) counts[epochNamedBy(identifierHeader, epoch)]++;
  return counts;
}
