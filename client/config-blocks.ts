/** Finds the config blocks of a chain at an orderer. Each header names the newest config block up to itself. */

import type { HeaderJson } from '../api/json-types.ts';
import { parseBlock } from '../ledger/block.ts';
import type { ChannelConfig } from '../ledger/config/config.ts';
import { isOperatorRestart } from '../ledger/config/operator-restart.ts';
import { auditBlock, readGenesis } from '../ledger/verify/audit.ts';
import { isBlockNumber } from './block-stream.ts';
import type { Trust } from './chain-verifier.ts';
import { type Fetch, fetchBody, parseJson, ResponseError } from './request.ts';
import { fetchStoredBlock } from './stored-blocks.ts';

/** Bounds the requests to an orderer that makes up config blocks. */
const configBlocksMax = 10_000;
/** Enough for the largest certificate, in which each signature names its signer by an identity. */
const headerBytesMax = 4 << 20;

type Options = { readonly fetch: Fetch; readonly signal: AbortSignal; readonly timeoutMs: number };

/** The header is not verified. */
export async function fetchHeader(
  orderer: string,
  name: number | 'latest',
  options: Options,
): Promise<HeaderJson> {
  const url = `${orderer}/blocks/${name}/header`;
  return parseJson((await fetchBody(url, { ...options, bytesMax: headerBytesMax })).body);
}

/** Throws a ResponseError unless the header names a config block up to `numberMax`. */
export function lastConfigOf(header: HeaderJson, numberMax = Number.MAX_SAFE_INTEGER): number {
  const text = header?.certificate?.lastConfig;
  if (isBlockNumber(text) && Number(text) <= numberMax) return Number(text);
  throw new ResponseError('a header names no config block');
}

/**
 * The config blocks after block 0 up to `newest`, ascending, as unverified headers name them. If one is left out,
 * the sequence numbers of the configs show that. Orderers that prune keep the block before each config block.
 */
export async function findConfigBlocks(
  newest: number,
  readHeader: (number: number) => Promise<HeaderJson>,
): Promise<number[]> {
  const numbers: number[] = [];
  for (let number = newest; number > 0; ) {
    if (numbers.push(number) > configBlocksMax)
      throw new ResponseError(`the chain has more than ${configBlocksMax} config blocks`);
    number = number === 1 ? 0 : lastConfigOf(await readHeader(number - 1), number - 1);
  }
  return numbers.reverse();
}

/** `isRestart`: the administrators have signed its block, as they do after a restore. */
export type VerifiedConfig = ChannelConfig & { readonly isRestart: boolean };

/** All configs up to the one in block `newest`, each verified under the one before. Throws a ResponseError otherwise. */
export async function fetchConfigs(
  orderer: string,
  { crypto, genesis }: Trust,
  newest: number,
  options: Options,
): Promise<VerifiedConfig[]> {
  const configs = [{ ...readGenesis(crypto, genesis).config, isRestart: false }];
  const readHeader = (number: number) => fetchHeader(orderer, number, options);
  for (const number of await findConfigBlocks(newest, readHeader)) {
    const before = configs.at(-1)!;
    const bytes = await fetchStoredBlock(orderer, number, options.signal, options.fetch);
    const audited = auditBlock(crypto, before, bytes);
    if (typeof audited === 'string') throw new ResponseError(`verification failed: ${audited}`);
    const { config } = audited.head;
    if (config.block !== number) throw new ResponseError(`block ${number} is no config block`);
    configs.push({ ...config, isRestart: isOperatorRestart(crypto, before, parseBlock(bytes)!) });
  }
  return configs;
}
