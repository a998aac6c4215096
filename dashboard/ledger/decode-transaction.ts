/** Reads an envelope in the browser, so that a page shows only what these bytes say. */

import { readContent } from '../../api/formats/envelope-content.ts';
import type { CreatorJson } from '../../api/formats/json-types.ts';
import { toHex } from '../../base/text.ts';
import { describeCreator } from '../../ledger/creator.ts';
import { portableCrypto } from '../../ledger/crypto/portable.ts';
import { computeEnvelopeId } from '../../ledger/envelope.ts';
import { readChaincodeActions } from './endorsement.ts';

export type DecodedTransaction = ReturnType<typeof decodeTransaction>;

export const describeIdentity = (identity: Uint8Array): CreatorJson =>
  describeCreator(portableCrypto.sha256, identity);

/** `actions` is empty unless Fabric's peers have endorsed the transaction. */
export function decodeTransaction(bytes: Uint8Array) {
  const { content, data } = readContent(bytes, describeIdentity);
  const actions = content.type === 'ENDORSER_TRANSACTION' ? readChaincodeActions(data) : [];
  return { ...content, data, actions };
}

/** The row that a correct orderer lists for this envelope. */
export function summariseTransaction(bytes: Uint8Array, index: number) {
  const id = toHex(computeEnvelopeId(portableCrypto.sha256, bytes));
  return { id, index, ...readContent(bytes, describeIdentity).content };
}
