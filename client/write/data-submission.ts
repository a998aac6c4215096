/**
 * Submits data that an orderer signs. Two orderers would make two transactions of it. So the data goes to the next orderer
 * only if the last one has certainly not accepted it, or has named a place that the chain disproves.
 */

import { headerKeyPattern, headerKeyRule } from '../../api/formats/idempotency-keys.ts';
import type { TransactionJson } from '../../api/formats/json-types.ts';
import { attempt } from '../../base/attempt.ts';
import { oncePerObject } from '../../base/per-object.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { isDigest } from '../arguments.ts';
import { doubledMs, type OrdererTurn, type Reader } from '../ask/reader.ts';
import { blockNumberOf, describePlace, requireIndex } from '../read/transaction-json.ts';
import { decodeEnvelope } from '../sign/create-envelope.ts';
import {
  type Claimed,
  isRejection,
  isTemporary,
  mayBeAccepted,
  onProblem,
  ProblemError,
  parseClaim,
  ResponseError,
  rejectedResponse,
  smallBytesMax,
  timeoutError,
  UnsettledError,
  withUnknownOutcome,
} from '../transport/request.ts';
import { systemRuntime } from '../transport/system-runtime.ts';
import type { SubmitOptions } from './submission.ts';

export type DataOptions = SubmitOptions & {
  /** With a key, such as a UUID, the data is sent again to the same orderer if there is no response. */
  readonly idempotencyKey?: string;
};

/** The end of a submission: the answer of this orderer, or an error that no further attempt can mend. */
type Outcome = { readonly orderer: string } & (
  | { readonly result: TransactionJson }
  | { readonly error: unknown }
);

const keyCountMax = 10_000;
const avoidanceMs = 600_000;

const submitterOf = oncePerObject((reader: Reader) => new DataSubmitter(reader));

/** Resolves to the result, and to the orderer that has taken the data. */
export const submitData = (
  reader: Reader,
  data: Uint8Array,
  options: DataOptions,
): Promise<readonly [TransactionJson, string]> =>
  submitterOf(reader.root).submit(reader, data, options);

/** Later data of this client goes to other orderers. */
export const avoidOrderer = (reader: Reader, orderer: string): void =>
  submitterOf(reader.root).avoid(orderer);

class DataSubmitter {
  readonly #reader: Reader;
  /** By idempotency key, the orderer that may be the only one to know it. Another one would order the data again. */
  readonly #keyHolders = new Map<string, string>();
  /** The orderers that have last left the outcome of a submission open. */
  #avoided: readonly { readonly orderer: string; readonly untilMs: number }[] = [];

  constructor(reader: Reader) {
    this.#reader = reader;
  }

