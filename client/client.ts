/**
 * The client library, for Node and browsers. A request goes to one orderer; if that does not
 * respond, rejects it or returns an invalid response, the next one is tried. While no orderer
 * responds, the request is repeated. Resubmitting an envelope is safe: it is ordered only once.
 */

import type {
  BlockJson,
  ChainJson,
  ClusterJson,
  HeaderEventJson,
  HeaderJson,
  ItemJson,
  ListedTransactionJson,
  TransactionJson,
  TransactionStage,
} from '../api/formats/json-types.ts';
import { encodeAnchor } from '../ledger/verify/anchor.ts';
import type { Evidence } from '../ledger/verify/evidence.ts';
import type { Receipt } from '../ledger/verify/receipt.ts';
import { type Restarted, restartsOf } from '../ledger/verify/restarts.ts';
import { formatProof, parseProof } from '../proofs/proof.ts';
import { isInChain } from './abandoned-blocks.ts';
import { type BlockName, encodeBlockName, toDataBytes } from './arguments.ts';
import { askAll } from './ask-all.ts';
import type { StreamOptions } from './block-stream.ts';
import type { VerifiedTransaction } from './chain-verifier.ts';
import { submitToOne } from './data-submission.ts';
import { type Submission, submitEnvelope, submitEnvelopes } from './envelope-submission.ts';
import { mergeEvidence, readEvidence } from './evidence-lists.ts';
import { type Attempt, hedgedRequest, slowResponseMsMax } from './hedged-request.ts';
import { checkHistory, findPolicy, type HistoryVerdict } from './history-check.ts';
import { LogReader } from './log-reader.ts';
import type { ClientOptions } from './options.ts';
import { type ProvenSubmission, submitAndProve } from './proven-submission.ts';
import { type KeyQuery, type ProvenTransaction, Prover } from './prover.ts';
import { asBytes, Requester } from './reader.ts';
import { parseJson, type ResponseContent, ResponseError } from './request.ts';
import { fetchStoredBlocks } from './stored-blocks.ts';
import {
  streamBlocks,
  streamHeaders,
  streamTransactions,
  type TransactionStreamOptions,
} from './streams.ts';
import { checkReceipt, PlaceCheck } from './transaction-json.ts';
import type { TransactionQuery } from './transaction-lists.ts';
import { VerifiedRequests } from './verified-reads.ts';
import { makeWitnessRequest } from './witness-request.ts';

export type SubmitOptions = {
  readonly wait?: TransactionStage;
  /** 0 to 120, default 30. A timeout is not an error: `status` is the stage reached by then. */
  readonly timeoutSeconds?: number;
  readonly signal?: AbortSignal;
};

export type DataOptions = SubmitOptions & {
  /** With a key, such as a UUID, the data is sent again to the same orderer if there is no response. */
  readonly idempotencyKey?: string;
};

/**
 * All methods throw a ProblemError if the request is rejected, and an AggregateError if no orderer
 * returns a valid response. The error of a submission that may be ordered nevertheless has the member
 * `outcome: 'unknown'`.
 */
export class Client {
  readonly #requester: Requester;
  readonly #log: LogReader;
  #createdProver: Prover | undefined;

  constructor(options: ClientOptions) {
    this.#requester = new Requester(options);
    this.#log = new LogReader(this.#requester);
  }

  /** Undefined without `trust`. */
  get #verified(): VerifiedRequests | undefined {
    const { chain } = this.#requester;
    return chain && new VerifiedRequests(chain, this.#requester);
  }

