/**
 * Submits signed envelopes. An envelope may go to several orderers, and their claims about it may differ. This file
 * collects those claims, and builds the result from what a verified block or enough orderers confirm. If some have
 * rejected an envelope while another one may have admitted it, its outcome is unknown.
 */
import type {
  ItemJson,
  PlaceJson,
  ProblemJson,
  TransactionJson,
  TransactionStage,
} from '../../api/formats/json-types.ts';
import { attempt, messageOf } from '../../base/attempt.ts';
import { anySignal } from '../../base/signals.ts';
import { toHex } from '../../base/text.ts';
import { computeEnvelopeId, encodeList } from '../../ledger/envelope.ts';
import { portableSha256 } from '../../ledger/portable-hashes.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import type { OrdererTurn, Reader } from '../ask/reader.ts';
import { confirmProblem, findAgreed } from '../ask/rejections.ts';
import { blockNumberOf, describePlace, requireIndex } from '../read/transaction-json.ts';
import { decodeEnvelope, isSignedByCreator } from '../sign/create-envelope.ts';
import {
  type Claimed,
  createProblemError,
  isRejection,
  isRejectionStatus,
  isTemporary,
  isTemporaryProblem,
  mayBeAccepted,
  ProblemError,
  parseClaim,
  ResponseError,
  rejectedResponse,
  totalFailure,
  UnsettledError,
  withUnknownOutcome,
} from '../transport/request.ts';
import { systemRuntime } from '../transport/system-runtime.ts';
import type { ProvedBlock } from '../verify/current-chain.ts';

export type SubmitOptions = {
  /** Default `certified`. With `trust`, `decided` waits for the certificate too, because nothing else proves a place. */
  readonly wait?: TransactionStage;
  /** 0 to 120, default 30. A timeout is not an error: `status` is the stage reached by then. */
  readonly timeoutSeconds?: number;
  readonly signal?: AbortSignal;
};

type Result = Omit<ItemJson, 'index'>;

/** What one orderer says about one envelope. `error`: its rejection of a request with only that envelope. */
type Claim = Claimed<Result> & { readonly status: number; readonly error?: ProblemError };

/** One envelope, and what the orderers have said about it so far. */
class Item {
  readonly envelope: Uint8Array;
  readonly id: string;
  result: Result | undefined;
  /** By orderer, in the order of their first claims. */
  readonly acceptances = new Map<string, Claim>();
  readonly refusals = new Map<string, ProblemJson>();
  /** The requests with this envelope that are under way, or have ended in a way that does not rule out their success. */
  unconfirmedCount = 0;

  constructor(envelope: Uint8Array) {
    // Applications in plain JavaScript may pass an ArrayBuffer.
    this.envelope = envelope instanceof ArrayBuffer ? new Uint8Array(envelope) : envelope;
    this.id = toHex(computeEnvelopeId(portableSha256, this.envelope));
  }

  /** Only the first orderer can tell whether the envelope is a duplicate, because the others may have it from that one. */
  accept(status: number, block?: PlaceJson): void {
    const { duplicate } = [...this.acceptances.values()][0]!;
    this.result = {
      status,
      id: this.id,
      ...(typeof duplicate === 'boolean' && { duplicate }),
      ...(block && { block }),
    };
  }

  /**
   * Correct orderers agree on a rejection that has the ID of the envelope. One of the request, such as for missing
   * credentials, may differ between them. So may a conflict with an envelope that is in no block yet.
   */
  mayBeOrdered(witnessCount: number): boolean {
    const judgements = [...this.refusals.values()].filter(
      ({ status, code, id, block }) =>
        isRejectionStatus(status) &&
        (code === 'bad-envelope' || (code === 'identity-conflict' ? block : id) !== undefined),
    );
    return this.unconfirmedCount + this.acceptances.size > 0 && judgements.length < witnessCount;
  }
}

const unknownDetail = 'an orderer may have accepted the transaction, and none has confirmed it';

class Submission {
  readonly items: readonly Item[];
  readonly #reader: Reader;
  readonly #wait: TransactionStage;
  readonly #signal: AbortSignal | undefined;
  readonly #endMs: number;
  #timeoutSeconds: number;

