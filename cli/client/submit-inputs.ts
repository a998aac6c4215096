/**
 * Signs and submits the inputs of `verbatim submit`. One request is under way at a time, so the chain
 * has them in their order. The next inputs are read and signed meanwhile.
 */
import { writerNonceOf } from '../../api/formats/idempotency-keys.ts';
import type { ItemJson, TransactionStage } from '../../api/formats/json-types.ts';
import { Failure } from '../../base/failure.ts';
import { toHex } from '../../base/text.ts';
import type { Client } from '../../client/client.ts';
import { hasUnknownOutcome } from '../../client/transport/request.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { computeEnvelopeId } from '../../ledger/envelope.ts';
import { findProblem, requestFailure } from './connection.ts';
import { describeInput, groupEnvelopes, type Input, type SignData } from './envelopes.ts';
import { findWiderClient } from './readers.ts';

type SubmitSettings = {
  readonly wait: TransactionStage;
  /** In seconds, for each request. */
  readonly timeout: number;
  readonly lines?: boolean | undefined;
  readonly idempotencyKey?: string | undefined;
};

type SignedInput = { readonly input: Input; readonly envelope: Uint8Array };

/** Yields a result for each input, in their order. Throws a Failure if a request fails as a whole. */
export async function* submitInputs(
  client: Client,
  inputs: AsyncIterable<Input> | Iterable<Input>,
  signData: SignData,
  settings: SubmitSettings,
): AsyncGenerator<readonly [Input, Result]> {
  const key = settings.idempotencyKey;
  async function* signAll(): AsyncGenerator<SignedInput> {
    for await (const input of inputs) {
      const nonce = key === undefined ? undefined : nonceOf(key, input);
      yield { input, envelope: signData(input.data, nonce) };
    }
  }
  for await (const group of groupEnvelopes(signAll(), { isEager: settings.lines === true })) {
    const submit = async () => {
      const envelopes = group.map(({ envelope }) => envelope);
      const results = await submitGroup(client, envelopes, settings);
      const isRepeat = results.some(({ duplicate, problem }) => duplicate || problem?.hasOtherData);
      // A restore may have abandoned the blocks of an earlier run, which too few orderers cannot show.
      const wider = isRepeat && key !== undefined && (await findWiderClient(client));
      return wider ? submitGroup(wider, envelopes, settings) : results;
    };
    const results = await submit().catch((error) => {
      throw submissionFailure(error, group, settings);
    });
    for (const [at, { input }] of group.entries())
      yield [input, key === undefined ? results[at]! : resolveRepeat(results[at]!)];
  }
}

/** A single envelope is submitted on its own, because its result then has the hash and the time of its block. */
export async function submitGroup(
  client: Client,
  envelopes: readonly Uint8Array[],
  { wait, timeout: timeoutSeconds, lines, idempotencyKey }: SubmitSettings,
): Promise<readonly Result[]> {
  if (envelopes.length > 1) return client.submitList(envelopes, { wait, timeoutSeconds });
  try {
    const { status, ...answer } = await client.submit(envelopes[0]!, { wait, timeoutSeconds });
    const isReached = status === 'certified' || status === wait;
    return [{ ...answer, status: isReached ? 200 : 202 }];
  } catch (error) {
    const result = rejectionOf(error);
    const isRepeat = idempotencyKey !== undefined && result?.problem?.code === 'identity-conflict';
    // Whether a line is alone in its request depends on timing, and must not decide whether the command goes on.
    if (result !== undefined && (lines || isRepeat)) return [result];
    throw error;
  }
}

/** The result that the envelope would have had in a list; undefined if a list would have failed, too. */
function rejectionOf(error: unknown): Result | undefined {
  const problem = hasUnknownOutcome(error) ? undefined : findProblem(error)?.problem;
  if (problem === undefined) return undefined;
  const { status, code, detail, id, block, hasOtherData } = problem;
  if (id === undefined && code !== 'too-large') return undefined;
  return { status, id, block, problem: { code, detail, hasOtherData } } as Result;
}

function submissionFailure(
  error: unknown,
  group: readonly SignedInput[],
  { lines, idempotencyKey }: SubmitSettings,
): unknown {
  const failure = requestFailure(error);
  if (!(failure instanceof Failure)) return failure;
  const message = [failure.message];
  if (lines) message.push(`The submission stopped at ${describeInput(group[0]!.input)}.`);
  if (!hasUnknownOutcome(error)) {
    // Other commands report an unknown channel as not found. For a transaction it is a rejection.
    const isChannelUnknown = findProblem(error)?.code === 'no-such-channel';
    return new Failure(isChannelUnknown ? 'rejected' : failure.kind, message.join('\n'));
  }
  if (idempotencyKey === undefined) {
    // The same command would sign the data again, and so make another transaction.
    message.push(
      'Before you submit the data again, look for it with `verbatim get tx`:',
      ...group.map(({ envelope }) => toHex(computeEnvelopeId(nodeCrypto.sha256, envelope))),
    );
  } else message.push('It is safe to submit the same input again with the same idempotency key.');
  return new Failure(failure.kind, message.join('\n'));
}

export type Result = Omit<ItemJson, 'index'>;

/**
 * Lets `verbatim submit --idempotency-key` repeat its input without doubling it. Nothing is stored for
 * that: the nonce of a transaction follows from the key and the position of its input, so a repeat has
 * the id of the first transaction. A repeat has another timestamp and signature, so the orderers report a
 * conflict and name the place of the first one. The data there shows whether the input is the same.
 */
export const nonceOf = (key: string, { fileIndex, line }: Input): Uint8Array =>
  writerNonceOf(nodeCrypto.sha256, key, fileIndex, line);

/** The client has compared the data of a conflict with the first transaction, if it could read that. */
export function resolveRepeat(result: Result): Result {
  const { problem, ...first } = result;
  if (problem?.code !== 'identity-conflict') return result;
  if (problem.hasOtherData) {
    const detail = `Transaction ${first.id} was submitted with this key at this position, and has other data.`;
    return { ...first, problem: { code: 'idempotency-conflict', detail } };
  }
  const why = first.block === undefined ? 'It is in no block yet' : 'No orderer has sent its block';
  const detail = `A transaction was submitted with this key at this position, and cannot be compared with the data. ${why}.`;
  return { ...first, status: 503, problem: { code: 'catching-up', detail, outcome: 'unknown' } };
}
