/** Reads an envelope in the browser, so that a page shows only what these bytes say. */

import { readContent } from '../../api/formats/envelope-content.ts';
import type { CreatorJson } from '../../api/formats/json-types.ts';
import { describeCreator } from '../../ledger/creator.ts';
import { portableCrypto } from '../../ledger/crypto/portable.ts';
import { type Fields, readMessage } from '../../ledger/protobuf-messages.ts';

export type DecodedTransaction = ReturnType<typeof decodeTransaction>;

export const describeIdentity = (identity: Uint8Array): CreatorJson =>
  describeCreator(portableCrypto.sha256, identity);

/** `actions` is empty unless Fabric's peers have endorsed the transaction. */
export function decodeTransaction(bytes: Uint8Array) {
  const { content, data } = readContent(bytes, describeIdentity);
  const actions = content.type === 'ENDORSER_TRANSACTION' ? readChaincodeActions(data) : [];
  return { ...content, data, actions };
}

export type ChaincodeAction = ReturnType<typeof readAction>;

/** What a transaction of Fabric's type ENDORSER_TRANSACTION does (peer.Transaction). Empty if the data is something else: orderers do not check it. */
function readChaincodeActions(data: Uint8Array): ChaincodeAction[] {
  const { actions } = readMessage('Transaction', data);
  return actions
    .map(({ payload }) => readAction(payload))
    .filter(({ chaincode }) => chaincode !== '');
}

function readAction(payload: Fields<'ChaincodeActionPayload'>) {
  const { chaincodeSpec } = payload.chaincodeProposalPayload.input;
  const { proposalResponsePayload, endorsements } = payload.action;
  const { results, events, response, chaincodeId } = proposalResponsePayload.extension;
  return {
    chaincode: chaincodeSpec.chaincodeId.name || chaincodeId.name,
    /** The first one is the function, by convention. */
    inputs: chaincodeSpec.input.args,
    status: response.status,
    result: response.payload,
    event: events.eventName,
    endorsers: endorsements.map(({ endorser }) => describeIdentity(endorser)),
    keys: results.nsRwset.flatMap(readKeys),
  };
}

/** Without range queries and private data. The value of a read is a text, which names the version that was read. */
function readKeys({ namespace, rwset }: Fields<'NsReadWriteSet'>) {
  const reads = rwset.reads.map(({ key, version: [version] }) => {
    const value = version ? `of block ${version.blockNum}, index ${version.txNum}` : 'absent';
    return { namespace, key, kind: 'read', value };
  });
  const writes = rwset.writes.map(({ key, isDelete, value }) => {
    const kind = isDelete === 0 ? 'write' : 'delete';
    return { namespace, key, kind, value };
  });
  return [...reads, ...writes];
}