  constructor(reader: Reader, envelopes: readonly Uint8Array[], options: SubmitOptions) {
    const { wait = 'certified', timeoutSeconds = 30, signal } = options;
    this.items = envelopes.map((envelope) => new Item(envelope));
    this.#reader = reader;
    this.#wait = reader.isWary && wait === 'decided' ? 'certified' : wait;
    // Many calls may share the signal of the application.
    this.#signal = signal && anySignal(signal, new AbortController().signal);
    this.#timeoutSeconds = timeoutSeconds;
    // The timer of an orderer may fire slightly early.
    this.#endMs = systemRuntime.now() + 1000 * timeoutSeconds - 50;
  }

  get open(): Item[] {
    return this.items.filter(({ result }) => result === undefined);
  }

  get #mayEndUncertified(): boolean {
    return this.#wait === 'admitted' || systemRuntime.now() >= this.#endMs;
  }

  /** Calls `attempt` with one orderer after the other. Returns the error if they leave an item open. */
  async run(attempt: (turn: OrdererTurn) => Promise<void>): Promise<unknown> {
    const reader = this.#reader;
    const { onDoubt } = reader.options;
    const isDoubtful = ({ acceptances, refusals }: Item): boolean =>
      onDoubt !== undefined &&
      ![...refusals.values()].some(({ status }) => isRejectionStatus(status)) &&
      this.#mayEndUncertified &&
      [...acceptances.values()].some(({ status }) => status === 202);
    const retryMs = () => (onDoubt && this.open.every(isDoubtful) ? 0 : reader.findRetryMs());
    const limits = { signal: this.#signal, waitMs: 1000 * this.#timeoutSeconds, retryMs };
    const error = await reader.ask(attempt, limits).then(
      () => undefined,
      (error) => error,
    );
    if (error !== undefined) this.#signal?.throwIfAborted();
    const doubtful = this.open.filter(isDoubtful);
    if (doubtful.length > 0) onDoubt!('too few orderers have admitted the transaction');
    for (const item of doubtful) item.accept(202);
    return error;
  }

  /** Rejects unless the response has a claim about each of these items. */
  async post(turn: OrdererTurn, items: readonly Item[], isList: boolean): Promise<Claim[]> {
    const path = `transactions?wait=${this.#wait}&timeout=${this.#timeoutSeconds}`;
    const envelopes = items.map(({ envelope }) => envelope);
    const content = isList
      ? { type: 'application/vnd.verbatim.envelopes', body: encodeList(envelopes) }
      : { type: 'application/octet-stream', body: envelopes[0]! };
    const count = (change: number): void => {
      for (const item of items) item.unconfirmedCount += change;
    };
    count(1);
    try {
      const response = await this.#reader.get(turn, path, {
        ...content,
        waitMs: 1000 * this.#timeoutSeconds,
      });
      // An orderer that shuts down does that.
      if (response.status === 202 && !this.#mayEndUncertified)
        throw new ResponseError('the orderer responded before the timeout', true);
      // The time is over, so the other orderers need not wait again.
      if (response.status === 202) this.#timeoutSeconds = 0;
      const body = parseClaim<TransactionJson>(response);
      const isReached =
        body.status === 'certified' || (body.status === 'decided' && this.#wait === 'decided');
      const claims: unknown = isList
        ? body
        : [{ ...body, stage: body.status, status: isReached ? 200 : 202, problem: undefined }];
      if (
        !Array.isArray(claims) ||
        claims.length !== items.length ||
        !items.every((item, row) => isClaimOf(claims[row], item))
      )
        throw new ResponseError('the response does not have a result for each transaction');
      count(-1);
      return claims;
    } catch (error) {
      if (!mayBeAccepted(error)) count(-1);
      throw error;
    }
  }

  /** Gives each item the result that its claims prove, if there is one. Returns why a claimed place is not proved. */
  async judge(
    turn: OrdererTurn,
    items: readonly Item[],
    claims: readonly Claim[],
  ): Promise<unknown> {
    const reader = this.#reader;
    let block: ProvedBlock | undefined;
    let failure: unknown;
    /** After one false place, this orderer is asked for no further block. */
    const find = async ({ id }: Item, place: unknown) => {
      if (failure !== undefined || reader.chain === undefined) return undefined;
      try {
        const number = blockNumberOf(place);
        if (block?.header.number !== `${number}`)
          block = await reader.chain.readBlock(turn, number);
        const index = requireIndex(block, id, place);
        return { place: describePlace(block, index), envelope: block.envelopes[index]! };
      } catch (error) {
        failure = error;
        return undefined;
      }
    };
    for (const [row, item] of items.entries()) {
      const claim = claims[row]!;
      if (item.result !== undefined) continue;
      if (claim.status >= 400) this.#onRefusal(turn, item, claim);
      else item.acceptances.set(turn.source, claim);
      if (!reader.isWary) {
        if (claim.status < 400) item.result = claim as Result;
        continue;
      }
      const isConflict =
        Object(claim.problem).code === 'identity-conflict' && claim.block !== undefined;
      const found = claim.status === 200 || isConflict ? await find(item, claim.block) : undefined;
      if (found && isConflict) item.result = this.#compare(item, found.envelope, found.place);
      else if (found && equalBytes(found.envelope, item.envelope)) item.accept(200, found.place);
      else if (found)
        failure = rejectedResponse('unproven', 'the block has another envelope with this ID');
      else if (claim.status < 400) this.#judgeAcceptances(item, failure);
    }
    return failure;
  }

  #onRefusal(turn: OrdererTurn, item: Item, { status, id, block, problem, error }: Claim): void {
    const refusal: ProblemJson = { ...Object(problem), status, id, block };
    item.refusals.set(turn.source, refusal);
    if (refusal.code === 'catching-up' && error === undefined) item.unconfirmedCount++;
    // The reader judges the rejections of a whole request.
    if (error !== undefined) return;
    const rejections = [...item.refusals.values()].filter((each) => isRejectionStatus(each.status));
    const confirmed = confirmProblem(rejections, this.#reader.witnessCount);
    if (confirmed !== undefined) item.result = resultOf(confirmed);
  }

  /** Without the block, which may be pruned or closed to this client, enough orderers must say the same. */
  #judgeAcceptances(item: Item, failure: unknown): void {
    const { witnessCount, neededCount, options, chain } = this.#reader;
    const places = [...item.acceptances.values()].flatMap(({ status, block }) =>
      status === 200 && block ? [block] : [],
    );
    const isRefused =
      chain === undefined || (isRejection(failure) && failure.code !== 'no-such-block');
    const place = witnessCount > 1 || isRefused ? findAgreed(places, witnessCount) : undefined;
    if (place !== undefined) {
      if (witnessCount === 1)
        options.onDoubt?.('the only orderer names places that no block proves');
      item.accept(200, place as PlaceJson);
    } else if (this.#mayEndUncertified && item.acceptances.size >= neededCount) item.accept(202);
  }

  /** An envelope that is signed again has another time. It is a duplicate if its creator has signed the same data before. */
  #compare({ id, envelope }: Item, ordered: Uint8Array, block: PlaceJson): Result {
    const [own, first] = [envelope, ordered].map((each) =>
      attempt(() => decodeEnvelope(each).data),
    );
    const isSame =
      own &&
      first &&
      equalBytes(own, first) &&
      isSignedByCreator(this.#reader.trustedChain.trust.crypto, ordered);
    if (isSame) return { status: 200, id, duplicate: true, block };
    const detail = `Transaction ${id} has the same creator and nonce, and other data.`;
    return {
      status: 409,
      id,
      block,
      problem: { code: 'identity-conflict', detail, hasOtherData: true },
    };
  }
}

