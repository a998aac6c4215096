/**
 * Lets `verbatim submit --idempotency-key` repeat its input without doubling it. Nothing is stored for
 * that: the nonce of a transaction follows from the key and the position of its input, so a repeat has
 * the id of the first transaction. A repeat has another timestamp and signature, so the orderers report a
 * conflict and name the place of the first one. The data there shows whether the input is the same.
 */

import { writerNonceOf } from '../../api/formats/idempotency-keys.ts';
import type { ItemJson, PlaceJson } from '../../api/formats/json-types.ts';
import { toHex } from '../../base/text.ts';
import type { Client } from '../../client/client.ts';
import { isPruned } from '../../client/light/source.ts';
import { parseBlock } from '../../ledger/block.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { computeEnvelopeId, headerViews } from '../../ledger/envelope.ts';
import { empty, equalBytes, getBytes } from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';
import { isAccessDenied } from './chain-survey.ts';
import { findProblem, requestFailure } from './connection.ts';
import type { Input } from './envelopes.ts';

export type Result = Omit<ItemJson, 'index'>;

export const nonceOf = (key: string, { fileIndex, line }: Input): Uint8Array =>
  writerNonceOf(nodeCrypto.sha256, key, fileIndex, line);

/** A command that follows a file makes a new check for each group of lines, and warns once. */
const warnedClients = new WeakSet<object>();

export class ResultCheck {
  readonly #client: Pick<Client, 'blockBytes'>;
  /** Neighbouring inputs are mostly in the same block. */
  #last:
    | { readonly number: string; readonly envelopes: Promise<readonly Uint8Array[]> }
    | undefined;

  constructor(client: Pick<Client, 'blockBytes'>) {
    this.#client = client;
  }

  /** Turns a conflict with an earlier run into a duplicate if that had the same data. Other results stay. */
  async resolve(result: Result, data: Uint8Array): Promise<Result> {
    const { problem, ...first } = result;
    if (problem?.code !== 'identity-conflict') return result;
    if (first.block === undefined) return uncompared(first, 'It is in no block yet.');
    let firstData: Uint8Array;
    try {
      firstData = await this.#readData(first.id, first.block);
    } catch (error) {
      return uncompared(first, (requestFailure(error) as Error).message);
    }
    if (equalBytes(firstData, data)) return { ...first, status: 200, duplicate: true };
    const detail = `Transaction ${first.id} was submitted with this key at this position, and has other data.`;
    return { ...first, problem: { code: 'idempotency-conflict', detail } };
  }

  /**
   * Compares a certified result with its block, because a client believes the place that its only orderer names.
   * A refusal to send the block only causes a warning: it may be pruned, and a listed writer needs no right to read.
   */
  async verifyPlace(result: Result, data: Uint8Array): Promise<Result> {
    const { id = '', status, block } = result;
    if (status !== 200) return result;
    let why = 'The block has other data.';
    try {
      if (block && equalBytes(await this.#readData(id, block), data)) return result;
    } catch (error) {
      why = (requestFailure(error) as Error).message;
      const problem = findProblem(error);
      if (isAccessDenied(problem) || isPruned(problem)) {
        if (!warnedClients.has(this.#client))
          console.error(
            'The places are not proved, because the only orderer refuses to send a block.',
          );
        warnedClients.add(this.#client);
        return result;
      }
    }
    const detail = `The outcome is unknown: no certified block shows the transaction. ${why}`;
    return { id, status: 503, problem: { code: 'catching-up', detail, outcome: 'unknown' } };
  }

  async #readData(id: string | undefined, { number, index }: PlaceJson): Promise<Uint8Array> {
    if (this.#last?.number !== number) this.#last = { number, envelopes: this.#readBlock(number) };
    const envelope = (await this.#last.envelopes)[index] ?? empty;
    const headers = headerViews(getBytes(envelope, proto.Envelope.payload));
    if (headers !== undefined && toHex(computeEnvelopeId(nodeCrypto.sha256, envelope)) === id)
      return headers.data;
    throw new Error('It is not at the place that an orderer has named.');
  }

  async #readBlock(number: string): Promise<readonly Uint8Array[]> {
    return parseBlock(await this.#client.blockBytes(number))?.data ?? [];
  }
}

/** In the form in which an orderer reports an unknown outcome. */
function uncompared(first: Result, why: string): Result {
  const detail = `A transaction was submitted with this key at this position, and cannot be compared with the data. ${why}`;
  return { ...first, status: 503, problem: { code: 'catching-up', detail, outcome: 'unknown' } };
}