  /** A liar can spoil each submission that it gets. So later ones go to the others, of which enough always remain. */
  avoid(orderer: string): void {
    const { scheduler, liarsMax, orderers } = this.#reader;
    // A correct orderer that is cut off spoils submissions, too.
    const countMax = Math.min(2 * liarsMax, orderers.length - liarsMax - 1);
    const others = this.#avoided.filter((each) => each.orderer !== orderer);
    this.#avoided = [{ orderer, untilMs: systemRuntime.now() + avoidanceMs }, ...others].slice(
      0,
      countMax,
    );
    scheduler.demote(orderer);
  }

  async submit(
    reader: Reader,
    data: Uint8Array,
    options: DataOptions,
  ): Promise<readonly [TransactionJson, string]> {
    const { wait = 'certified', timeoutSeconds = 30, idempotencyKey: key } = options;
    if (key !== undefined && !headerKeyPattern.test(key))
      throw new TypeError(`an idempotency key has ${headerKeyRule}`);
    const { silenceMs } = reader.scheduler;
    const stage = wait === 'admitted' || timeoutSeconds === 0 ? 'admitted' : 'certified';
    const signal = reader.signalWith(options.signal);
    await reader.open({ signal });
    const isEarlier = await reader.trustedChain.markEnd(silenceMs, signal);
    const path = `transactions?sign=orderer&wait=${stage}&timeout=${timeoutSeconds}`;
    const headers = key === undefined ? {} : { 'idempotency-key': JSON.stringify(key) };
    const content = {
      type: 'application/octet-stream',
      body: data,
      headers,
      bytesMax: smallBytesMax,
    };
    const waitMs = 1000 * timeoutSeconds;
    /** The orderer that may have accepted the data, and the error that has left this open. */
    let unconfirmed: { readonly orderer: string; readonly error: unknown } | undefined;

    const send = async (turn: OrdererTurn): Promise<Outcome> => {
      const { source: orderer, failureCount } = turn;
      const before = unconfirmed;
      try {
        const timeoutMs = doubledMs(silenceMs, failureCount);
        parseClaim(await reader.get(turn, 'chain', { timeoutMs, bytesMax: smallBytesMax }));
        unconfirmed ??= { orderer, error: timeoutError('the orderer has not responded in time') };
        const response = await reader
          .get(turn, path, { ...content, timeoutMs: waitMs + silenceMs })
          .catch((error) => {
            unconfirmed = mayBeAccepted(error) ? { orderer, error } : before;
            throw error;
          });
        const result = await this.#confirm(turn, parseClaim(response), data);
        if (result?.status === 'admitted' && stage === 'certified')
          throw new ResponseError('the orderer has not certified the data', true);
        // The orderer may have the key from an earlier attempt of this same call, or lie.
        const duplicate = key !== undefined && isEarlier(Number(result?.block?.number));
        if (result !== undefined) return { orderer, result: { ...result, duplicate } };
        unconfirmed = undefined;
        throw rejectedResponse(
          'unproven',
          'the chain lacks the data at the place that the orderer names',
        );
      } catch (error) {
        // Another orderer may not know the key yet, and would order the data.
        if (key !== undefined && isRejection(error) && error.problem.status === 409)
          return { orderer, error };
        if (unconfirmed === undefined || (key !== undefined && isTemporary(error))) throw error;
        // The rejection of a repeat says nothing about the first attempt.
        return {
          orderer,
          error: unconfirmedError(before && isRejection(error) ? before.error : error),
        };
      }
    };
    const attempt = (turn: OrdererTurn): Promise<Outcome> =>
      (unconfirmed?.orderer ?? turn.source) === turn.source
        ? send(turn)
        : Promise.reject(new UnsettledError('another orderer may have accepted the data'));

    const first = key && this.#keyHolders.get(key);
    const avoided = this.#avoided.filter(({ untilMs }) => systemRuntime.now() < untilMs);
    const sources = reader.orderers.filter(
      (each) => each === first || !avoided.some(({ orderer }) => orderer === each),
    );
    const outcome = await reader
      .askOne(attempt, { sources, first, isExclusive: true, waitMs, signal })
      .catch((error) => {
        if (unconfirmed === undefined) {
          // The avoided orderers may be the only ones that this client can reach.
          this.#avoided = [];
          throw error;
        }
        return {
          ...unconfirmed,
          error: signal?.aborted ? error : unconfirmedError(unconfirmed.error),
        };
      });
    const { orderer } = outcome;
    const isInBlock =
      'result' in outcome
        ? outcome.result.status === 'certified'
        : Object(outcome.error).problem?.block !== undefined;
    if (key !== undefined) this.#keyHolders.delete(key);
    if (key !== undefined && !isInBlock) this.#keyHolders.set(key, orderer);
    if (this.#keyHolders.size > keyCountMax)
      this.#keyHolders.delete(this.#keyHolders.keys().next().value!);
    if ('error' in outcome && !signal?.aborted) this.avoid(orderer);
    if ('error' in outcome) throw outcome.error;
    return [outcome.result, orderer];
  }

  /** The result is built from the block that the orderer names. Undefined if the chain disproves that. */
  async #confirm(
    { source, signal }: OrdererTurn,
    claim: Claimed<TransactionJson>,
    data: Uint8Array,
  ): Promise<TransactionJson | undefined> {
    const chain = this.#reader.trustedChain;
    const { id, status, block: place } = claim;
    if (!isDigest(id)) return undefined;
    if (status !== 'certified') return { id, status: 'admitted' } as const;
    const number = attempt(() => blockNumberOf(place));
    if (number === undefined) return undefined;
    const block = await this.#reader
      .askOne((turn) => chain.readBlock(turn, number), { first: source, signal })
      .catch(onProblem({ 'no-such-block': undefined }));
    const index = block && attempt(() => requireIndex(block, id, place));
    if (index === undefined || !equalBytes(decodeEnvelope(block!.envelopes[index]!).data, data))
      return undefined;
    return { id, status, block: describePlace(block!, index) } as const;
  }
}

/** The data may have been accepted. Responses and timeouts keep their type or name. */
function unconfirmedError(error: unknown): unknown {
  if (
    error instanceof ProblemError ||
    error instanceof ResponseError ||
    error instanceof AggregateError
  )
    return withUnknownOutcome(error);
  const message =
    'The connection failed after the data was sent, which may have been accepted: look for it in the chain before you submit it again';
  const { name } = error as Error;
  return withUnknownOutcome(Object.assign(new Error(message, { cause: error }), { name }));
}