function isClaimOf(claim: Claim | undefined, { id }: Item): boolean {
  const status = claim?.status;
  if (status === 200 || status === 202) return claim!.problem === undefined && claim!.id === id;
  return Number.isInteger(status) && status! >= 400;
}

function resultOf({ status, id, block, code, detail, outcome }: ProblemJson): Result {
  const members = { ...(id !== undefined && { id }), ...(block !== undefined && { block }) };
  return {
    status,
    ...members,
    problem: { code, detail, ...(outcome !== undefined && { outcome }) },
  } as Result;
}

/** The error of a submission that may be ordered nevertheless. */
const unknownOutcomeOf = (error: unknown): AggregateError =>
  withUnknownOutcome(
    error instanceof AggregateError ? error : totalFailure(unknownDetail, [error]),
  );

/** The error for an attempt that leaves accepted items open. `failure`: why their block could not be read. */
function unconfirmedError(failure: unknown): ResponseError {
  if (failure === undefined || (isRejection(failure) && failure.code !== 'no-such-block'))
    return new UnsettledError('too few orderers confirm the answer');
  const why = `no certified block shows the transaction at the place that an orderer names: ${messageOf(failure)}`;
  return rejectedResponse('unproven', why, isTemporary(failure));
}

export async function submitEnvelope(
  reader: Reader,
  envelope: Uint8Array,
  options: SubmitOptions,
): Promise<TransactionJson> {
  const submission = new Submission(reader, [envelope], options);
  const [item] = submission.items as [Item];
  const error = await submission.run(async (turn) => {
    const claims = await submission.post(turn, [item], false).catch((error): Claim[] => {
      if (!(error instanceof ProblemError)) throw error;
      const { status, id, block } = error.problem;
      return [{ status: Math.max(400, status), id, block, problem: error.problem, error }];
    });
    const failure = await submission.judge(turn, [item], claims);
    if (item.result === undefined) throw claims[0]!.error ?? unconfirmedError(failure);
  });
  if (item.result === undefined)
    throw item.mayBeOrdered(reader.witnessCount) ? unknownOutcomeOf(error) : error;
  const { status, problem, stage, ...members } = item.result as Result & {
    stage?: TransactionStage;
  };
  if (problem !== undefined)
    throw createProblemError(status, problem.code, problem.detail, { ...members, ...problem });
  return { id: item.id, status: stage ?? (status === 200 ? 'certified' : 'admitted'), ...members };
}

