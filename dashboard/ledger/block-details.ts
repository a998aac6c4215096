/**
 * What the page of a block shows besides its JSON: the orderers that could sign it, and the config that
 * it contains. Nothing is verified here; `verify.ts` derives the same from verified blocks.
 */

import type { HeaderJson } from '../../api/formats/json-types.ts';
import { fromBase64, toHex } from '../../base/text.ts';
import { type ConfigSource, readLastConfig } from '../../client/light/configs.ts';
import { parseBlock } from '../../ledger/block.ts';
import { isSignerHeader } from '../../ledger/certificate.ts';
import { type ChannelConfig, channelConfig } from '../../ledger/config/config.ts';
import { memberOf } from '../../ledger/config/consortium.ts';
import { isOperatorRestart, restartSignerSet } from '../../ledger/config/operator-restart.ts';
import { portableCrypto } from '../../ledger/crypto/portable.ts';
import { splitList } from '../../ledger/envelope.ts';
import { fabricConfigInUse } from '../../ledger/fabric/config.ts';
import { empty } from '../../ledger/protobuf.ts';
import { getBytes, getJson, hasCode } from '../api.ts';
import { describeIdentity } from './decode-transaction.ts';

export type Signer = { readonly name: string; readonly mspId: string; readonly hasSigned: boolean };

export type ConfigDetails = ReturnType<typeof describeConfig>;

export type BlockDetails = {
  /** Empty for block 0. */
  readonly signers: readonly Signer[];
  /** 0 where a policy of Fabric decides. */
  readonly quorum: number;
  readonly config: ConfigDetails | undefined;
};

export async function readBlockDetails(
  header: HeaderJson,
  signal: AbortSignal,
): Promise<BlockDetails> {
  const bytes =
    header.kind === 'config' ? await getBlockBytes(Number(header.number), signal) : undefined;
  if (header.number === '0') return describeBlock(header, undefined, bytes);
  const configBytes = await getBlockBytes(await findConfigBefore(header, signal), signal);
  return describeBlock(header, channelConfig(portableCrypto, configBytes), bytes);
}

export const getBlockBytes = (number: number, signal: AbortSignal): Promise<Uint8Array> =>
  getBytes(`v1/blocks/${number}`, signal);

/** The orderer that served the page. A page may ask no other one. */
export const ownOrderer: ConfigSource = {
  blocks: async (number, _, signal) => [await getBlockBytes(number, signal)],
  configs: (after, signal) =>
    getBytes(`v1/configs?after=${after}`, signal, 'application/vnd.verbatim.blocks').then(
      (list) => splitList(list) ?? [],
      // During an upgrade, a load balancer may choose an orderer without this route.
      (error) => (hasCode(error, 'not-found') ? undefined : Promise.reject(error)),
    ),
  lastConfigAt: async (number, signal) =>
    Number(
      (await getJson<HeaderJson>(`v1/blocks/${number}/header`, signal)).certificate.lastConfig,
    ),
};

/** The number of the config block that applies to this block. From the orderer, not verified. */
export async function findConfigBefore(header: HeaderJson, signal: AbortSignal): Promise<number> {
  const number = Number(header.number);
  const lastConfig = Number(header.certificate.lastConfig);
  return lastConfig < number ? lastConfig : readLastConfig(ownOrderer, number - 1, signal);
}

/** `before`: the config in force before the block. `configBytes`: the block, if it is a config block. */
export function describeBlock(
  header: HeaderJson,
  before: ChannelConfig | undefined,
  configBytes: Uint8Array | undefined,
): BlockDetails {
  const config = configBytes && describeConfig(channelConfig(portableCrypto, configBytes));
  if (before === undefined) return { signers: [], quorum: 0, config };
  const block = configBytes && parseBlock(configBytes);
  const isRestart = block !== undefined && isOperatorRestart(portableCrypto, before, block);
  const { members, quorum } = isRestart
    ? restartSignerSet(portableCrypto, before)
    : { members: before.consenters, quorum: before.faultModel.quorum };
  const headers = header.certificate.signatures.map(
    ({ identifierHeader }) => fromBase64(identifierHeader) ?? empty,
  );
  const signers = members.map((member) => ({
    name:
      (isRestart && memberOf(before, member.id)?.name) ||
      `${isRestart ? 'Administrator' : 'Orderer'} ${member.id}`,
    mspId: 'mspId' in member ? `${member.mspId}` : '',
    hasSigned: headers.some((bytes) => isSignerHeader(member, bytes)),
  }));
  // A Raft orderer of Fabric signs with an identity that the config does not list.
  const others = headers.filter(
    (bytes) => !members.some((member) => isSignerHeader(member, bytes)),
  );
  if (others.length === 0) return { signers, quorum, config };
  const unlisted = others.map(() => ({
    name: 'Signer that the config does not list',
    mspId: '',
    hasSigned: true,
  }));
  return {
    signers: [...signers.filter(({ hasSigned }) => hasSigned), ...unlisted],
    quorum: 0,
    config,
  };
}

function describeConfig(config: ChannelConfig) {
  const { channel, sequence, settings, fabricConfig } = config;
  const fabric = fabricConfig && fabricConfigInUse(portableCrypto, channel, fabricConfig);
  return {
    channel,
    sequence,
    settings,
    /** Undefined unless the channel has Fabric's rules. */
    fabric: fabric && {
      mspIds: [...new Set(fabric.msps.msps.map(({ id }) => id))],
      consensus: `${fabric.consensus.type}, ${fabric.consensus.state}`,
    },
    consenters: config.consenters.map(({ id, host, port, mspId, key, counter }) => ({
      id,
      address: `${host}:${port}`,
      mspId,
      algorithm: key.algorithm,
      /** The key of its trusted counter. */
      counterKey: counter && toHex(counter.key),
    })),
    writers: config.writers.map(describeIdentity),
    administrators: config.administrators.map(describeIdentity),
  };
}
