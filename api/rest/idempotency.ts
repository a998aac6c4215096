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
import type { Client } from '../access/roles.ts';
import { headerKeyPattern, headerKeyRule, ordererNonceOf } from '../formats/idempotency-keys.ts';
import { isProblem, type Problem, problem, schemaProblem, unknownOutcome } from '../http/errors.ts';
import type {
  CancelSignal,
  ItemResult,
  ListResult,
  SignedForClient,
  SubmitOptions,
} from '../port.ts';
import { ParsedBlock } from './block-cache.ts';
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

type Request = {
  readonly channel: ChannelContext;
  readonly client: Client;
  readonly api: Pick<Api, 'crypto' | 'limits'>;
};
type Options = Pick<SubmitOptions, 'wait' | 'timeoutMs'> & { readonly signal: CancelSignal };
/** `index`: in the array of the request. */
type Input = { readonly index: number; readonly data: Uint8Array };
type Outcome = ItemResult | Problem;

const nonceOf = ({ client, api }: Request, key: string, index: number): Uint8Array =>
  ordererNonceOf(api.crypto.sha256, client.name, key, index);

/** True if the item with this index was submitted with this key before. */
export const isRepeated = async (request: Request, key: string, index: number) =>
  (await request.channel.port.findSignedForClient(nonceOf(request, key, index))) !== undefined;

/**
 * `submission.list` has the data. `refusedItems` has the items that are not in `result`, by their
 * index in the request.
 */
export async function submitWithKey(
  request: Request,
  key: string,
  { list, invalidItems }: Submission,
  options: Options,
): Promise<{ readonly result: ListResult; readonly refusedItems: ReadonlyMap<number, Problem> }> {
  const submission = new KeyedSubmission(request, key, options);
  let next = 0;
  const inputs = (splitList(list) ?? []).map((data) => {
    while (invalidItems?.has(next)) next++;
    return { index: next++, data };
  });
  // A concurrent request with the same key has signed another envelope, with its own time. Admission
  // accepts only the first one, which the second round finds.
  await submission.submit(await submission.submit(inputs));
  const refusedItems = new Map(invalidItems);
  const results: ItemResult[] = [];
  for (const { index } of inputs) {
    const outcome = submission.outcomes.get(index) as Outcome;
    if (isProblem(outcome)) refusedItems.set(index, outcome);
    else results.push(outcome);
  }
  const admittedCount = results.filter(({ kind }) => kind === 'admitted').length;
  const result: ListResult = {
    count: results.length,
    admittedCount,
    rejectedCount: results.length - admittedCount,
    isComplete: submission.isComplete,
    item: (position) => results[position] as ItemResult,
  };
  return { result, refusedItems };
}

class KeyedSubmission {
  /** By index in the request. */
  readonly outcomes = new Map<number, Outcome>();
  isComplete = true;
  readonly #request: Request;
  readonly #key: string;
  readonly #options: Options;
  readonly #deadlineMs: number;
  /** Neighbours in a list are mostly in the same block, which may be too large for the cache. */
  #lastBlock: ParsedBlock | undefined;

  constructor(request: Request, key: string, options: Options) {
    this.#request = request;
    this.#key = key;
    this.#options = options;
    this.#deadlineMs = performance.now() + options.timeoutMs;
  }

  get #remainingMs(): number {
    return Math.max(0, this.#deadlineMs - performance.now());
  }

  /** Returns the items with an id conflict: another envelope was admitted after the lookup. */
  async submit(inputs: readonly Input[]): Promise<Input[]> {
    const sent: Input[] = [];
    const envelopes: Uint8Array[] = [];
    const pace = createPacer();
    for (const input of inputs) {
      const prepared = await this.#prepare(
        input.data,
        nonceOf(this.#request, this.#key, input.index),
      );
      if (prepared instanceof Uint8Array) {
        sent.push(input);
        envelopes.push(prepared);
      } else this.outcomes.set(input.index, prepared);
      await pace(signingCost + input.data.length);
    }
    if (sent.length === 0) return [];
    const options = { ...this.#options, timeoutMs: this.#remainingMs };
    const result = (await this.#request.channel.port.submit(
      encodeList(envelopes),
      options,
    )) as ListResult;
    this.isComplete &&= result.isComplete;
    return sent.filter(({ index }, position) => {
      const outcome = result.item(position);
      this.outcomes.set(index, outcome);
      return outcome.kind === 'rejected' && outcome.code === 'identity-conflict';
    });
  }

  /** The envelope to submit, or the outcome if there is nothing to submit. */
  async #prepare(data: Uint8Array, nonce: Uint8Array): Promise<Uint8Array | Outcome> {
    const { port } = this.#request.channel;
    const first = await port.findSignedForClient(nonce);
    if (first === undefined) {
      return port.isCatchingUp
        ? unknownOutcome('This orderer is fetching blocks, which may contain the key.')
        : signForClient(port, data, nonce);
    }
    // The same bytes are a duplicate for admission, and join the wait for the first ones.
    if (first.kind === 'pending') {
      return hasData(first.envelope, data) ? first.envelope : conflictProblem(first.id);
    }
    return this.#compareOrdered(first, data);
  }

  async #compareOrdered(
    { id, place, hasRivals }: Extract<SignedForClient, { kind: 'ordered' }>,
    data: Uint8Array,
  ): Promise<Outcome> {
    if (place.index === unknownIndex)
      return unknownOutcome(`Block ${place.block} is damaged, and may contain the key.`);
    const block = await this.#readBlock(place.block);
    if (!(block instanceof ParsedBlock)) {
      const detail = `Block ${place.block} contains the key, and cannot be compared with the data. ${block.detail}`;
      // A pruned block does not come back, so the client must not be told to try again.
      if (block.code === 'pruned') return { kind: 'rejected', code: 'pruned', detail, id, place };
      return unknownOutcome(detail, { id });
    }
    return hasData(block.envelopes[place.index] as Uint8Array, data)
      ? { kind: 'admitted', id, duplicate: true, status: 'certified', place }
      : conflictProblem(id, { block: placeIn(block.head, place.index) }, hasRivals);
  }

  /** Waits for the certificate of a decided block: only then can it be read. */
  async #readBlock(number: number): Promise<ParsedBlock | Problem> {
    if (this.#lastBlock?.head.number === number) return this.#lastBlock;
    const { channel, api } = this.#request;
    const { limits } = api;
    const { port, heightWaiters, blockCache } = channel;
    if (number >= port.height) {
      if (heightWaiters.count >= limits.waitersMax) {
        return problem('too-many-waiters', `${limits.waitersMax} requests are waiting.`);
      }
      const timeoutMs = this.#remainingMs;
      const { signal } = this.#options;
      if (timeoutMs === 0 || !(await heightWaiters.waitFor(number + 1, timeoutMs, signal))) {
        return problem('catching-up', 'It is not certified yet.');
      }
    }
    const block = await blockCache.read(number);
    if (!isProblem(block)) this.#lastBlock = block;
    return block;
  }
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
  const detail = `Transaction ${id} was submitted with this key, and has other data.`;
  if (!hasRivals) return problem('idempotency-conflict', detail, { id, ...extensions });
  const rival =
    'Another orderer got the key at the same time, so this data may be in a later transaction.';
  return problem('idempotency-conflict', `${detail} ${rival}`, {
    id,
    ...extensions,
    outcome: 'unknown',
  });
}
