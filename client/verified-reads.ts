/** The reads of a client with `trust`. A response that is false, or not the requested one, counts as none. */
import { matchesFilter } from '../api/formats/envelope-content.ts';
import { dropUnknown } from '../api/formats/json-schema.ts';
import type {
  BlockJson,
  HeaderJson,
  ListedTransactionJson,
  TransactionJson,
} from '../api/formats/json-types.ts';
import * as schemas from '../api/formats/json-types.ts';
import { anySignal } from '../base/signals.ts';
import { parseRawDataBlock } from '../ledger/block.ts';
import { equalBytes } from '../ledger/protobuf.ts';
import { type BlockName, encodeBlockName } from './arguments.ts';
import { agreeOnItems } from './ask-all.ts';
import type { StreamOptions } from './block-stream.ts';
import type { VerifiedHeader } from './chain-verifier.ts';
import type { CurrentChain, StoredBlock } from './current-chain.ts';
import { type Attempt, hedgedRequest } from './hedged-request.ts';
import { OrdererRanking } from './orderer-ranking.ts';
import { asBytes, type Read, type Requester } from './reader.ts';
import { parseJson, ResponseError, rejectedResponse, totalFailure } from './request.ts';
import { withDetail } from './streams.ts';
import {
  blockNumberOf,
  checkFirstOfTime,
  describeContent,
  describeListed,
  readPlace,
  verifyHeader,
} from './transaction-json.ts';
import type { TransactionQuery } from './transaction-lists.ts';

export class VerifiedRequests {
  readonly #chain: CurrentChain;
  readonly #requester: Requester;

  constructor(chain: CurrentChain, requester: Requester) {
    this.#chain = chain;
    this.#requester = requester;
  }

