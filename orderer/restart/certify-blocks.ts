/** Verifies and collects the signatures that orderers give in a restart. */
import type { BlockVerdictJson } from '../../api/formats/json-types.ts';
import { attempt } from '../../base/attempt.ts';
import { fromBase64 } from '../../base/text.ts';
import { type Block, headerDer, parseBlock } from '../../ledger/block.ts';
import {
  certificateMetadata,
  encodeSignedBlock,
  isSignerHeader,
  parseCertificate,
  signedBytes,
} from '../../ledger/certificate.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { epochNamedBy } from '../../ledger/epoch-nonce.ts';
import { empty } from '../../ledger/protobuf.ts';
import type { BlockSignature } from '../../ledger/types.ts';

/** Empty if the JSON has another form. */
export const decodeSignatures = (json: BlockVerdictJson['signatures'] = []): BlockSignature[] =>
  attempt(() =>
    json.map(({ header, signature }) => ({
      consenter: 0,
      identifierHeader: fromBase64(header) ?? empty,
      signature: fromBase64(signature) ?? empty,
    })),
  ) ?? [];

/** Those of the candidates that are valid for this block, by the number of the consenter. */
export function validSignatures(
  config: ChannelConfig,
  block: Block,
  candidates: readonly BlockSignature[],
): Map<number, BlockSignature> {
  const { value, lastConfig } = parseCertificate(block.metadata)!;
  const der = headerDer(block.header);
  // Orderers of earlier versions name no epoch.
  const epochs = config.settings.strictBlocks ? ['this'] : ['this', 'none'];
  const valid = new Map<number, BlockSignature>();
  // Each consenter has signed at most here and for an earlier operator.
  const considered = candidates.slice(0, 2 * config.consenters.length);
  for (const consenter of config.consenters) {
    const found = considered
      .filter(({ identifierHeader }) => isSignerHeader(consenter, identifierHeader))
      .map((candidate) => ({ ...candidate, consenter: consenter.creator ? 0 : consenter.id }))
      .find(
        (candidate) =>
          epochs.includes(epochNamedBy(candidate.identifierHeader, config.hash)) &&
          parseCertificate(certificateMetadata(value, [candidate], lastConfig)) !== undefined &&
          consenter.key.verify(
            signedBytes(value, candidate.identifierHeader, der),
            candidate.signature,
          ),
      );
    if (found !== undefined) valid.set(consenter.id, found);
  }
  return valid;
}

/** The block with at most a quorum of valid signatures. One invalid signature of a liar would spoil the certificate. */
export function addSignatures(
  config: ChannelConfig,
  block: Block,
  candidates: readonly BlockSignature[],
) {
  const valid = validSignatures(config, block, candidates);
  const signatures = [...valid.values()].slice(0, config.faultModel.quorum);
  return { bytes: encodeSignedBlock(block, signatures), signers: [...valid.keys()] };
}

/** They are not verified. Empty if the block is malformed. */
export function signaturesIn(block: Uint8Array): readonly BlockSignature[] {
  return parseCertificate(parseBlock(block)?.metadata ?? [])?.signatures ?? [];
}

/** A block as its orderers report it: without signatures. Undefined if it is malformed. */
export function withoutSignatures(bytes: Uint8Array): Uint8Array | undefined {
  const block = parseBlock(bytes);
  return block && parseCertificate(block.metadata) && encodeSignedBlock(block, []);
}
