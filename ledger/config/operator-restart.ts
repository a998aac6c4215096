/**
 * The operator restart: if too many orderers may have lost their votes for a quorum to
 * order a config, the administrators append a block themselves. It contains the current config with
 * the next sequence number, signed by the administrators instead of the consenters. It may replace
 * consenters that are lost, and nothing else. In the fault model `hybrid` it must list the current
 * instance of each counter. A new epoch begins with this block, and no message from before it counts
 * any more.
 */

import { type Block, headerHash, parseBlock } from '../block.ts';
import {
  type BlockSigner,
  encodeSignedBlock,
  type SignerName,
  signParsedBlock,
  unsignedBlock,
} from '../certificate.ts';
import type { Crypto, PublicKey, Signer } from '../crypto-interface.ts';
import { encodeEnvelope, encodePayload, headerTypes, payloadOf } from '../envelope.ts';
import { portableSha256 } from '../portable-hashes.ts';
import { bytesField, concat, empty, equalBytes, getBytes, toUtf8 } from '../protobuf.ts';
import { proto } from '../protobuf-fields.ts';
import { votersOf } from './administrators.ts';
import { type ChannelConfig, orderOf, readConfig } from './config.ts';
import { type ConfigContent, encodeConfig } from './encode-config.ts';

/** The parts of a config that an operator restart can change. */
export type RestartChange = Partial<Pick<ConfigContent, 'consenters' | 'writers'>>;

const noSalt = Uint8Array.of(0);

/**
 * The only envelope of the block. It needs no signature, because the block's signatures cover it. With
 * `strictBlocks` a salt stands in its place, so that two restarts from one backup begin different epochs.
 */
function restartEnvelope(
  config: ChannelConfig,
  previousHash: Uint8Array,
  change: RestartChange,
  salt: Uint8Array,
): Uint8Array {
  // A new revision voids the approvals of proposals from before the restart.
  const consortium = config.consortium && {
    ...config.consortium,
    revision: portableSha256(config.consortium.revision, previousHash),
  };
  const next = encodeConfig({ ...config, ...change, consortium, sequence: config.sequence + 1 });
  const payload = encodePayload({
    type: headerTypes.config,
    channel: config.channel,
    timestampMs: 0,
    creator: empty,
    nonce: previousHash,
    data: bytesField(proto.ConfigEnvelope.config, next),
  });
  return encodeEnvelope(payload, config.settings.strictBlocks ? salt : noSalt);
}

/**
 * True if the block is an operator restart. Consenters never order such an envelope, because they
 * reject configs without approvals.
 */
export function isOperatorRestart(
  crypto: Crypto,
  config: ChannelConfig,
  { header, data }: Block,
): boolean {
  const [envelope = empty, ...others] = data;
  if (others.length > 0) return false;
  const salt = getBytes(envelope, proto.Envelope.signature);
  const isRestartWith = (change: RestartChange): boolean =>
    equalBytes(envelope, restartEnvelope(config, header.previousHash, change, salt));
  if (isRestartWith({})) return true;
  try {
    const { consenters, writers } = readConfig(crypto, payloadOf(envelope), 0);
    return isRestartWith({ consenters, writers });
  } catch {
    return false;
  }
}

/** True if two restart blocks differ in their salts and signatures at most. */
export function haveSameConfig(a: Uint8Array, b: Uint8Array): boolean {
  const payloadIn = (block: Uint8Array) => payloadOf(parseBlock(block)?.data[0] ?? empty);
  return equalBytes(payloadIn(a), payloadIn(b));
}

/** The signers that a block accepts, and how many of them must sign. */
export type SignerSet = {
  readonly members: readonly (SignerName & { readonly key: PublicKey })[];
  readonly quorum: number;
};

/**
 * The signers of an operator restart: a quorum of the members, or more than half of the administrators.
 * Either key of an administrator signs under the same number.
 */
export function restartSignerSet(crypto: Crypto, config: ChannelConfig) {
  const { voters, quorum } = votersOf(config);
  const members = voters.flatMap(({ id, name, keys: pems }) => {
    const keys = pems.flatMap((pem) => crypto.publicKey(pem) ?? []);
    const verify: PublicKey['verify'] = (...signed) => keys.some((key) => key.verify(...signed));
    return keys[0] ? [{ id, name, key: { algorithm: keys[0].algorithm, verify } }] : [];
  });
  return { members, quorum };
}

/** How many administrators have signed these bytes, and how many a restart needs. */
export function countApprovers(
  crypto: Crypto,
  config: ChannelConfig,
  bytes: Uint8Array,
  approvals: readonly Uint8Array[],
) {
  const { members, quorum } = restartSignerSet(crypto, config);
  const approvers = members.filter(({ key }) => approvals.some((each) => key.verify(bytes, each)));
  return { count: approvers.length, quorum };
}

/**
 * Creates the block that follows `lastBlock`, under the config in force there, with a change of the
 * consenters if some are lost. Equal arguments give the same header, whenever it is created.
 */
export function operatorRestartBlock(
  { sha256 }: Crypto,
  config: ChannelConfig,
  lastBlock: Uint8Array,
  administrators: readonly BlockSigner[],
  change: RestartChange = {},
  salt: Uint8Array = noSalt,
): Uint8Array {
  const last = parseBlock(lastBlock)!;
  const data = [restartEnvelope(config, headerHash(sha256, last.header), change, salt)];
  const order = { ...orderOf(last), sequence: orderOf(last).sequence + 1 };
  const block = unsignedBlock(sha256, last.header, data, order);
  const signatures = administrators.map((each) => signParsedBlock(each, config.hash, block));
  return encodeSignedBlock(block, signatures);
}

/**
 * An administrator's signature with which a running orderer accepts a restart block. It covers the
 * challenge of that orderer's process. So it is of no use to a later process, which may have voted in
 * the epoch of this block and may have been restored since.
 */
export function approveRestart(
  crypto: Crypto,
  administrator: Signer,
  block: Uint8Array,
  challenge: Uint8Array,
): Uint8Array {
  return administrator.sign(approvedBytes(crypto, parseBlock(block)!, challenge));
}

/** True if `approval` is the result of `approveRestart` for one of the administrators. */
export function isRestartApproved(
  crypto: Crypto,
  config: ChannelConfig,
  block: Block,
  challenge: Uint8Array,
  approval: Uint8Array,
): boolean {
  const bytes = approvedBytes(crypto, block, challenge);
  return countApprovers(crypto, config, bytes, [approval]).count > 0;
}

function approvedBytes({ sha256 }: Crypto, { header }: Block, challenge: Uint8Array): Uint8Array {
  return concat([toUtf8('verbatim restart approval'), headerHash(sha256, header), challenge]);
}
