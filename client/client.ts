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
} from '../api/formats/json-types.ts';
import { encodeAnchor } from '../ledger/verify/anchor.ts';
import type { Evidence } from '../ledger/verify/evidence.ts';
import type { Receipt } from '../ledger/verify/receipt.ts';
import { type Restarted, restartsOf } from '../ledger/verify/restarts.ts';
import { formatProof, parseProof } from '../proofs/proof.ts';
import { type BlockName, encodeBlockName, requirePosition, toDataBytes } from './arguments.ts';
import { asBytes, Reader } from './ask/reader.ts';
import type { StreamOptions } from './follow/block-stream.ts';
import {
  streamBlocks,
  streamHeaders,
  streamTransactions,
  type TransactionStreamOptions,
} from './follow/streams.ts';
import type { ClientOptions } from './options.ts';
import { findOldest, readLatestHeader, readNamedBlock } from './read/chain-ends.ts';
import { readEvidence } from './read/evidence-lists.ts';
import { checkHistory, findPolicy, type HistoryVerdict } from './read/history-check.ts';
import { LogReader } from './read/log-reader.ts';
import { findByKey, type KeyQuery, type ProvenTransaction, prove } from './read/prover.ts';
import { describeBlock } from './read/transaction-json.ts';
import { listUnverified, listVerified, type TransactionQuery } from './read/transaction-lists.ts';
import { readEnvelope, readHeader, readReceipt, readTransaction } from './read/verified-reads.ts';
import { onProblem, parseJson } from './transport/request.ts';
import { fetchStoredBlocks } from './transport/stored-blocks.ts';
import type { VerifiedTransaction } from './verify/chain-verifier.ts';
import { type DataOptions, DataSubmitter } from './write/data-submission.ts';
import {
  type SubmitOptions,
  submitEnvelope,
  submitEnvelopes,
} from './write/envelope-submission.ts';
import { type ProvenSubmission, submitAndProve } from './write/proven-submission.ts';

/** For the sidecar, which needs whole verified blocks. The package does not export it. */
export let readerOf: (client: Client) => Reader;

/**
 * All methods throw a ProblemError if the request is rejected, and an AggregateError if no orderer
 * returns a valid response. The error of a submission that may be ordered nevertheless has the member
 * `outcome: 'unknown'`.
 */
export class Client {
  readonly #reader: Reader;
  readonly #log: LogReader;
  readonly #submitter: DataSubmitter;

  static {
    readerOf = (client) => client.#reader;
  }

  constructor(options: ClientOptions) {
    this.#reader = new Reader(options);
    this.#log = new LogReader(this.#reader);
    this.#submitter = new DataSubmitter(this.#reader);
  }

