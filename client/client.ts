/**
 * The client library, for Node and browsers. The commands and the sidecar use it, too. A request goes to one orderer; if
 * that does not respond, rejects it or returns an invalid response, the next one is tried. While no orderer responds, the
 * request is repeated. Resubmitting an envelope is safe: it is ordered only once.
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
} from '../api/formats/json-types.ts';
import { empty } from '../ledger/protobuf.ts';
import { encodeAnchor } from '../ledger/verify/anchor.ts';
import type { Evidence } from '../ledger/verify/evidence.ts';
import type { Receipt } from '../ledger/verify/receipt.ts';
import { type Restarted, restartsOf } from '../ledger/verify/restarts.ts';
import { formatProof } from '../proofs/proof.ts';
import { type BlockName, requirePosition, toDataBytes } from './arguments.ts';
import { Reader } from './ask/reader.ts';
import type { StreamOptions } from './follow/block-stream.ts';
import {
  streamBlocks,
  streamHeaders,
  streamTransactions,
  type TransactionStreamOptions,
} from './follow/streams.ts';
import type { ClientOptions } from './options.ts';
import { describeChain, findOldest, readLatestHeader, readNamedBlock } from './read/chain-ends.ts';
import { readEvidence } from './read/evidence-lists.ts';
import { checkHistory, findPolicy, type HistoryVerdict } from './read/history-check.ts';
import { LogReader } from './read/log-reader.ts';
import { readProof } from './read/proofs.ts';
import { findByKey, type KeyQuery, type ProvenTransaction, prove } from './read/prover.ts';
import { describeBlock } from './read/transaction-json.ts';
import { listTransactions, type TransactionQuery } from './read/transaction-lists.ts';
import { readEnvelope, readHeader, readReceipt, readTransaction } from './read/verified-reads.ts';
import { onProblem, parseJson } from './transport/request.ts';
import type { VerifiedTransaction } from './verify/chain-verifier.ts';
import { type DataOptions, submitData } from './write/data-submission.ts';
import { submitEnvelope, submitEnvelopes } from './write/envelope-submission.ts';
import { type ProvenSubmission, submitAndProve } from './write/proven-submission.ts';
import type { SubmitOptions } from './write/submission.ts';

/** For the sidecar, which needs whole verified blocks. The package does not export it. */
export let readerOf: (client: Client) => Reader;

/**
 * Every result is verified, except that of `cluster`. Calls that wait at the same time share their requests, so an
 * application needs only one client.
 *
 * All methods throw a ProblemError if the request is rejected, and an AggregateError if no orderer
 * returns a valid response. The error of a submission that may be ordered nevertheless has the member
 * `outcome: 'unknown'`.
 */
export class Client {
  readonly #reader: Reader;

  static {
    readerOf = (client) => client.#reader;
  }

  constructor(options: ClientOptions) {
    // Only `withSignal` passes a reader.
    this.#reader = options instanceof Reader ? options : new Reader(options);
  }

