/** Reads an envelope in the browser, so that a page shows only what these bytes say. */

import { describeCreator, headerTypeNames } from '../../../../ledger/creator.ts';
import { portableCrypto } from '../../../../ledger/crypto/portable.ts';
import { computeEnvelopeId, headerTypes, parseHeaders } from '../../../../ledger/envelope.ts';
import { empty, getBytes } from '../../../../ledger/protobuf.ts';
import { proto } from '../../../../ledger/protobuf-fields.ts';
import { toHex } from '../../../../ledger/text.ts';
import type { ContentJson, CreatorJson, ListedTransactionJson } from '../../../json-types.ts';
import { type ChaincodeAction, readChaincodeActions } from './endorsement.ts';

export type DecodedTransaction = ContentJson & {
  readonly data: Uint8Array;
  /** Empty unless Fabric's peers have endorsed the transaction. */
  readonly actions: readonly ChaincodeAction[];
};

/** The last millisecond of the year 9999: RFC 3339 has no later time. */
const timeMsMax = 253_402_300_799_999;

export const describeIdentity = (identity: Uint8Array): CreatorJson =>
  describeCreator(portableCrypto.sha256, identity);

/** Gives the same values as the API, also for an envelope that cannot be parsed. */
export function decodeTransaction(bytes: Uint8Array): DecodedTransaction {
  // Not `parseEnvelope`: the envelope of block 0 has no signature.
  const {
    type = -1,
    creator = empty,
    timestampMs = 0,
    data = empty,
  } = parseHeaders(getBytes(bytes, proto.Envelope.payload)) ?? {};
  const hasTime = timestampMs > 0 && timestampMs <= timeMsMax;
  return {
    type: headerTypeNames[type] ?? 'UNKNOWN',
    creator: describeIdentity(creator),
    time: hasTime ? new Date(timestampMs).toISOString() : null,
    size: bytes.length,
    data,
    actions: type === headerTypes.endorserTransaction ? readChaincodeActions(data) : [],
  };
}

/** The row that a correct orderer lists for this envelope. */
export function summariseTransaction(bytes: Uint8Array, index: number): ListedTransactionJson {
  const { type, creator, time, size } = decodeTransaction(bytes);
  const id = toHex(computeEnvelopeId(portableCrypto.sha256, bytes));
  return { id, index, type, creator, time, size };
}
