/**
 * Submits signed envelopes, singly or as a list. Single ones that wait at the same time share a list. One that an orderer
 * refuses leaves that list, and goes on alone, so that it gets the same error as without the others, and delays none.
 */
import type { ItemJson, TransactionJson } from '../../api/formats/json-types.ts';
import { oncePerObject } from '../../base/per-object.ts';
import { type Call, inParts, Joiner } from '../ask/joiner.ts';
import type { Reader } from '../ask/reader.ts';
import { aggregate } from '../light/source.ts';
import type { ProvedEntry } from '../read/proofs.ts';
import {
  createProblemError,
  isTemporary,
  totalFailure,
  withUnknownOutcome,
} from '../transport/request.ts';
import { type Caller, Item, unknownDetail } from './item.ts';
import { Submission, type SubmissionOptions, type SubmitOptions } from './submission.ts';

/** A shared list stays below what proxies accept by default. A larger envelope gains nothing from company. */
const joined = { countMax: 1_000, bytesMax: 512 << 10, envelopeBytesMax: 32 << 10 };

type Input = { readonly item: Item; readonly options: SubmissionOptions };
/** `error`: why the item has no result. */
type Output = { readonly error?: unknown } | 'alone';

const stateOf = oncePerObject((reader: Reader) => ({
  joiner: new Joiner<Input, Output>({
    group,
    run: (calls, signal) => sendJoined(reader, calls, signal),
  }),
  underWay: new Map<string, Item>(),
}));

const createCaller = ({ root }: Reader): Caller => ({ underWay: stateOf(root).underWay });

/** `proved`: only with `needsProofs`, and not for every transaction. */
export async function submitEnvelope(
  reader: Reader,
  envelope: Uint8Array,
  options: SubmissionOptions,
): Promise<{ readonly answer: TransactionJson; readonly proved: ProvedEntry | undefined }> {
  const item = new Item(envelope, createCaller(reader));
  const { length } = item.envelope;
  const error = await whileUnderWay([item], async () => {
    const output =
      length > 0 && length <= joined.envelopeBytesMax
        ? await stateOf(reader.root).joiner.join(
            { item, options },
            reader.signalWith(options.signal),
          )
        : 'alone';
    return output === 'alone' ? new Submission(reader, [item], options).sendAlone() : output.error;
  });
  if (item.result === undefined)
    throw item.mayBeOrdered(reader.witnessCount) ? unknownOutcomeOf(error) : error;
  const { status, problem, ...members } = item.result;
  if (problem !== undefined)
    throw createProblemError(status, problem.code, problem.detail, { ...members, ...problem });
  const stage = status === 200 ? 'certified' : 'admitted';
  return { answer: { id: item.id, status: stage, ...members }, proved: item.proved };
}

export async function submitEnvelopes(
  reader: Reader,
  envelopes: readonly Uint8Array[],
  options: SubmitOptions,
): Promise<readonly ItemJson[]> {
  const caller = createCaller(reader);
  const items = envelopes.map((envelope) => new Item(envelope, caller));
  const error = await whileUnderWay(items, () => new Submission(reader, items, options).sendList());
  const { witnessCount } = reader;
  const hasClaims = items.some(({ acceptances, refusals }) => acceptances.size + refusals.size > 0);
  if (error !== undefined && !hasClaims)
    throw items.some((item) => item.mayBeOrdered(witnessCount)) ? unknownOutcomeOf(error) : error;
  return items.map((item, index) => {
    const { block, ...members } = item.conclude(reader);
    // The places in a list have no hash and no time.
    const place = block && { block: { number: block.number, index: block.index } };
    return Object.assign({ index }, members, place, { index });
  });
}

async function whileUnderWay<T>(items: readonly Item[], send: () => Promise<T>) {
  try {
    return await send();
  } finally {
    for (const item of items) item.onCallEnd();
  }
}

function* group(calls: Call<Input, Output>[]) {
  const alike = Map.groupBy(
    calls,
    ({ input: { options } }) => `${options.wait} ${options.timeoutSeconds} ${options.needsProofs}`,
  );
  for (const each of alike.values())
    yield* inParts(
      each,
      joined.countMax,
      joined.bytesMax,
      ({ input }) => input.item.envelope.length,
    );
}

async function sendJoined(
  reader: Reader,
  calls: readonly Call<Input, Output>[],
  signal: AbortSignal,
): Promise<void> {
  const options = { ...calls[0]!.input.options, signal };
  const byItem = new Map(calls.map((call) => [call.input.item, call]));
  const items = [...byItem.keys()];
  if (calls.length === 1)
    return calls[0]!.resolve({ error: await new Submission(reader, items, options).sendAlone() });
  const error = await new Submission(reader, items, options, {
    isWanted: (item) => byItem.get(item)!.isOpen,
    onAnswer: (item) => byItem.get(item)!.resolve(item.result === undefined ? 'alone' : {}),
  }).sendList();
  // An outage has taken the time for repeating. Any other failure may be that of the list, and is quickly repeated.
  const isOutage = error instanceof AggregateError && error.errors.some(isTemporary);
  // Each call gets an error of its own, to which it adds its outcome.
  for (const call of calls)
    if (call.isOpen)
      call.resolve(isOutage ? { error: aggregate(error.errors, error.message) } : 'alone');
}

/** The error of a submission that may be ordered nevertheless. */
const unknownOutcomeOf = (error: unknown): AggregateError =>
  withUnknownOutcome(
    error instanceof AggregateError ? error : totalFailure(unknownDetail, [error]),
  );