  /** Submits one signed envelope (common.Envelope). With `trust`, the place of a certified one is confirmed. */
  submit(envelope: Uint8Array, options: SubmitOptions = {}): Promise<TransactionJson> {
    return submitEnvelope(this.#reader, envelope, options);
  }

  /**
   * Submits signed envelopes in one request. The results are in the same order. Envelopes that an
   * orderer refuses go to the next one, as with `submit`. With `trust`, an envelope is also a `duplicate` if its creator
   * has signed the same data with the same nonce before.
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
   * certainly not accepted. Without an idempotency key it throws after a timeout or a lost connection,
   * because then the data may have been accepted.
   */
  async submitData(
    content: Uint8Array | string,
    options: DataOptions = {},
  ): Promise<TransactionJson> {
    return (await this.#submitter.submit(toDataBytes(content), options))[0];
  }

  /**
   * Signs and submits data, and returns its transaction once that is certified and proved. It needs `trust`. With an
   * `idempotencyKey`, the call can be repeated at any time: it then returns the first transaction as a `duplicate`, or
   * throws the ProblemError `idempotency-conflict` if that has other data.
   */
  async submitAndProve(
    submission: ProvenSubmission,
  ): Promise<ProvenTransaction & { readonly duplicate: boolean }> {
    return submitAndProve(this.#reader, this.#submitter, submission);
  }

  /**
   * The certified transaction that was submitted with this key, with its data and its proof. It needs `trust`, and throws
   * the ProblemError `no-such-transaction` if there is none.
   */
  async findByKey(query: KeyQuery): Promise<ProvenTransaction> {
    return findByKey(this.#reader, query);
  }

  /** Like `findByKey`, for an ID. */
  async prove(id: string): Promise<ProvenTransaction> {
    return prove(this.#reader, id);
  }

  /**
   * With `decode`, a certified transaction has its `data`, `type` and `creator`. In `json`, a number that JavaScript would
   * round is a string with the submitted digits.
   */
  async transaction(id: string, decode?: 'base64' | 'text' | 'json'): Promise<TransactionJson> {
    if (this.#reader.chain) return readTransaction(this.#reader, id, decode);
    return this.#getJson(
      `transactions/${id}${decode === undefined ? '' : `?decode=${decode}`}`,
      decode,
    );
  }

  /**
   * Yields the certified transactions that match, by default from the oldest to the newest. With `trust`, they are
   * taken from verified blocks. Otherwise a faulty one can forge some, and leave some out.
   */
  async *transactions(
    query: TransactionQuery = {},
  ): AsyncGenerator<ListedTransactionJson, void, void> {
    yield* (this.#reader.chain ? listVerified : listUnverified)(this.#reader, query);
  }

  async envelope(id: string): Promise<Uint8Array> {
    return this.#reader.chain
      ? readEnvelope(this.#reader, id)
      : this.#getBytes(`transactions/${id}`);
  }

  /** With `trust`, an invalid receipt counts as a failed request, and the next orderer is tried. */
  async receipt(id: string): Promise<Receipt> {
    if (!this.#reader.chain) return this.#getJson(`transactions/${id}/receipt`);
    return this.#reader.askOne((turn) => readReceipt(this.#reader, turn, id));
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
    return this.#log.readWitnessRequest(oldSize);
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
  async isInChain(position: string): Promise<boolean> {
    const { known } = requirePosition(position);
    return this.header(known.number).then(
      ({ hash }) => hash === known.hash,
      onProblem({ 'no-such-block': false }),
    );
  }

  /**
   * Proof of orderers that signed contradictory messages, from all orderers that respond. With `trust`, each
   * item is verified. Otherwise a faulty orderer can add false ones: check each with `verbatim verify evidence`.
   */
  evidence(): Promise<Evidence[]> {
    return readEvidence(this.#reader);
  }

  /** With `none` and without `trust`, the orderer does not read the block. */
  async block(
    name: BlockName,
    transactions: StreamOptions['transactions'] = 'ids',
  ): Promise<BlockJson> {
    if (this.#reader.chain)
      return describeBlock(await readNamedBlock(this.#reader, name), transactions);
    return this.#getJson(`blocks/${encodeBlockName(name)}?transactions=${transactions}`);
  }

  /** Header and certificate of a block. */
  async header(name: BlockName): Promise<HeaderJson> {
    const reader = this.#reader;
    if (!reader.chain) return this.#getJson(`blocks/${encodeBlockName(name)}/header`);
    if (name === 'latest') return readLatestHeader(reader);
    const fixed = name === 'oldest' ? await findOldest(reader) : name;
    return reader.askOne((turn) => readHeader(reader, turn, fixed));
  }

  /** The block as stored: common.Block. `ChainVerifier` verifies it. */
  async blockBytes(name: BlockName): Promise<Uint8Array> {
    if (this.#reader.chain) return (await readNamedBlock(this.#reader, name)).bytes;
    return this.#getBytes(`blocks/${encodeBlockName(name)}`);
  }

  /** Stored blocks from a number on, as many as fit into one response (1,000, or about 4 MiB). */
  async storedBlocks(from: number): Promise<Uint8Array[]> {
    const { chain, fetch } = this.#reader;
    return this.#reader.askOne(async (turn) =>
      chain
        ? (await chain.readBlocks(turn, from, 1000)).map(({ bytes }) => bytes)
        : fetchStoredBlocks(turn.source, from, { fetch, countMax: 1000, signal: turn.signal }),
    );
  }

  /**
   * Yields blocks in order without gaps, then new ones as they are certified. Continues at another
   * orderer when a stream ends or stalls, and after a pause when none responds. With `trust`, it
   * verifies each block, and for that reads the envelopes, whatever `transactions` says.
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
   * Yields the transactions of verified blocks in order, then new ones. It needs the option `trust`. An
   * application that stores the `position` of a transaction with its effects processes each one once.
   * Throws an AbandonedBlockError if the chain no longer has the block of the position.
   */
  transactionStream(
    options: TransactionStreamOptions = {},
  ): AsyncGenerator<VerifiedTransaction, void, void> {
    return streamTransactions(this.#reader, options);
  }

  /** What one orderer says about its chain. It is not verified, even with `trust`; `header('latest')` is. */
  chain(): Promise<ChainJson> {
    return this.#getJson('chain');
  }

  /** What one orderer says about itself and the others. It is not verified, even with `trust`. */
  cluster(): Promise<ClusterJson> {
    return this.#getJson('cluster');
  }

  /** Believes the first orderer that responds. */
  #getJson<T>(path: string, decode?: string): Promise<T> {
    return this.#reader.askOne(async (turn) =>
      parseJson<T>((await this.#reader.get(turn, path)).body, decode),
    );
  }

  /** Believes the first orderer that responds. */
  #getBytes(path: string): Promise<Uint8Array> {
    return this.#reader.askOne(async (turn) => (await this.#reader.get(turn, path, asBytes)).body);
  }
}
