/**
 * Finds the data that an orderer has signed under an idempotency key. Nothing is stored for it: the nonce of the
 * transaction is derived from the key, so the pool and the index of the ledger find the first submission. After a
 * rejected or lost transaction, the key can be used again. The cost is a look-up for each key that a
 * consenter has had, and that a repeat at another orderer is ordered twice if the block is not yet
 * decided there.
 */

import { parseHeaders, payloadOf } from '../../ledger/envelope.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { unknownIndex } from '../../ledger/types.ts';
import { headerKeyPattern, headerKeyRule } from '../formats/idempotency-keys.ts';
import { isProblem, type Problem, problem, schemaProblem, unknownOutcome } from '../http/errors.ts';
import type { CancelSignal } from '../port.ts';
import type { ParsedBlock } from './block-cache.ts';
import { placeIn } from './block-head.ts';
import type { ChannelContext } from './channel-contexts.ts';
import type { Api } from './context.ts';
import { keyConflictProblem } from './submission-entries.ts';
import { type Outcome, rejectionProblem } from './submission-responses.ts';

/**
 * The key in the header, which may be in quotes, as a string of RFC 9651. Undefined without the
 * header. A repeated header arrives joined by a comma and a space, and is rejected.
 */
export function parseIdempotencyKey(
  header: string | readonly string[] | undefined,
): string | Problem | undefined {
  if (header === undefined) return undefined;
  const text = typeof header === 'string' ? header : header.join(', ');
  const quoted = /^"((?:[^"\\]|\\["\\])*)"$/.exec(text)?.[1];
  const key = quoted?.replace(/\\(.)/g, '$1') ?? text;
  return headerKeyPattern.test(key)
    ? key
    : schemaProblem('Idempotency-Key', `must be ${headerKeyRule}`);
}

/** The envelope in the pool that has this data, or the outcome if there is nothing to submit. Undefined for a new nonce. */
export type FindFirst = (
  nonce: Uint8Array,
  data: Uint8Array,
) => Promise<Uint8Array | Outcome | undefined>;

/** For the look-ups of one request. */
export function createFirstFinder(
  { limits }: Api,
  { port, heightWaiters, blockCache }: ChannelContext,
  remainingMs: () => number,
  signal: CancelSignal,
): FindFirst {
  /** Neighbours in a list are mostly in the same block, which may be too large for the cache. */
  let lastBlock: ParsedBlock | undefined;

  /** Waits for the certificate of a decided block: only then can it be read. */
  async function readBlock(number: number): Promise<ParsedBlock | Problem> {
    if (lastBlock?.head.number === number) return lastBlock;
    if (number >= port.height) {
      if (heightWaiters.count >= limits.waitersMax)
        return problem('too-many-waiters', `${limits.waitersMax} requests are waiting.`);
      const waitMs = remainingMs();
      if (waitMs === 0 || !(await heightWaiters.waitFor(number + 1, waitMs, signal)))
        return problem('catching-up', 'It is not certified yet.');
    }
    return blockCache.read(number);
  }

  return async (nonce, data) => {
    const first = await port.findSignedForClient(nonce);
    if (first === undefined) {
      return port.isCatchingUp
        ? unknownOutcome('This orderer is fetching blocks, which may contain the key.')
        : undefined;
    }
    // The same bytes are a duplicate for admission, and join the wait for the first ones.
    if (first.kind === 'pending')
      return hasData(first.envelope, data) ? first.envelope : keyConflictProblem(first.id);
    const { id, place, hasRivals } = first;
    if (place.index === unknownIndex)
      return unknownOutcome(`Block ${place.block} is damaged, and may contain the key.`);
    const block = await readBlock(place.block);
    if (isProblem(block)) {
      const detail = `Block ${place.block} contains the key, and cannot be compared with the data. ${block.detail}`;
      // A pruned block does not come back, so the client must not be told to try again.
      return block.code === 'pruned'
        ? rejectionProblem({ kind: 'rejected', code: 'pruned', detail, id, place })
        : unknownOutcome(detail, { id });
    }
    lastBlock = block;
    if (hasData(block.envelopes[place.index]!, data))
      return { kind: 'admitted', id, duplicate: true, status: 'certified', place };
    const conflict = keyConflictProblem(id, { block: placeIn(block.head, place.index) });
    if (!hasRivals) return conflict;
    const detail = `${conflict.detail} Another orderer got the key at the same time, so this data may be in a later transaction.`;
    return problem(conflict.code, detail, { ...conflict.extensions, outcome: 'unknown' });
  };
}

export function hasData(envelope: Uint8Array, data: Uint8Array): boolean {
  const headers = parseHeaders(payloadOf(envelope));
  return headers !== undefined && equalBytes(headers.data, data);
}
