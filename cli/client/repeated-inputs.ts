/**
 * Lets `verbatim submit --idempotency-key` repeat its input without doubling it. Nothing is stored for
 * that: the nonce of a transaction follows from the key and the position of its input, so a repeat has
 * the id of the first transaction. A repeat has another timestamp and signature, so the orderers report a
 * conflict and name the place of the first one. The data there shows whether the input is the same.
 */

import { writerNonceOf } from '../../api/formats/idempotency-keys.ts';
import type { ItemJson } from '../../api/formats/json-types.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import type { Input } from './envelopes.ts';

export type Result = Omit<ItemJson, 'index'>;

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
