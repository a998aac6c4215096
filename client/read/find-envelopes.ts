/** Looks many transactions up at once, so that a writer can compare its idempotency keys with the chain before it sends any. */
import { batchProofsMax } from '../../proofs/proof-batch.ts';
import { inParts } from '../ask/joiner.ts';
import type { Reader } from '../ask/reader.ts';
import { onProblem } from '../transport/request.ts';
import { type BatchResult, fetchProofs } from './proofs.ts';
import { findTransaction, isFound } from './verified-reads.ts';

/** `pending`: a correct orderer knows the transaction, which is not certified yet. `pruned`: its block is deleted. */
export type FoundEnvelope = Uint8Array | 'pending' | 'pruned' | undefined;

/**
 * The verified envelope of each ID that the chain has. Undefined means that a correct orderer does not know the ID, but it
 * may lack the newest blocks. So that is no denial: only a submission decides. The search ends early if one is `pending`
 * or `pruned`, because the list cannot be compared then.
 */
export async function findEnvelopes(
  reader: Reader,
  ids: readonly string[],
): Promise<FoundEnvelope[]> {
  const found = new Map<string, FoundEnvelope>();
  const { witnessCount } = reader;
  const count = (batches: readonly BatchResult[][], row: number, kind: BatchResult): number =>
    batches.filter((batch) => batch[row] === kind).length;
  const findProved = (batches: readonly BatchResult[][], row: number) =>
    batches.map((batch) => batch[row]).find((result) => typeof result === 'object');
  for (const part of inParts([...new Set(ids)], batchProofsMax)) {
    const batches = await reader.ask((turn) => fetchProofs(reader, turn, part), {
      width: witnessCount,
      isEnough: ({ length }) => length >= witnessCount,
      isComplete: (all) =>
        part.every(
          (_, row) =>
            findProved(all, row) !== undefined ||
            Math.max(count(all, row, 'unknown'), count(all, row, 'unproved')) >= witnessCount,
        ),
    });
    const findOne = async (id: string, row: number): Promise<void> => {
      const proved = findProved(batches, row);
      if (proved !== undefined) found.set(id, proved.envelope);
      else if (count(batches, row, 'unknown') < witnessCount)
        found.set(id, await findAlone(reader, id));
    };
    // At the same time, so that these share their requests and their blocks, too.
    await Promise.all(part.map(findOne));
    if (part.some((id) => typeof found.get(id) === 'string')) break;
  }
  return ids.map((id) => found.get(id));
}

const findAlone = (reader: Reader, id: string): Promise<FoundEnvelope> =>
  findTransaction(reader, id).then(
    (found) => (isFound(found) ? found.envelope : 'pending'),
    onProblem<FoundEnvelope>({ 'no-such-transaction': undefined, pruned: 'pruned' }),
  );
