/**
 * Submits data under an `Idempotency-Key`. Nothing is stored for it: the nonce of the transaction is
 * derived from the key, so the pool and the index of the ledger find the first submission. After a
 * rejected or lost transaction, the key can be used again. The cost is a look-up for each key that a
 * consenter has had, and that a repeat at another orderer is ordered twice if the block is not yet
 * decided there.
 */

import { encodeList, parseHeaders, splitList } from '../../ledger/envelope.ts';
import { equalBytes, getBytes } from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';
import { unknownIndex } from '../../ledger/types.ts';
import { headerKeyPattern, headerKeyRule } from '../formats/idempotency-keys.ts';
import { isProblem, type Problem, problem, schemaProblem, unknownOutcome } from '../http/errors.ts';
import type { CancelSignal, ItemResult, ListResult, SubmitOptions } from '../port.ts';
import type { ParsedBlock } from './block-cache.ts';
import { placeIn } from './block-head.ts';
import type { ChannelContext } from './channel-contexts.ts';
import type { Api } from './context.ts';
import { createPacer, type Submission, signForClient, signingCost } from './submission.ts';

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

/** The result of a list, in which an item may also have been refused before it reached the channel. */
export type Outcomes = Omit<ListResult, 'item'> & { item(position: number): Outcome };

export type Outcome = ItemResult | Problem;

/** `position`: in the list. `index`: in the array of the request, which may also have invalid items. */
type Input = { readonly position: number; readonly index: number; readonly data: Uint8Array };

/** `list` has the data. `nonceOf` returns the nonce for an index. */
export async function submitWithKey(
  { limits }: Api,
  { port, heightWaiters, blockCache }: ChannelContext,
  nonceOf: (index: number) => Uint8Array,
  { list, invalidItems }: Submission,
  { wait, timeoutMs, signal }: SubmitOptions & { readonly signal: CancelSignal },
): Promise<Outcomes> {
  const deadlineMs = performance.now() + timeoutMs;
  const remainingMs = (): number => Math.max(0, deadlineMs - performance.now());
  const outcomes: Outcome[] = [];
  let isComplete = true;
  /** Neighbours in a list are mostly in the same block, which may be too large for the cache. */
  let lastBlock: ParsedBlock | undefined;

  /** Returns the items with an id conflict: another envelope was admitted after the lookup. */
  async function submit(inputs: readonly Input[]): Promise<Input[]> {
    const sent: Input[] = [];
    const envelopes: Uint8Array[] = [];
    const pace = createPacer();
    for (const input of inputs) {
      const prepared = await prepare(input);
      if (prepared instanceof Uint8Array) {
        sent.push(input);
        envelopes.push(prepared);
      } else outcomes[input.position] = prepared;
      await pace(signingCost + input.data.length);
    }
    if (sent.length === 0) return [];
    const result = (await port.submit(encodeList(envelopes), {
      wait,
      timeoutMs: remainingMs(),
      signal,
    }))!;
    isComplete &&= result.isComplete;
    return sent.filter(({ position }, row) => {
      const outcome = result.item(row);
      outcomes[position] = outcome;
      return outcome.kind === 'rejected' && outcome.code === 'identity-conflict';
    });
  }

  /** The envelope to submit, or the outcome if there is nothing to submit. */
  async function prepare({ index, data }: Input): Promise<Uint8Array | Outcome> {
    const nonce = nonceOf(index);
    const first = await port.findSignedForClient(nonce);
    if (first === undefined) {
      return port.isCatchingUp
        ? unknownOutcome('This orderer is fetching blocks, which may contain the key.')
        : signForClient(port, data, nonce);
    }
    // The same bytes are a duplicate for admission, and join the wait for the first ones.
    if (first.kind === 'pending')
      return hasData(first.envelope, data) ? first.envelope : conflictProblem(first.id);
    const { id, place, hasRivals } = first;
    if (place.index === unknownIndex)
      return unknownOutcome(`Block ${place.block} is damaged, and may contain the key.`);
    const block = await readBlock(place.block);
    if (isProblem(block)) {
      const detail = `Block ${place.block} contains the key, and cannot be compared with the data. ${block.detail}`;
      // A pruned block does not come back, so the client must not be told to try again.
      if (block.code === 'pruned') return { kind: 'rejected', code: 'pruned', detail, id, place };
      return unknownOutcome(detail, { id });
    }
    lastBlock = block;
    return hasData(block.envelopes[place.index]!, data)
      ? { kind: 'admitted', id, duplicate: true, status: 'certified', place }
      : conflictProblem(id, { block: placeIn(block.head, place.index) }, hasRivals);
  }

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

  let next = 0;
  const inputs = (splitList(list) ?? []).map((data, position) => {
    while (invalidItems?.has(next)) next++;
    return { position, index: next++, data };
  });
  // A concurrent request with the same key has signed another envelope, with its own time. Admission
  // accepts only the first one, which the second round finds.
  await submit(await submit(inputs));
  const count = outcomes.length;
  const admittedCount = outcomes.filter(({ kind }) => kind === 'admitted').length;
  const rejectedCount = count - admittedCount;
  return {
    count,
    admittedCount,
    rejectedCount,
    isComplete,
    item: (position) => outcomes[position]!,
  };
}

function hasData(envelope: Uint8Array, data: Uint8Array): boolean {
  const headers = parseHeaders(getBytes(envelope, proto.Envelope.payload));
  return headers !== undefined && equalBytes(headers.data, data);
}

function conflictProblem(
  id: string,
  extensions: Problem['extensions'] = {},
  hasRivals = false,
): Problem {
  const rival = hasRivals
    ? ' Another orderer got the key at the same time, so this data may be in a later transaction.'
    : '';
  return problem(
    'idempotency-conflict',
    `Transaction ${id} was submitted with this key, and has other data.${rival}`,
    { id, ...extensions, ...(hasRivals && { outcome: 'unknown' }) },
  );
}