/**
 * Each attempt sends the items that have no result yet. An orderer whose pool was full gets only the first ones next time.
 * If it got all, the bytes sent would grow with the square of the length of a list that it takes in small parts.
 */
export async function submitEnvelopes(
  reader: Reader,
  envelopes: readonly Uint8Array[],
  options: SubmitOptions,
): Promise<readonly ItemJson[]> {
  const submission = new Submission(reader, envelopes, options);
  /** By orderer, so that a liar cannot slow down the requests to the others. */
  const itemsMax = new Map<string, number>();
  const error = await submission.run(async (turn) => {
    const { open } = submission;
    const items = open.slice(0, itemsMax.get(turn.source));
    const claims = await submission.post(turn, items, true);
    reader.hasResponded = true;
    itemsMax.set(turn.source, itemsMaxAfter(claims, itemsMax.get(turn.source) ?? Infinity));
    const failure = await submission.judge(turn, items, claims);
    if (items.some(({ result }) => result !== undefined && result.status < 400)) turn.onProgress();
    if (submission.open.length === 0) return;
    const left = claims.filter((_, row) => items[row]!.result === undefined);
    if (left.some(({ status }) => status < 400)) throw unconfirmedError(failure);
    const mayPass =
      items.length < open.length ||
      left.some(({ status, problem }) => isTemporaryProblem(status, Object(problem).code));
    throw new ResponseError('the orderer refused transactions of the list', mayPass);
  });
  const { items } = submission;
  const { witnessCount } = reader;
  const hasClaims = items.some(({ acceptances, refusals }) => acceptances.size + refusals.size > 0);
  if (error !== undefined && !hasClaims)
    throw items.some((item) => item.mayBeOrdered(witnessCount)) ? unknownOutcomeOf(error) : error;
  return items.map((item, index) => {
    const { block, ...members } = conclude(reader, item);
    // The places in a list have no hash and no time.
    const place = block && { block: { number: block.number, index: block.index } };
    return Object.assign({ index }, members, place, { index });
  });
}

/** The result of an item of a list, when no orderer is asked any more. */
function conclude({ witnessCount, neededCount, liarsMax }: Reader, item: Item): Result {
  const { id, result } = item;
  if (result !== undefined && (result.status < 400 || result.problem?.hasOtherData)) return result;
  const refusals = [...item.refusals.values()];
  const rejections = refusals.filter(({ status }) => isRejectionStatus(status));
  // Liars that have rejected the envelope can still have it ordered.
  const confirmed =
    rejections.length > 0
      ? confirmProblem(rejections, liarsMax + 1)
      : confirmProblem(refusals, neededCount);
  if (confirmed !== undefined && !item.mayBeOrdered(witnessCount))
    return result ?? resultOf(confirmed);
  const lastAnswer =
    refusals.length > 0 ? ` One orderer says: ${JSON.stringify(refusals.at(-1)!.detail)}` : '';
  const detail = `The outcome is unknown: ${unknownDetail}.${lastAnswer}`;
  return { status: 503, id, problem: { code: 'catching-up', detail, outcome: 'unknown' } };
}

/**
 * How many items an orderer gets after this response. While its pool is full, the number is halved, down to twice
 * what the pool had room for. Otherwise it doubles.
 */
function itemsMaxAfter(claims: readonly Claim[], previousMax: number): number {
  const fittingCount = claims.filter(({ problem }) => Object(problem).code !== 'pool-full').length;
  if (fittingCount === claims.length) return 2 * previousMax;
  return Math.max(Math.ceil(claims.length / 2), 2 * fittingCount);
}
