/**
 * Which chain an orderer has, as far as its config blocks show that. They are never pruned, and a
 * restored chain continues with one: the block of `network restart`.
 */

import { toHex } from '../../base/text.ts';
import { headerHash, parseRawDataBlock } from '../../ledger/block.ts';
import { parseCertificate } from '../../ledger/certificate.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { empty } from '../../ledger/protobuf.ts';
import { auditBlocks, readGenesis } from '../../ledger/verify/audit.ts';
import type { OrdererConnection } from './orderer-selector.ts';
import type { Credentials } from './snapshot-file.ts';

export type ChainOutline = {
  readonly height: number;
  /** All config blocks after block 0, ascending. */
  readonly configBlocks: readonly Uint8Array[];
};

/** Both limit what a Byzantine orderer can make a gateway spend. */
const outlineTimeoutMs = 60_000;
const configBytesMax = 256 << 20;

/**
 * Rejects unless the config blocks and the newest block verify from block 0 on. `oldest`, the first block
 * that the orderer has not pruned, is only its word.
 */
export async function fetchOutline(
  orderer: OrdererConnection,
  { crypto, genesis }: Credentials,
  closed: AbortSignal,
): Promise<ChainOutline & { readonly oldest: number }> {
  return withTimeout(closed, outlineTimeoutMs, async (signal) => {
    const fetchBlock = async (number: number) =>
      (await orderer.blocks(number, 1, signal))[0] ?? empty;
    const { height, oldest } = await orderer.state(signal);
    const configBlocks: Uint8Array[] = [];
    let newest: Uint8Array | undefined;
    // Each block names the config block in force, and the block before each config block is kept, too.
    for (let [number, bytes] = [height - 1, 0]; number > 0; ) {
      const block = await fetchBlock(number);
      const lastConfig = parseCertificate(parseRawDataBlock(block)?.metadata ?? [])?.lastConfig;
      if (lastConfig === undefined || lastConfig > number || bytes > configBytesMax)
        throw new Error(`block ${number} names no valid config block`);
      if (lastConfig < number && number === height - 1) newest = block;
      if (lastConfig === 0) break;
      configBlocks.unshift(lastConfig === number ? block : await fetchBlock(lastConfig));
      bytes += configBlocks[0]!.length;
      number = lastConfig - 1;
    }
    const { head } = readGenesis(crypto, genesis);
    const audited = auditBlocks(crypto, head, newest ? [...configBlocks, newest] : configBlocks);
    if (typeof audited === 'string') throw new Error(audited);
    return { height: audited.height, oldest, configBlocks };
  });
}

/** The signal of `work` aborts with `closed`, or after the time. */
export async function withTimeout<T>(
  closed: AbortSignal,
  timeoutMs: number,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  closed.throwIfAborted();
  // Not `AbortSignal.any`: in Node 20, a timeout in it is lost to the garbage collector.
  const controller = new AbortController();
  const abort = (): void => controller.abort(new Error('the orderer has not responded in time'));
  const timer = setTimeout(abort, timeoutMs).unref();
  closed.addEventListener('abort', abort);
  try {
    return await work(controller.signal);
  } finally {
    clearTimeout(timer);
    closed.removeEventListener('abort', abort);
  }
}

/** `block`: one that was verified. */
export const numberOf = (block: Uint8Array): number => parseRawDataBlock(block)!.header.number;

/** The first block in which two chains differ; undefined if one of them continues the other. */
export function findFork(crypto: Crypto, a: ChainOutline, b: ChainOutline): number | undefined {
  const height = Math.min(a.height, b.height);
  const hashOf = (block: Uint8Array | undefined) =>
    block && toHex(headerHash(crypto.sha256, parseRawDataBlock(block)!.header));
  for (let index = 0; ; index++) {
    const pair = [a.configBlocks[index], b.configBlocks[index]];
    const number = Math.min(...pair.map((block) => (block ? numberOf(block) : height)));
    if (number >= height) return undefined;
    if (hashOf(pair[0]) !== hashOf(pair[1])) return number;
  }
}
