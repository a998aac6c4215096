/** Fetches a range of blocks in stored form. The caller verifies them. */
import { splitList } from '../ledger/envelope.ts';
import { type Fetch, fetchBody, ResponseError } from './request.ts';

/** Orderers end a response at about 4 MiB; only a single larger block exceeds that. */
const responseBytesMax = 64 << 20;

/** Time without any data after which the request fails. */
const responseTimeoutMs = 30_000;

type FetchOptions = {
  readonly fetch?: Fetch | undefined;
  readonly countMax: number;
  readonly bytesMax?: number;
  readonly signal?: AbortSignal;
};

/**
 * Returns encoded common.Blocks from number `from` on. `base` is the URL prefix of the channel.
 * Throws if the response is not a list, or has more than `countMax` blocks or `bytesMax` bytes.
 */
export async function fetchStoredBlocks(
  base: string,
  from: number,
  { fetch, countMax, bytesMax = responseBytesMax, signal }: FetchOptions,
): Promise<Uint8Array[]> {
  const accept = 'application/vnd.verbatim.blocks';
  const url = `${base}/blocks/stored?from=${from}&limit=${countMax}`;
  const { body } = await fetchBody(url, {
    fetch,
    accept,
    signal,
    bytesMax,
    timeoutMs: responseTimeoutMs,
  });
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
  const options = {
    fetch,
    accept,
    signal,
    bytesMax: responseBytesMax,
    timeoutMs: responseTimeoutMs,
  };
  return (await fetchBody(`${base}/blocks/${number}`, options)).body;
}
