/** Fetches a range of blocks in stored form. The caller verifies them. */
import { splitList } from '../../ledger/envelope.ts';
import type { Fetch } from './fetch.ts';
import { type FetchOptions, fetchBody, ResponseError } from './request.ts';

/**
 * Orderers end a response at about 4 MiB; only a single larger block exceeds that. The request fails after `timeoutMs`
 * without any data.
 */
const limits = { bytesMax: 64 << 20, timeoutMs: 30_000 };

type RangeOptions = Partial<Pick<FetchOptions, 'fetch' | 'bytesMax' | 'signal'>> & {
  readonly countMax: number;
};

/**
 * Returns encoded common.Blocks from number `from` on. `base` is the URL prefix of the channel.
 * Throws if the response is not a list, or has more than `countMax` blocks or `bytesMax` bytes.
 */
export async function fetchStoredBlocks(
  base: string,
  from: number,
  { countMax, ...options }: RangeOptions,
): Promise<Uint8Array[]> {
  const accept = 'application/vnd.verbatim.blocks';
  const url = `${base}/blocks/stored?from=${from}&limit=${countMax}`;
  const { body } = await fetchBody(url, { ...limits, ...options, accept });
  const blocks = splitList(body, countMax);
  if (blocks?.[0] === undefined)
    throw new ResponseError(`the response is not a list of 1 to ${countMax} blocks`);
  return blocks;
}

/** Returns one encoded common.Block. A pruned chain serves the config blocks that it keeps this way. */
export async function fetchStoredBlock(
  base: string,
  number: number,
  signal: AbortSignal,
  fetch?: Fetch,
): Promise<Uint8Array> {
  const accept = 'application/octet-stream';
  return (await fetchBody(`${base}/blocks/${number}`, { ...limits, fetch, accept, signal })).body;
}
