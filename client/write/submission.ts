/** Sends envelopes to one orderer after the other, and verifies what each of them claims, until all have a result. */
import type { PlaceJson, TransactionJson, TransactionStage } from '../../api/formats/json-types.ts';
import { attempt, messageOf } from '../../base/attempt.ts';
import { encodeList } from '../../ledger/envelope.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { batchProofsMax } from '../../proofs/proof-batch.ts';
import { inParts } from '../ask/joiner.ts';
import type { OrdererTurn, Reader } from '../ask/reader.ts';
import { findAgreed } from '../ask/rejections.ts';
import { fetchProofs, verifyProofs } from '../read/proofs.ts';
import { blockNumberOf, describePlace, requireIndex } from '../read/transaction-json.ts';
import {
  hasProblem,
  isRejection,
  isTemporary,
  isTemporaryProblem,
  mayBeAccepted,
  ProblemError,
  parseClaim,
  ResponseError,
  rejectedResponse,
  UnsettledError,
} from '../transport/request.ts';
import { systemRuntime } from '../transport/system-runtime.ts';
import type { ProvedBlock } from '../verify/current-chain.ts';
import { attachmentOf, type Claim, type Item } from './item.ts';

export type SubmitOptions = {
  /** Default `certified`. `decided` waits for the certificate too, because nothing else proves a place. */
  readonly wait?: TransactionStage;
  /** 0 to 120, default 30. For envelopes, a timeout is not an error: `status` is the stage reached by then. */
  readonly timeoutSeconds?: number;
  readonly signal?: AbortSignal;
};

/** `needsProofs`: a proof, and not its block, confirms the place of an envelope. */
export type SubmissionOptions = SubmitOptions & { readonly needsProofs?: boolean };

/** For the envelopes of different calls. */
export type Sharing = {
  /** False for an item that is no longer part of this submission. */
  isWanted(item: Item): boolean;
  /** Called as soon as an item has a result, or needs a request of its own, as after a refusal. */
  onAnswer(item: Item): void;
};

export class Submission {
  readonly #reader: Reader;
  readonly #items: readonly Item[];
  readonly #options: SubmissionOptions;
  readonly #sharing: Sharing | undefined;
  readonly #timeoutMs: number;
  readonly #endMs: number;
  /** True once an orderer has had another envelope with the ID of an item, which was in no block yet. */
  #hasRival = false;

  constructor(
    reader: Reader,
    items: readonly Item[],
    options: SubmissionOptions,
    sharing?: Sharing,
  ) {
    this.#reader = reader;
    this.#items = items;
    this.#options = options;
    this.#sharing = sharing;
    this.#timeoutMs = 1000 * (options.timeoutSeconds ?? 30);
    // The timer of an orderer may fire slightly early.
    this.#endMs = systemRuntime.now() + this.#timeoutMs - 50;
  }

