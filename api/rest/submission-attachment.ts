/**
 * What confirms the place of a single transaction, for the response to its submission. It saves a verifying client its
 * second request. A client asks with the header `Prefer`, and asks again by itself if the response lacks it.
 */
import { toBase64 } from '../../base/text.ts';
import { encodeBatch } from '../../proofs/proof-batch.ts';
import type { AttachedJson } from '../formats/json-types.ts';
import { isProblem } from '../http/errors.ts';
import type { CancelSignal } from '../port.ts';
import type { ChannelContext } from './channel-contexts.ts';
import { readProofBatch } from './proof-batches.ts';
import { waitForCertifiedBlocks } from './read-waits.ts';

/** A larger block is better sent as bytes, and counted among the large responses. */
const blockBytesMax = 64 << 10;

/** Only for a certified transaction, and a client that may read. */
export async function readAttachment(
  channel: ChannelContext,
  prefer: unknown,
  { id, block }: { readonly id: string; readonly block: number },
  getSignal: () => CancelSignal,
): Promise<AttachedJson | undefined> {
  if (prefer !== 'attach=proof' && prefer !== 'attach=block') return undefined;
  await waitForCertifiedBlocks(channel, getSignal);
  if (prefer === 'attach=proof')
    return { proof: toBase64(encodeBatch(await readProofBatch(channel, [id], {}))) };
  const stored = await channel.blockCache.read(block);
  if (isProblem(stored) || stored.bytes.length > blockBytesMax) return undefined;
  return { block: toBase64(stored.bytes) };
}
