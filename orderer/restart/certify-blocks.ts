/**
 * Carries out a plan of `restart-plan.ts`: collects the signatures of the kept blocks, and gives the orderers the
 * certified blocks. It has no I/O.
 *
 * No orderer sees a signature of another one before all have signed. A quorum would not do: it may consist of a liar
 * and of orderers that have lost their disks, while the one that refuses has another block, or still votes for one.
 */

import { fromBase64 } from '../../base/text.ts';
import { type Block, encodeBlock, headerDer, parseBlock } from '../../ledger/block.ts';
import {
  certificateMetadata,
  isSignerHeader,
  parseCertificate,
  signedBytes,
} from '../../ledger/certificate.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { epochNamedBy } from '../../ledger/epoch-nonce.ts';
import { empty } from '../../ledger/protobuf.ts';
import type { BlockSignature } from '../../ledger/types.ts';
import { type RestartPeer, refusalOf, type StoppedChannel } from './restart-plan.ts';

export type SignedBlocks = {
  /** The kept blocks, each with its valid signatures, and at most with a quorum of them. After a refusal, the earlier ones. */
  readonly blocks: readonly Uint8Array[];
  /** The first this many have a certificate, and are in the ledgers. */
  readonly certified: number;
  /** Why orderers have not signed. */
  readonly refusals: readonly string[];
};

/** `earlier`: the same blocks with the signatures that other operators have collected. */
export async function certifyBlocks(
  { config, peers }: StoppedChannel,
  kept: readonly Uint8Array[],
  earlier: readonly Uint8Array[] = [],
): Promise<SignedBlocks> {
  const refusals: string[] = [];
  const fetchSignatures = async (peer: RestartPeer): Promise<BlockSignature[]> => {
    const { why, signatures } = await peer.sign(kept);
    if (why !== undefined) throw new Error(why);
    return signatures.map(({ header, signature }) => ({
      consenter: peer.id,
      identifierHeader: fromBase64(header) ?? empty,
      signature: fromBase64(signature) ?? empty,
    }));
  };
  const answers = await Promise.all(
    peers.map((peer) =>
      fetchSignatures(peer).catch((error) => {
        refusals.push(`Consenter ${peer.id} has not signed: ${refusalOf(error).why}.`);
        return [];
      }),
    ),
  );
  if (refusals.length > 0) return { blocks: earlier, certified: 0, refusals };
  const signed = kept.map((bytes, index) => {
    const candidates = [
      ...signaturesIn(earlier[index] ?? empty),
      ...answers.flatMap((each) => each[index] ?? []),
    ];
    return addSignatures(config, parseBlock(bytes)!, candidates);
  });
  const blocks = signed.map(({ bytes }) => bytes);
  const firstUncertified = signed.findIndex(({ count }) => count < config.faultModel.quorum);
  const certified = firstUncertified < 0 ? blocks.length : firstUncertified;
  // An orderer that misses them fetches them from the others.
  if (certified > 0)
    await Promise.allSettled(peers.map((peer) => peer.append(blocks.slice(0, certified))));
  return { blocks, certified, refusals };
}

/** The block with those of the signatures that are valid. One invalid signature of a liar would spoil the certificate. */
export function addSignatures(
  config: ChannelConfig,
  block: Block,
  candidates: readonly BlockSignature[],
) {
  const { value, lastConfig } = parseCertificate(block.metadata)!;
  const encode = (signatures: readonly BlockSignature[]) =>
    certificateMetadata(value, signatures, lastConfig);
  const der = headerDer(block.header);
  // Orderers of earlier versions name no epoch.
  const epochs = config.settings.strictBlocks ? ['this'] : ['this', 'none'];
  const valid = config.consenters.flatMap(
    (consenter) =>
      candidates.find(
        (candidate) =>
          isSignerHeader(consenter, candidate.identifierHeader) &&
          epochs.includes(epochNamedBy(candidate.identifierHeader, config.hash)) &&
          parseCertificate(encode([candidate])) !== undefined &&
          consenter.key.verify(
            signedBytes(value, candidate.identifierHeader, der),
            candidate.signature,
          ),
      ) ?? [],
  );
  const signatures = valid.slice(0, config.faultModel.quorum);
  return {
    bytes: encodeBlock({ ...block, metadata: encode(signatures) }),
    count: signatures.length,
  };
}

/** They are not verified. Empty if the block is malformed. */
export function signaturesIn(block: Uint8Array): readonly BlockSignature[] {
  return parseCertificate(parseBlock(block)?.metadata ?? [])?.signatures ?? [];
}

/** A block as its orderers report it: without signatures. Undefined if it is malformed. */
export function withoutSignatures(bytes: Uint8Array): Uint8Array | undefined {
  const block = parseBlock(bytes);
  const certificate = block && parseCertificate(block.metadata);
  if (block === undefined || certificate === undefined) return undefined;
  const metadata = certificateMetadata(certificate.value, [], certificate.lastConfig);
  return encodeBlock({ ...block, metadata });
}