  get #open(): Item[] {
    return this.#items.filter(
      (item) => item.result === undefined && (this.#sharing?.isWanted(item) ?? true),
    );
  }

  get #isLate(): boolean {
    return systemRuntime.now() >= this.#endMs;
  }

  get #mayEndUncertified(): boolean {
    return this.#options.wait === 'admitted' || this.#isLate;
  }

  /** It saves a lone call the request that confirms its place. */
  get #preference(): Record<string, string> {
    const { chain } = this.#reader;
    if (chain === undefined) return {};
    const kind = this.#options.needsProofs && chain.mayHaveLog ? 'proof' : 'block';
    return { prefer: `attach=${kind}` };
  }

  /** For a single item, which is a request of its own. Returns the error if it gets no result. */
  sendAlone(): Promise<unknown> {
    const [item] = this.#items as [Item];
    return this.#run(async (turn) => {
      const claims = await this.#post(turn, [item], false).catch((error): Claim[] => {
        if (!(error instanceof ProblemError)) throw error;
        const { status, id, block } = error.problem;
        return [{ status: Math.max(400, status), id, block, problem: error.problem, error }];
      });
      const failure = await this.#judge(turn, [item], claims);
      if (item.result !== undefined) return;
      throw (!this.#isAwaited(claims[0]!) && claims[0]!.error) || unconfirmedError(failure);
    });
  }

  /**
   * Each attempt sends the items that have no result yet. An orderer whose pool was full gets only the first ones next
   * time. If it got all, the bytes sent would grow with the square of the length of a list that it takes in small parts.
   */
  sendList(): Promise<unknown> {
    /** By orderer, so that a liar cannot slow down the requests to the others. */
    const itemsMax = new Map<string, number>();
    return this.#run(async (turn) => {
      const open = this.#open;
      if (open.length === 0 && this.#sharing) return;
      const items = open.slice(0, itemsMax.get(turn.source));
      const claims = await this.#post(turn, items, true);
      this.#reader.hasResponded = true;
      itemsMax.set(turn.source, itemsMaxAfter(claims, itemsMax.get(turn.source) ?? Infinity));
      const failure = await this.#judge(turn, items, claims);
      if (items.some(({ result }) => result !== undefined && result.status < 400))
        turn.onProgress();
      if (this.#open.length === 0) return;
      const left = claims.filter((_, row) => items[row]!.result === undefined);
      if (left.some((claim) => claim.status < 400 || this.#isAwaited(claim)))
        throw unconfirmedError(failure);
      const mayPass =
        items.length < open.length ||
        left.some(({ status, problem }) => isTemporaryProblem(status, Object(problem).code));
      throw new ResponseError('the orderer refused transactions of the list', mayPass);
    });
  }

  async #run(attempt: (turn: OrdererTurn) => Promise<void>): Promise<unknown> {
    const [reader, { signal }] = [this.#reader, this.#options];
    const retryMs = () => Math.max(reader.findRetryMs(), this.#hasRival ? this.#timeoutMs : 0);
    try {
      const isEarlier = await reader.openForWriting(!this.#mayEndUncertified, { signal });
      signal?.throwIfAborted();
      for (const item of this.#open) item.onSending(isEarlier);
      return void (await reader.ask(attempt, { signal, waitMs: this.#timeoutMs, retryMs }));
    } catch (error) {
      signal?.throwIfAborted();
      reader.signal?.throwIfAborted();
      return error;
    }
  }

  /** Rejects unless the response has a claim about each of these items. */
  async #post(turn: OrdererTurn, items: readonly Item[], isList: boolean): Promise<Claim[]> {
    const wait = this.#mayEndUncertified ? 'admitted' : 'certified';
    const waitMs = this.#isLate ? 0 : this.#timeoutMs;
    const envelopes = items.map(({ envelope }) => envelope);
    const content = isList
      ? { type: 'application/vnd.verbatim.envelopes', body: encodeList(envelopes) }
      : { type: 'application/octet-stream', body: envelopes[0]!, headers: this.#preference };
    const count = (change: number): void => {
      for (const item of items) item.unconfirmedCount += change;
    };
    count(1);
    try {
      const path = `transactions?wait=${wait}&timeout=${waitMs / 1000}`;
      const body = parseClaim<TransactionJson>(
        await this.#reader.get(turn, path, { ...content, waitMs }),
      );
      const claims: unknown = isList
        ? body
        : [{ ...body, status: body.status === 'certified' ? 200 : 202, problem: undefined }];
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
      // That answer says only that the time is over. The next one says which stage each envelope has reached.
      if (wait === 'certified' && this.#isLate && hasProblem(error, 'catching-up'))
        return this.#post(turn, items, isList);
      throw error;
    }
  }

  /** An earlier request may have left an envelope with this ID. Their data can be compared only when it is in a block. */
  #isAwaited({ problem, block }: Claim): boolean {
    const isPending = Object(problem).code === 'identity-conflict' && block === undefined;
    return isPending && this.#reader.chain !== undefined && !this.#isLate;
  }

  /** Gives each item the result that its claims prove, if there is one. Returns why a claimed place is not proved. */
  async #judge(turn: OrdererTurn, items: readonly Item[], claims: readonly Claim[]) {
    const placed: Placed[] = [];
    for (const [row, item] of items.entries()) {
      const claim = claims[row]!;
      if (item.result !== undefined) continue;
      if (claim.status < 400) item.acceptances.set(turn.source, claim);
      else if (this.#isAwaited(claim)) this.#hasRival = true;
      else item.onRefusal(turn.source, claim, this.#reader.witnessCount);
      const isConflict = Object(claim.problem).code === 'identity-conflict';
      if (claim.status === 200 || (isConflict && claim.block !== undefined))
        placed.push({ item, claim, number: attempt(() => blockNumberOf(claim.block)) ?? -1 });
      else if (claim.status >= 400) this.#sharing?.onAnswer(item);
    }
    if (this.#options.needsProofs) await this.#prove(turn, placed);
    const failure = await this.#findInBlocks(turn, placed);
    // The orderers of another network agree on a place, too. So only one whose block is pruned or closed is taken at its word.
    const isUnproved = failure !== undefined && !isRejection(failure);
    // The places in a list lack the hash and the time of their blocks, which a single call returns.
    const isForCalls = this.#sharing !== undefined;
    const isUnreadable = this.#reader.chain === undefined || isUnavailable(failure);
    for (const { item, claim } of placed) {
      if (claim.status !== 200 || item.result !== undefined) continue;
      if (isUnproved || isForCalls) item.acceptances.set(turn.source, { status: 202 });
      if (isUnreadable) this.#sharing?.onAnswer(item);
    }
    for (const item of items) {
      if (item.result === undefined) this.#judgeAcceptances(item);
      if (item.result !== undefined || item.refusals.size > 0) this.#sharing?.onAnswer(item);
    }
    return failure;
  }

  /** Whatever this leaves open is looked for in its block. */
  async #prove(turn: OrdererTurn, placed: readonly Placed[]): Promise<void> {
    if (!this.#reader.chain?.mayHaveLog) return;
    const accepted = placed.filter(({ claim }) => claim.status === 200).map(({ item }) => item);
    const attached = placed.length === 1 && attachmentOf(placed[0]!.claim, 'proof');
    const provePart = async (items: readonly Item[]): Promise<void> => {
      const [ids, envelopes] = [items.map(({ id }) => id), items.map(({ envelope }) => envelope)];
      const proving = attached
        ? verifyProofs(this.#reader, turn, attached, ids, envelopes)
        : fetchProofs(this.#reader, turn, ids, envelopes);
      const results = await proving.catch(() => []);
      for (const [row, proved] of results.entries()) {
        if (typeof proved === 'string') continue;
        const item = items[row]!;
        item.proved = proved;
        item.onCertified({ number: `${proved.block}`, index: proved.index });
        this.#sharing?.onAnswer(item);
      }
    };
    const distinct = [...new Map(accepted.map((item) => [item.id, item])).values()];
    await Promise.all(inParts(distinct, batchProofsMax).map(provePart));
  }

  /**
   * The newest block comes first, so that no new envelope waits for the old block of a duplicate. After one false place,
   * this orderer is asked for no further block.
   */
  async #findInBlocks(turn: OrdererTurn, placed: readonly Placed[]): Promise<unknown> {
    const { chain } = this.#reader;
    if (chain === undefined) return undefined;
    let block: ProvedBlock | undefined;
    const open = placed.filter(({ item }) => item.result?.status !== 200);
    try {
      for (const { item, claim, number } of open.sort((a, b) => b.number - a.number)) {
        if (Number(block?.header.number) !== number) {
          const attached = attachmentOf(claim, 'block');
          block = await (attached
            ? chain.verifyBlock(blockNumberOf(claim.block), attached)
            : chain.readBlock(turn, blockNumberOf(claim.block)));
        }
        const { index: named } = Object(claim.block);
        const claimed = typeof named === 'number' ? block!.envelopes[named] : undefined;
        const isSame = claimed !== undefined && equalBytes(claimed, item.envelope);
        const index = isSame ? (named as number) : requireIndex(block!, item.id, claim.block);
        const place = describePlace(block!, index);
        if (isSame) item.onCertified(place);
        else if (claim.status !== 200)
          item.onOtherEnvelope(chain.trust.crypto, block!.envelopes[index]!, place);
        else throw rejectedResponse('unproven', 'the block has another envelope with this ID');
        this.#sharing?.onAnswer(item);
      }
      return undefined;
    } catch (error) {
      return error;
    }
  }

  /** Without the block, which may be pruned or closed to this client, enough orderers must say the same, and never one alone. */
  #judgeAcceptances(item: Item): void {
    const { witnessCount, neededCount } = this.#reader;
    const places = [...item.acceptances.values()].flatMap(({ status, block }) =>
      status === 200 && block ? [block] : [],
    );
    const place = findAgreed(places, Math.max(2, witnessCount));
    if (place !== undefined) item.onCertified(place as PlaceJson);
    else if (this.#mayEndUncertified && item.acceptances.size >= neededCount) item.onAdmitted();
  }
}

/** An item that an orderer has named a block for, or for another envelope with its ID. */
type Placed = { readonly item: Item; readonly claim: Claim; readonly number: number };

function isClaimOf(claim: Claim | undefined, { id }: Item): boolean {
  const status = claim?.status;
  if (status === 200 || status === 202) return claim!.problem === undefined && claim!.id === id;
  return Number.isInteger(status) && status! >= 400;
}

/** True if the orderer says that the block is pruned, or closed to this client. */
const isUnavailable = (failure: unknown): boolean =>
  isRejection(failure) && failure.code !== 'no-such-block';

/** The error for an attempt that leaves accepted items open. `failure`: why their block could not be read. */
function unconfirmedError(failure: unknown): ResponseError {
  if (failure === undefined || isUnavailable(failure))
    return new UnsettledError('too few orderers confirm the answer');
  const why = `no certified block shows the transaction at the place that an orderer names: ${messageOf(failure)}`;
  return rejectedResponse('unproven', why, isTemporary(failure));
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
