/**
 * Verifies the config that an orderer serves to a command. An update names the config block that it
 * follows, and an administrator's key is often valid in several channels. So a faulty orderer that served
 * the config of another channel would get an update that it could submit there.
 */

import type { HeaderJson } from '../../api/json-types.ts';
import { attempt } from '../../base/attempt.ts';
import { toHex } from '../../base/text.ts';
import { isBlockNumber } from '../../client/arguments.ts';
import { fetchBody, parseJson } from '../../client/request.ts';
import { fetchStoredBlock } from '../../client/stored-blocks.ts';
import { hashData, parseBlock } from '../../ledger/block.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { auditBlock, readGenesis } from '../../ledger/verify/audit.ts';
import { readStoredFile } from '../../orderer/files/stored-file.ts';
import { channelOfUrl } from '../client/connection.ts';
import { byFrequency } from '../client/installations.ts';
import { channelFile, genesisFile, networkHome } from '../network/home.ts';
import { Failure } from '../terminal/failure.ts';

/** Bounds the requests to an orderer that makes up config blocks. */
const configBlocksMax = 10_000;
/** Some certificates name each signer by its whole identity. */
const headerBytesMax = 1 << 20;
const headerTimeoutMs = 10_000;

/** The chain that a command works on. `channel`: the name in its URLs, if they have one. */
export type TrustedChain = { readonly genesisHash: string; readonly channel: string | undefined };

/**
 * The chain of the channel at `url`, given the hash of block 0 that each responding orderer reports. The
 * block 0 on this machine counts if one of them has it; it may also be that of another network. Otherwise
 * the reported hash counts if `witnessCount` orderers agree on it, or, without such a file, all that respond.
 */
export function selectChain(
  url: string,
  reported: readonly string[],
  witnessCount: number,
): TrustedChain {
  const channel = channelOfUrl(url);
  const local = findLocalHash(channel);
  if (local !== undefined && reported.includes(local)) return { genesisHash: local, channel };
  const [genesisHash] = byFrequency(reported);
  const count = reported.filter((hash) => hash === genesisHash).length;
  const isAgreed = count >= witnessCount || (local === undefined && count === reported.length);
  if (genesisHash !== undefined && isAgreed) return { genesisHash, channel };
  throw new Failure(
    'unverified',
    `Too few orderers agree on block 0 of the channel: ${count} of those that respond, and ${witnessCount} must. Start those that are down, or copy the right block 0 to ${channel ? channelFile(networkHome(), channel) : genesisFile(networkHome())}.`,
  );
}

function findLocalHash(channel: string | undefined): string | undefined {
  const home = networkHome();
  const files = [...(channel ? [channelFile(home, channel)] : []), genesisFile(home)];
  const found = files
    .map((file) => attempt(() => readGenesis(nodeCrypto, readStoredFile(file))))
    .find((genesis) => genesis && (channel ?? genesis.config.channel) === genesis.config.channel);
  return found && toHex(found.hash);
}

type Verified = { readonly bytes: Uint8Array; readonly config: ChannelConfig };

/** A cache, because a command reads the config many times. Its key is the hash of block 0 and the block number. */
const verified = new Map<string, Verified>();

/**
 * Fetches config block `number` from one orderer, with the config blocks that connect it to block 0, and
 * verifies each under the one before it. Throws a Failure if it is no config block of this chain.
 */
export async function fetchVerifiedConfigBlock(
  orderer: string,
  { genesisHash, channel }: TrustedChain,
  number: number,
  signal: AbortSignal,
): Promise<Uint8Array> {
  const fail = (why: string) =>
    new Failure('unverified', `${orderer} served no valid config: ${why}.`);
  const keyOf = (block: number) => `${genesisHash} ${block}`;
  const missing: { readonly number: number; readonly bytes: Uint8Array }[] = [];
  let known = verified.get(keyOf(number));
  for (let next = number; known === undefined; known = verified.get(keyOf(next))) {
    const bytes = await fetchStoredBlock(orderer, next, signal);
    if (!hasDataOfHeader(bytes)) throw fail(`the data of block ${next} does not match its header`);
    if (next === 0) {
      const genesis = attempt(() => readGenesis(nodeCrypto, bytes));
      if (genesis === undefined || toHex(genesis.hash) !== genesisHash)
        throw fail('it has another block 0 than the trusted one');
      verified.set(keyOf(0), { bytes, config: genesis.config });
      continue;
    }
    if (missing.unshift({ number: next, bytes }) > configBlocksMax)
      throw fail('the chain has too many config blocks');
    const below = await findConfigBelow(orderer, next, signal);
    if (below === undefined) throw fail(`block ${next - 1} names no earlier config block`);
    next = below;
  }
  if ((channel ?? known.config.channel) !== known.config.channel)
    throw fail(`its blocks are those of channel ${known.config.channel}`);
  for (const { number, bytes } of missing) {
    const audited = auditBlock(nodeCrypto, known.config, bytes);
    if (typeof audited === 'string') throw fail(audited);
    if (audited.head.config.block !== number) throw fail(`it is not config block ${number}`);
    known = { bytes, config: audited.head.config };
    verified.set(keyOf(number), known);
  }
  return known.bytes;
}

/** Orderers that prune keep the block before each config block. The answer is not verified. */
async function findConfigBelow(
  orderer: string,
  number: number,
  signal: AbortSignal,
): Promise<number | undefined> {
  const url = `${orderer}/blocks/${number - 1}/header`;
  const { body } = await fetchBody(url, {
    signal,
    bytesMax: headerBytesMax,
    timeoutMs: headerTimeoutMs,
  });
  const lastConfig = parseJson<Partial<HeaderJson> | null>(body)?.certificate?.lastConfig;
  return isBlockNumber(lastConfig) && Number(lastConfig) < number ? Number(lastConfig) : undefined;
}

export function hasDataOfHeader(blockBytes: Uint8Array): boolean {
  const block = parseBlock(blockBytes);
  if (block === undefined) return false;
  return equalBytes(block.header.dataHash, hashData(nodeCrypto.sha256, block.data));
}
