/**
 * Verifies the signatures of a block as Fabric's peers do. Each signature names its signer by the id
 * of a consenter, or by a whole identity. Peers of Fabric 2.5 support only the second form.
 */

import { type Block, headerDer } from '../block.ts';
import type { Crypto } from '../crypto-interface.ts';
import { serializedIdentity } from '../envelope.ts';
import { concat } from '../protobuf.ts';
import { proto } from '../protobuf-fields.ts';
import { hasConsenterIds } from './capabilities.ts';
import { type FabricConfig, fabricConfigInUse } from './config.ts';
import { ConfigError, inContext, Message } from './message.ts';
import type { SignedData } from './msp/msp.ts';
import { hasConsenterIdentities } from './raft.ts';

type PeerVersion = 'v2.5' | 'v3';

/** Bounds the time of verifying one block. */
const signaturesMax = 1_000;

/**
 * Undefined if peers accept the signatures under this config, which is the one in force before the
 * block, else the reason in their words. Does not verify that the header belongs to the data.
 */
export function verifyBlockSignatures(
  config: FabricConfig,
  block: Pick<Block, 'header' | 'metadata'>,
  peers: PeerVersion = 'v3',
): string | undefined {
  let signed: readonly SignedData[];
  try {
    signed = readSignatures(config, block, peers);
  } catch (error) {
    if (error instanceof ConfigError) return error.message;
    throw error;
  }
  return config.evaluate('/Channel/Orderer/BlockValidation', signed);
}

type RaftChannel = { readonly channel: string; readonly fabricConfig?: Uint8Array | undefined };

function loadConfig(crypto: Crypto, { channel, fabricConfig }: RaftChannel) {
  return fabricConfig && fabricConfigInUse(crypto, channel, fabricConfig);
}

/** True for a config of Fabric's Raft orderers, which does not name their identities. */
export function isRaftConfig(crypto: Crypto, channel: RaftChannel): boolean {
  const config = loadConfig(crypto, channel);
  return config !== undefined && !hasConsenterIdentities(config);
}

/**
 * Verifies a block that Fabric's Raft orderers wrote as its peers do: one of the orderers has signed
 * it. `channel`: the config in force before the block.
 */
export function verifyRaftBlock(
  crypto: Crypto,
  channel: RaftChannel,
  block: Pick<Block, 'header' | 'metadata'>,
): string | undefined {
  const config = loadConfig(crypto, channel);
  const why = config ? verifyBlockSignatures(config, block) : 'the channel has no such policy';
  return why && `is not signed as BlockValidation requires: ${why}`;
}

function readSignatures(
  config: FabricConfig,
  { header, metadata: [slot] }: Pick<Block, 'header' | 'metadata'>,
  peers: PeerVersion,
): readonly SignedData[] {
  if (slot === undefined) throw new ConfigError('no signatures in block metadata');
  const metadata = inContext(
    'error unmarshalling signatures from metadata',
    () => new Message(slot),
  );
  const value = metadata.bytes(proto.Metadata.value);
  const signatures = metadata.repeated(proto.Metadata.signatures);
  if (signatures.length > signaturesMax) {
    throw new ConfigError(`a block has at most ${signaturesMax} signatures`);
  }
  const der = headerDer(header);
  const supportsIds = peers === 'v3' && hasConsenterIds(config.capabilities.channel);
  return signatures.flatMap((bytes) => {
    const message = new Message(bytes);
    const signatureHeader = message.bytes(proto.MetadataSignature.signatureHeader);
    const identifierHeader = message.bytes(proto.MetadataSignature.identifierHeader);
    const namesId = supportsIds && signatureHeader.length === 0 && identifierHeader.length > 0;
    const context = `failed unmarshalling ${namesId ? 'identifier' : 'signature'} header`;
    const signerHeader = namesId ? identifierHeader : signatureHeader;
    const identity = inContext(`${context} for block ${header.number}`, () => {
      const fields = new Message(signerHeader);
      return namesId
        ? identityOf(config, fields.uint32(proto.IdentifierHeader.identifier))
        : fields.bytes(proto.SignatureHeader.creator);
    });
    if (identity === undefined) return [];
    const data = concat([value, signerHeader, der]);
    return { data, identity, signature: message.bytes(proto.MetadataSignature.signature) };
  });
}

/** msp.SerializedIdentity of a consenter; undefined if there is none with this id. */
function identityOf({ consensus, consenters }: FabricConfig, id: number): Uint8Array | undefined {
  if (consensus.type === 'etcdraft') return undefined; // only consenters in `Orderers` have ids
  const consenter = consenters.find((other) => other.id === id);
  return consenter && serializedIdentity(consenter.mspId, consenter.identity);
}