  /** The same client, all of whose calls also end when this signal aborts. It is cheap enough to make one for each call. */
  withSignal(signal: AbortSignal): Client {
    return new Client(this.#reader.withSignal(signal));
  }

  /**
   * Submits one signed envelope (common.Envelope). It is a `duplicate` if the chain shows that an earlier request has
   * submitted it, or the same data with the same creator and nonce.
   */
  async submit(envelope: Uint8Array, options: SubmitOptions = {}): Promise<TransactionJson> {
    return (await submitEnvelope(this.#reader, envelope, options)).answer;
  }

  /**
   * Submits signed envelopes in one request. The results are in the same order. Envelopes that an
   * orderer refuses go to the next one, as with `submit`.
   */
  submitList(
    envelopes: readonly Uint8Array[],
    options: SubmitOptions = {},
  ): Promise<readonly ItemJson[]> {
    return submitEnvelopes(this.#reader, envelopes, options);
  }

  /**
   * Submits data that the orderer wraps in an envelope and signs. Each orderer would create a
   * different envelope, so the data goes to one that responds, and to the next one only if it was
   * certainly not accepted. It throws after a timeout, and without an idempotency key also after a lost connection,
   * because then the data may have been accepted.
   */
  async submitData(
    content: Uint8Array | string,
    options: DataOptions = {},
  ): Promise<TransactionJson> {
    return (await submitData(this.#reader, toDataBytes(content), options))[0];
  }

  /**
   * Signs and submits data, and returns its transaction once that is certified and proved. With an
   * `idempotencyKey`, the call can be repeated at any time: it then returns the first transaction as a `duplicate`, or
   * throws the ProblemError `idempotency-conflict` if that has other data.
   */
  async submitAndProve(
    submission: ProvenSubmission,
  ): Promise<ProvenTransaction & { readonly duplicate: boolean }> {
    return submitAndProve(await this.#reader.withSignal(submission.signal).open(), submission);
  }

  /**
   * The certified transaction that was submitted with this key, with its data and its proof. It throws the ProblemError
   * `no-such-transaction` if there is none.
   */
  async findByKey(query: KeyQuery): Promise<ProvenTransaction> {
    return findByKey(await this.#reader.open(), query);
  }

  /** Like `findByKey`, for an ID. */
  async prove(id: string): Promise<ProvenTransaction> {
    return prove(await this.#reader.open(), id);
  }

  /**
   * With `decode`, a certified transaction has its `data`, `type` and `creator`. In `json`, a number that JavaScript would
   * round is a string with the submitted digits.
   */
  async transaction(id: string, decode?: 'base64' | 'text' | 'json'): Promise<TransactionJson> {
    return readTransaction(await this.#reader.open(), id, decode);
  }

  /** Yields the certified transactions that match, by default from the oldest to the newest. */
  async *transactions(
    query: TransactionQuery = {},
  ): AsyncGenerator<ListedTransactionJson, void, void> {
    yield* listTransactions(await this.#reader.open({ signal: query.signal }), query);
  }

  async envelope(id: string): Promise<Uint8Array> {
    return readEnvelope(await this.#reader.open(), id);
  }

  /** It discloses the whole block of the transaction. `verifyReceipt` checks it offline. */
  async receipt(id: string): Promise<Receipt> {
    const reader = await this.#reader.open();
    return reader.askOne((turn) => readReceipt(reader, turn, id));
  }

  /**
   * The proof of a certified transaction, which discloses no other one (c2sp.org/tlog-proof). `verifyProof` checks it
   * offline. With `envelope: false`, the proof lacks the envelope, for tools that cannot read long lines.
   */
  async proof(id: string, options: { readonly envelope?: boolean } = {}): Promise<string> {
    const { proof, envelope } = await readProof(await this.#reader.open(), id);
    return formatProof(proof, options.envelope === false ? empty : envelope);
  }

  /** The size and root of the transparency log, cosigned by a quorum. */
  async checkpoint(): Promise<string> {
    return (await this.#openLog()).readCheckpoint();
  }

  /**
   * The keys and the quorum that verify proofs and checkpoints (c2sp.org/tlog-policy). It is
   * derived from block 0 and the config blocks. With `block`, it is the policy that was in force after that block.
   */
  async policy(block?: number): Promise<string> {
    return (await this.#openLog()).readPolicy(block);
  }

  /**
   * A checkpoint, as the body of `add-checkpoint` for a witness (c2sp.org/tlog-witness).
   * `oldSize`: that of the last checkpoint that the witness has cosigned, or 0.
   */
  async witnessRequest(oldSize: number): Promise<string> {
    return (await this.#openLog()).readWitnessRequest(oldSize);
  }

  /** The anchor of the config in force, for the next `trust`, and the restarts on which all verified answers rest. */
  async anchor(): Promise<Restarted & { readonly anchor: Uint8Array }> {
    const config = (await (await this.#openLog()).readConfigs()).at(-1)!;
    return { anchor: encodeAnchor(config), ...restartsOf(config) };
  }

  /**
   * Checks that today's chain extends an earlier result of `checkpoint`, or still has the transaction of a `proof`.
   * The `policy` that was kept with the file shows that it is genuine, if a restore has lost its keys.
   */
  async verifySince(checkpointOrProof: string, policy?: string): Promise<HistoryVerdict> {
    return checkHistory(await this.#openLog(), checkpointOrProof, policy);
  }

  /** The policy of this chain under which a file is valid. If there is none, the error has a `reason`. */
  async policyFor(checkpointOrProof: string): Promise<string> {
    return findPolicy(await this.#openLog(), checkpointOrProof);
  }

  /**
   * True if the chain still has the block of this `position` of a transaction. After an AbandonedBlockError, a follower
   * undoes its transactions back to the newest one for which that holds.
   */
  async isInChain(position: string): Promise<boolean> {
    const { known } = requirePosition(position);
    return this.header(known.number).then(
      ({ hash }) => hash === known.hash,
      onProblem({ 'no-such-block': false }),
    );
  }

  /** Proof of orderers that signed contradictory messages, from all orderers that respond. */
  async evidence(): Promise<Evidence[]> {
    return readEvidence(await this.#reader.open());
  }

  async block(
    name: BlockName,
    transactions: StreamOptions['transactions'] = 'ids',
  ): Promise<BlockJson> {
    return describeBlock(await readNamedBlock(await this.#reader.open(), name), transactions);
  }

  /** Header and certificate of a block. */
  async header(name: BlockName): Promise<HeaderJson> {
    const reader = await this.#reader.open();
    if (name === 'latest') return readLatestHeader(reader);
    const fixed = name === 'oldest' ? await findOldest(reader) : name;
    return reader.askOne((turn) => readHeader(reader, turn, fixed));
  }

  /** The block as stored: common.Block. */
  async blockBytes(name: BlockName): Promise<Uint8Array> {
    return (await readNamedBlock(await this.#reader.open(), name)).bytes;
  }

  /** Stored blocks from a number on, as many as fit into one response (1,000, or about 4 MiB). */
  async storedBlocks(from: number): Promise<Uint8Array[]> {
    const reader = await this.#reader.open();
    const blocks = await reader.askOne((turn) => reader.trustedChain.readBlocks(turn, from, 1000));
    return blocks.map(({ bytes }) => bytes);
  }

  /**
   * Yields blocks in order without gaps, then new ones as they are certified. Continues at another
   * orderer when a stream ends or stalls, and after a pause when none responds. To verify a block,
   * it reads the envelopes, whatever `transactions` says.
   */
  blocks(options: StreamOptions = {}): AsyncGenerator<BlockJson, void, void> {
    return streamBlocks(this.#reader, options);
  }

  /** Like `blocks`, with only headers and certificates, and the whole of each config block. */
  headers(
    options: Omit<StreamOptions, 'transactions'> = {},
  ): AsyncGenerator<HeaderEventJson, void, void> {
    return streamHeaders(this.#reader, options);
  }

  /**
   * Yields the transactions of the chain in order, then new ones. An application that stores the `position` of a
   * transaction with its effects processes each one once.
   * Throws an AbandonedBlockError if the chain no longer has the block of the position.
   */
  transactionStream(
    options: TransactionStreamOptions = {},
  ): AsyncGenerator<VerifiedTransaction, void, void> {
    return streamTransactions(this.#reader, options);
  }

  /** The two ends of the chain. */
  async chain(): Promise<ChainJson> {
    return describeChain(await this.#reader.open());
  }

  /** What the first orderer that responds says about itself and its connections. Nothing can verify that. */
  cluster(): Promise<ClusterJson> {
    const reader = this.#reader;
    return reader.askOne(async (turn) => parseJson((await reader.get(turn, 'cluster')).body));
  }

  async #openLog(): Promise<LogReader> {
    return new LogReader(await this.#reader.open());
  }
}