  /** Throws without `trust`. */
  get #prover(): Prover {
    this.#createdProver ??= new Prover(this.#requester, this);
    return this.#createdProver;
  }

  /** Submits one signed envelope (common.Envelope). With `trust`, the place of a certified one is confirmed. */
  submit(envelope: Uint8Array, options: SubmitOptions = {}): Promise<TransactionJson> {
    return submitEnvelope(this.#submission(options), envelope);
  }

  /**
   * Submits signed envelopes in one request. The results are in the same order. Envelopes that an
   * orderer refuses go to the next one, as with `submit`.
   */
  submitList(
    envelopes: readonly Uint8Array[],
    options: SubmitOptions = {},
  ): Promise<readonly ItemJson[]> {
    return submitEnvelopes(this.#submission(options), envelopes);
  }

  /**
   * Submits data that the orderer wraps in an envelope and signs. Each orderer would create a
   * different envelope, so the data goes to one that responds, and to the next one only if it was
   * certainly not accepted. Without an idempotency key it throws after a timeout or a lost connection,
   * because then the data may have been accepted.
   */
  async submitData(
    content: Uint8Array | string,
    options: DataOptions = {},
  ): Promise<TransactionJson> {
    const data = toDataBytes(content);
    const { timeoutSeconds = 30, signal, idempotencyKey } = options;
    const path = `transactions?sign=orderer&${submitQuery(options)}`;
    const { ranking, fetch, retryMs } = this.#requester;
    const submission = { path, data, idempotencyKey, waitMs: 1000 * timeoutSeconds };
    return submitToOne(ranking, { fetch, signal }, submission, retryMs);
  }

  /**
   * Signs and submits data, and returns its transaction once that is certified and proved. It needs `trust`. With an
   * `idempotencyKey`, the call can be repeated at any time: it then returns the first transaction as a `duplicate`, or
   * throws the ProblemError `idempotency-conflict` if that has other data.
   */
  async submitAndProve(
    submission: ProvenSubmission,
  ): Promise<ProvenTransaction & { readonly duplicate: boolean }> {
    return submitAndProve(this, this.#prover, submission);
  }

  /**
   * The certified transaction that was submitted with this key, with its data and its proof. It needs `trust`, and throws
   * the ProblemError `no-such-transaction` if there is none.
   */
  async findByKey(query: KeyQuery): Promise<ProvenTransaction> {
    return this.#prover.findByKey(query);
  }

  /** Like `findByKey`, for an ID. */
  async prove(id: string): Promise<ProvenTransaction> {
    return this.#prover.prove(id);
  }

  /**
   * With `decode`, a certified transaction has its `data`, `type` and `creator`. In `json`, a number that JavaScript would
   * round is a string with the submitted digits.
   */
  async transaction(id: string, decode?: 'base64' | 'text' | 'json'): Promise<TransactionJson> {
    const path = `transactions/${id}${decode === undefined ? '' : `?decode=${decode}`}`;
    return this.#verified?.transaction(path, id, decode) ?? this.#getJson(path, decode);
  }

  /**
   * Yields the certified transactions that match, by default from the oldest to the newest. With `trust`, enough
   * orderers must list the same ones. Otherwise a faulty one can forge some, and leave some out.
   */
  async *transactions(
    query: TransactionQuery = {},
  ): AsyncGenerator<ListedTransactionJson, void, void> {
    yield* this.#verified?.transactions(query) ?? this.#requester.list(query);
  }

  async envelope(id: string): Promise<Uint8Array> {
    return this.#verified?.envelope(id) ?? this.#getBytes(`transactions/${id}`);
  }

  /** With `trust`, an invalid receipt counts as a failed request, and the next orderer is tried. */
  receipt(id: string): Promise<Receipt> {
    return this.#requester.request(`transactions/${id}/receipt`, {}, async ({ body }) => {
      const receipt = parseJson<Receipt>(body);
      const { chain } = this.#requester;
      if (chain !== undefined) await checkReceipt(chain, id, receipt);
      return receipt;
    });
  }

  /**
   * The proof of a certified transaction, which discloses no other one (c2sp.org/tlog-proof). With `trust`, an
   * invalid proof counts as a failed request. `verifyProof` checks it offline. With `envelope: false`, the proof lacks
   * the envelope, for tools that cannot read long lines.
   */
  async proof(id: string, options: { readonly envelope?: boolean } = {}): Promise<string> {
    const proof = await this.#log.readProof(id);
    return options.envelope === false ? formatProof(parseProof(proof), new Uint8Array()) : proof;
  }

  /** The size and root of the transparency log, cosigned by a quorum. With `trust`, it is verified. */
  checkpoint(): Promise<string> {
    return this.#log.readCheckpoint();
  }

  /**
   * The keys and the quorum that verify proofs and checkpoints (c2sp.org/tlog-policy). It needs `trust`, and is
   * derived from block 0 and the config blocks. With `block`, it is the policy that was in force after that block.
   */
  policy(block?: number): Promise<string> {
    return this.#log.readPolicy(block);
  }

  /**
   * A verified checkpoint, as the body of `add-checkpoint` for a witness (c2sp.org/tlog-witness). It needs `trust`.
   * `oldSize`: that of the last checkpoint that the witness has cosigned, or 0.
   */
  witnessRequest(oldSize: number): Promise<string> {
    return makeWitnessRequest(this.#log, oldSize);
  }

  /** The anchor of the config in force, for the next `trust`, and the restarts on which all verified answers rest. */
  async anchor(): Promise<Restarted & { readonly anchor: Uint8Array }> {
    const config = (await this.#log.readConfigs()).at(-1)!;
    return { anchor: encodeAnchor(config), ...restartsOf(config) };
  }

  /**
   * Checks that today's chain extends an earlier result of `checkpoint`, or still has the transaction of a `proof`. It
   * needs `trust`. The `policy` that was kept with the file shows that it is genuine, if a restore has lost its keys.
   */
  verifySince(checkpointOrProof: string, policy?: string): Promise<HistoryVerdict> {
    return checkHistory(this.#log, checkpointOrProof, policy);
  }

  /** The policy of this chain under which a file is valid. It needs `trust`. If there is none, the error has a `reason`. */
  policyFor(checkpointOrProof: string): Promise<string> {
    return findPolicy(this.#log, checkpointOrProof);
  }

  /**
   * True if the chain still has the block of this `position` of a transaction. After an AbandonedBlockError, a follower
   * undoes its transactions back to the newest one for which that holds. With `trust`, the answer is verified.
   */
  isInChain(position: string): Promise<boolean> {
    return isInChain(position, (number) => this.header(number));
  }

  /**
   * Proof of orderers that signed contradictory messages, from all orderers that respond. A faulty
   * one can add false items: check each with `verbatim verify evidence`.
   */
  async evidence(): Promise<Evidence[]> {
    const { ranking, retryMs } = this.#requester;
    const attempt = this.#requester.attempt('evidence', {}, readEvidence);
    const lists = await askAll(ranking, attempt, { retryMs, othersMs: slowResponseMsMax });
    return mergeEvidence(lists.values());
  }

  /** With `none` and without `trust`, the orderer does not read the block. */
  async block(
    name: BlockName,
    transactions: StreamOptions['transactions'] = 'ids',
  ): Promise<BlockJson> {
    return (
      this.#verified?.block(name, transactions) ??
      this.#getJson(`blocks/${encodeBlockName(name)}?transactions=${transactions}`)
    );
  }

  /** Header and certificate of a block. */
  async header(name: BlockName): Promise<HeaderJson> {
    return this.#verified?.header(name) ?? this.#getJson(`blocks/${encodeBlockName(name)}/header`);
  }

  /** The block as stored: common.Block. `ChainVerifier` verifies it. */
  async blockBytes(name: BlockName): Promise<Uint8Array> {
    return this.#verified?.blockBytes(name) ?? this.#getBytes(`blocks/${encodeBlockName(name)}`);
  }

  /** Stored blocks from a number on, as many as fit into one response (1,000, or about 4 MiB). */
  storedBlocks(from: number): Promise<Uint8Array[]> {
    const { ranking, fetch, retryMs } = this.#requester;
    const attempt: Attempt<Uint8Array[]> = async (orderer, signal) => {
      const blocks = await fetchStoredBlocks(orderer, from, { fetch, countMax: 1000, signal });
      for (const [row, bytes] of blocks.entries())
        await this.#requester.chain?.verify(from + row, (verifier) => verifier.verifyBlock(bytes));
      return blocks;
    };
    return hedgedRequest(ranking, attempt, retryMs);
  }

  /**
   * Yields blocks in order without gaps, then new ones as they are certified. Continues at another
   * orderer when a stream ends or stalls, and after a pause when none responds. With `trust`, it
   * verifies each block, and for that reads the envelopes, whatever `transactions` says.
   */
  blocks(options: StreamOptions = {}): AsyncGenerator<BlockJson, void, void> {
    return streamBlocks(this.#requester, options);
  }

  /** Like `blocks`, with only headers and certificates, and the whole of each config block. */
  headers(
    options: Omit<StreamOptions, 'transactions'> = {},
  ): AsyncGenerator<HeaderEventJson, void, void> {
    return streamHeaders(this.#requester, options);
  }

  /**
   * Yields the transactions of verified blocks in order, then new ones. It needs the option `trust`. An
   * application that stores the `position` of a transaction with its effects processes each one once.
   * Throws an AbandonedBlockError if the chain no longer has the block of the position.
   */
  transactionStream(
    options: TransactionStreamOptions = {},
  ): AsyncGenerator<VerifiedTransaction, void, void> {
    return streamTransactions(this.#requester, options);
  }

  /** What one orderer says about its chain. `header('latest')` is verified. */
  chain(): Promise<ChainJson> {
    return this.#getJson('chain');
  }

  /** What one orderer says about itself and the others. */
  cluster(): Promise<ClusterJson> {
    return this.#getJson('cluster');
  }

  /** An orderer that shuts down responds 202 before the timeout. Then the next one is tried. */
  #submission(options: SubmitOptions): Submission {
    const { wait, timeoutSeconds = 30, signal } = options;
    // 50 ms of tolerance: the orderer's timer may fire slightly early.
    const deadline = performance.now() + 1000 * timeoutSeconds - 50;
    const read = ({ status, body }: ResponseContent): unknown => {
      if (status === 202 && wait !== 'admitted' && performance.now() < deadline) {
        throw new ResponseError('the orderer responded before the timeout', true);
      }
      return parseJson(body);
    };
    const path = `transactions?${submitQuery(options)}`;
    const post: Submission['post'] = (type, body) =>
      this.#requester.attempt(path, { type, body }, read, 1000 * timeoutSeconds);
    const chain = (wait ?? 'certified') === 'certified' ? this.#requester.chain : undefined;
    const { ranking } = this.#requester;
    const places = chain && new PlaceCheck(chain, ranking.witnessCount);
    const hasTimedOut = (): boolean => performance.now() >= deadline;
    return { ranking, post, places, hasTimedOut, retryMs: () => this.#requester.retryMs, signal };
  }

  #getJson<T>(path: string, decode?: string): Promise<T> {
    return this.#requester.request(path, {}, ({ body }) => parseJson<T>(body, decode));
  }

  #getBytes(path: string): Promise<Uint8Array> {
    return this.#requester.request(path, asBytes, ({ body }) => body);
  }
}

function submitQuery({ wait = 'certified', timeoutSeconds = 30 }: SubmitOptions): string {
  return `wait=${wait}&timeout=${timeoutSeconds}`;
}
