/** Submits signed envelopes, and checks that each response is about them. */
import { computeEnvelopeId, encodeList } from '../../ledger/envelope.ts';
import { portableSha256 } from '../../ledger/portable-hashes.ts';
import { toHex } from '../../ledger/text.ts';
import type { ItemJson, ProblemJson, TransactionJson } from '../json-types.ts';
import { type Attempt, hedgedRequest } from './hedged-request.ts';
import type { OrdererRanking } from './orderer-ranking.ts';
import { isRejectionStatus, isTemporaryProblem, ProblemError, ResponseError } from './request.ts';

export type Submission = {
  readonly ranking: OrdererRanking;
  /** The attempt resolves to the JSON of the response. */
  readonly post: (type: string, body: Uint8Array) => Attempt<unknown>;
  readonly retryMs: number;
  readonly signal: AbortSignal | undefined;
};

/** Applications in plain JavaScript may pass an ArrayBuffer. */
function idOf(envelope: Uint8Array): string {
  const bytes = envelope instanceof ArrayBuffer ? new Uint8Array(envelope) : envelope;
  return toHex(computeEnvelopeId(portableSha256, bytes));
}

export function submitEnvelope(
  { ranking, post, retryMs, signal }: Submission,
  envelope: Uint8Array,
): Promise<TransactionJson> {
  const send = post('application/octet-stream', envelope);
  const attempt: Attempt<TransactionJson> = async (...target) => {
    const result = (await send(...target)) as TransactionJson | null;
    if (result?.id === idOf(envelope)) return result;
    throw new ResponseError('the response is for another transaction');
  };
  return hedgedRequest(ranking, attempt, retryMs, signal);
}

/**
 * Each attempt sends the items that are open: no orderer has accepted them, and too few have rejected
 * them. An item that stays open has the last result that it got.
 */
export async function submitEnvelopes(
  { ranking, post, retryMs, signal }: Submission,
  envelopes: readonly Uint8Array[],
): Promise<readonly ItemJson[]> {
  const open = new Map(envelopes.entries());
  const results: ItemJson[] = [];
  const rejectedBy: Set<string>[] = [];
  const whole = encodeList(envelopes);
  const attempt: Attempt<void> = async (orderer, ...rest) => {
    const [indexes, sent] = [[...open.keys()], [...open.values()]];
    const body = results.length === 0 ? whole : encodeList(sent);
    const items = await post('application/vnd.verbatim.envelopes', body)(orderer, ...rest);
    if (!areResultsOf(items, sent))
      throw new ResponseError('the response does not have a result for each transaction');
    ranking.hasResponded = true;
    for (const [at, item] of items.entries()) {
      const index = indexes[at] as number;
      if (!open.has(index)) continue;
      results[index] = { ...item, index };
      if (item.status < 400) open.delete(index);
      else if (isRejectionStatus(item.status)) {
        rejectedBy[index] ??= new Set();
        if (rejectedBy[index].add(orderer).size >= ranking.witnessCount) open.delete(index);
      }
    }
    if (open.size > 0) throw refusalOf(results.filter(({ index }) => open.has(index)));
  };
  await hedgedRequest(ranking, attempt, retryMs, signal).catch((error) => {
    if (results.length === 0 || signal?.aborted) throw error;
  });
  return results;
}

function areResultsOf(items: unknown, envelopes: readonly Uint8Array[]): items is ItemJson[] {
  if (!Array.isArray(items) || items.length !== envelopes.length) return false;
  return envelopes.every((envelope, index) => {
    const { status, id, problem } = items[index] ?? {};
    if (status === 200 || status === 202) return problem === undefined && id === idOf(envelope);
    return Number.isInteger(status) && status >= 400;
  });
}

/** Tells `hedgedRequest` whether to ask this orderer again, and whether to prefer others. */
function refusalOf(items: readonly ItemJson[]): Error {
  const detail = 'the orderer refused transactions of the list';
  if (items.every(({ status }) => isRejectionStatus(status)))
    return new ProblemError({ status: 400, detail } as ProblemJson);
  const isTemporary = items.some(({ status, problem }) =>
    isTemporaryProblem(status, problem?.code),
  );
  return new ResponseError(detail, isTemporary);
}