  /** Only the envelopes prove the ids and the count. */
  block(name: BlockName, detail: StreamOptions['transactions']): Promise<BlockJson> {
    return this.#readNamed(name, '?transactions=full', async ({ body }) => {
      const block = parseJson<BlockJson>(body);
      const verified = await this.#chain.verify(blockNumberOf(block), (each) =>
        each.verifyBlock(block),
      );
      return [verified, withDetail(block, detail)];
    });
  }

  header(name: BlockName): Promise<HeaderJson> {
    return this.#readNamed(name, '/header', async ({ body }, orderer, signal) => {
      const header = parseJson<HeaderJson>(body);
      return [
        await verifyHeader(this.#chain, orderer, header, signal),
        dropUnknown(schemas.header, header),
      ];
    });
  }

  blockBytes(name: BlockName): Promise<Uint8Array> {
    const read: Read<[VerifiedHeader, Uint8Array]> = async ({ body }) => {
      const number = parseRawDataBlock(body)?.header.number ?? 0;
      return [await this.#chain.verify(number, (each) => each.verifyBlock(body)), body];
    };
    return this.#readNamed(name, '', read, asBytes);
  }

  async #readNamed<T>(
    name: BlockName,
    suffix: string,
    read: Read<[VerifiedHeader, T]>,
    content = {},
  ): Promise<T> {
    const { ranking } = this.#requester;
    const isEnd = name === 'latest' || name === 'oldest';
    const end =
      isEnd && ranking.orderers.length > 1 ? await this.#requester.askNumber(name) : undefined;
    const isNamed = ({ number, hash }: VerifiedHeader): boolean => {
      if (!isEnd) return name === hash || `${name}` === `${number}`;
      return end === undefined || (name === 'latest' ? number >= end : number <= end);
    };
    const check: Read<T> = async (response, orderer, signal) => {
      const [verified, value] = await read(response, orderer, signal);
      if (`${name}`.includes(':'))
        await checkFirstOfTime(this.#chain, orderer, verified, new Date(name), signal);
      else if (!isNamed(verified))
        throw rejectedResponse('unproven', `block ${verified.number} is not block ${name}`);
      return value;
    };
    return this.#requester.request(`blocks/${encodeBlockName(name)}${suffix}`, content, check);
  }

  /**
   * Nothing proves an earlier stage than `certified`, and only one orderer may know of it. So that answer counts
   * only after the others were asked for a later one.
   */
  async transaction(
    path: string,
    id: string,
    decode: TransactionQuery['decode'],
  ): Promise<TransactionJson> {
    const pending = new Set<string>();
    let isFirst = true;
    const read: Read<TransactionJson> = async ({ body }, orderer, signal) => {
      const { status, block } = Object(parseJson(body)) as TransactionJson;
      if (status === 'admitted' || status === 'decided') {
        pending.add(orderer);
        if (isFirst || pending.size >= this.#requester.ranking.witnessCount)
          return { id, status, ...(block && { block }) };
        throw new ResponseError('the transaction is not certified');
      }
      const { envelope, place } = await readPlace(this.#chain, orderer, id, block, signal);
      return {
        id,
        status: 'certified',
        block: place,
        ...(decode && describeContent(this.#chain, envelope, decode)),
      };
    };
    const first = await this.#requester.request(path, {}, read);
    isFirst = false;
    return first.status === 'certified'
      ? first
      : this.#requester.tryEach(path, read).catch(() => first);
  }

  /** The id covers only creator and nonce, so the block has to show the rest. */
  envelope(id: string): Promise<Uint8Array> {
    const path = `transactions/${id}`;
    const read: Read<Uint8Array> = async ({ body }, orderer, signal) => {
      const { block } = await this.transaction(path, id, undefined);
      const { envelope } = await readPlace(this.#chain, orderer, id, block, signal);
      if (equalBytes(body, envelope)) return body;
      throw rejectedResponse('forged', 'the envelope is not the one in the block');
    };
    return this.#requester.request(path, asBytes, read);
  }

  /** If the list depends on one orderer, each item is taken from the verified block that it names. */
  async *transactions(query: TransactionQuery): AsyncGenerator<ListedTransactionJson, void, void> {
    const { archive } = this.#requester;
    if (archive === undefined) return yield* this.#listAtAll(query);
    const isPruned = (await this.#findOldestShared()) > 0;
    const items = isPruned ? this.#listAt(archive, query) : this.#listAtAll(query);
    try {
      yield* this.#takeFromBlocks(items, query);
    } catch (error) {
      throw error instanceof ResponseError ? totalFailure('the list is false', [error]) : error;
    }
  }

  /** The oldest block that enough orderers have not pruned. */
  async #findOldestShared(): Promise<number> {
    const confirmable = await this.#requester.askNumber('oldest', {}, 'high');
    return confirmable === 0 || (await this.#chain.mayBePruned())
      ? confirmable
      : this.#requester.askNumber('oldest');
  }

  #listAt(orderer: string, query: TransactionQuery) {
    const { defaultSilenceMs } = this.#requester.ranking;
    return this.#requester.list(query, new OrdererRanking([orderer], defaultSilenceMs));
  }

  /** Both ends of the list are fixed first, because orderers differ in the blocks that they have. */
  async *#listAtAll(query: TransactionQuery) {
    const requester = this.#requester;
    const { ranking } = requester;
    const [first, last] = query.order === 'desc' ? ['latest', 'oldest'] : ['oldest', 'latest'];
    const resolve = async (name: BlockName): Promise<BlockName> => {
      if (name === 'oldest') return this.#findOldestShared();
      return name === 'latest' ? requester.askNumber(name) : name;
    };
    const [from, until] = await Promise.all(
      [query.from ?? first, query.until ?? last].map(resolve),
    );
    const finished = new AbortController();
    const fixed = { ...query, from, until, signal: anySignal(query.signal, finished.signal) };
    const lists = ranking.orderers.map((orderer) => this.#listAt(orderer, fixed));
    try {
      yield* agreeOnItems(lists, ranking.witnessCount);
    } finally {
      finished.abort();
      query.signal?.throwIfAborted();
    }
  }

  async *#takeFromBlocks(items: AsyncIterable<ListedTransactionJson>, query: TransactionQuery) {
    const { ranking, retryMs } = this.#requester;
    let block: StoredBlock | undefined;
    let lastIndex = 0;
    const step = query.order === 'desc' ? -1 : 1;
    for await (const item of items) {
      const number = blockNumberOf(item?.block);
      if (block && step * (number - block.number || item.index - lastIndex) <= 0)
        throw new ResponseError('a transaction is repeated or out of order');
      lastIndex = item.index;
      const read: Attempt<StoredBlock> = (orderer, signal) =>
        this.#chain.readBlock(orderer, number, signal);
      if (block?.number !== number)
        block = await hedgedRequest(ranking, read, retryMs, query.signal);
      const listed = describeListed(this.#chain, block, item, query.decode);
      if (matchesFilter(listed, query)) yield listed;
    }
  }
}
