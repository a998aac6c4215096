/** Looks many transactions up at once, so that a writer can compare its idempotency keys with the chain before it sends any. */
import { batchProofsMax } from '../../proofs/proof-batch.ts';
import { inParts } from '../ask/joiner.ts';
import type { Reader } from '../ask/reader.ts';
import { onProblem } from '../transport/request.ts';
import { type BatchResult, fetchProofs } from './proofs.ts';
import { findTransaction, isFound } from './verified-reads.ts';

/**
 * The verified envelope of each ID that the chain has. For the others, a correct orderer has no certified one, but it may
 * lack the newest blocks. So undefined is no denial: only a submission decides.
 */
export async function findEnvelopes(
  reader: Reader,
  ids: readonly string[],
): Promise<(Uint8Array | undefined)[]> {
  const found = new Map<string, Uint8Array | undefined>();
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
    for (const [row, id] of part.entries()) {
      const proved = findProved(batches, row);
      if (proved !== undefined) found.set(id, proved.envelope);
      else if (count(batches, row, 'unknown') < witnessCount)
        found.set(id, await findAlone(reader, id));
    }
  }
  return ids.map((id) => found.get(id));
}

async function findAlone(reader: Reader, id: string): Promise<Uint8Array | undefined> {
  const found = await findTransaction(reader, id).catch(
    onProblem({ 'no-such-transaction': undefined, pruned: undefined }),
  );
  return found && isFound(found) ? found.envelope : undefined;
}
