/** Reads what a transaction of Fabric's type ENDORSER_TRANSACTION does: peer.Transaction. */

import { type Creator, describeCreator } from '../../ledger/creator.ts';
import { portableCrypto } from '../../ledger/crypto/portable.ts';
import { type Fields, readMessage } from '../../ledger/protobuf-messages.ts';

export type KeyAccess = {
  readonly namespace: string;
  readonly key: string;
  readonly kind: 'read' | 'write' | 'delete';
  /** The value of a write; for a read, the block and index of the version that was read. */
  readonly value: Uint8Array | string;
};

export type ChaincodeAction = {
  readonly chaincode: string;
  /** The first one is the function, by convention. */
  readonly inputs: readonly Uint8Array[];
  readonly status: number;
  readonly result: Uint8Array;
  readonly event: string;
  readonly endorsers: readonly Creator[];
  readonly keys: readonly KeyAccess[];
};

/** Empty if the data is something else: orderers do not check it. */
export function readChaincodeActions(data: Uint8Array): ChaincodeAction[] {
  const { actions } = readMessage('Transaction', data);
  return actions
    .map(({ payload }) => readAction(payload))
    .filter(({ chaincode }) => chaincode !== '');
}

function readAction(payload: Fields<'ChaincodeActionPayload'>): ChaincodeAction {
  const { chaincodeSpec } = payload.chaincodeProposalPayload.input;
  const { proposalResponsePayload, endorsements } = payload.action;
  const { results, events, response, chaincodeId } = proposalResponsePayload.extension;
  return {
    chaincode: chaincodeSpec.chaincodeId.name || chaincodeId.name,
    inputs: chaincodeSpec.input.args,
    status: response.status,
    result: response.payload,
    event: events.eventName,
    endorsers: endorsements.map(({ endorser }) => describeCreator(portableCrypto.sha256, endorser)),
    keys: results.nsRwset.flatMap(readKeys),
  };
}

/** Without range queries and private data. */
function readKeys({ namespace, rwset }: Fields<'NsReadWriteSet'>): KeyAccess[] {
  const reads = rwset.reads.map(({ key, version: [version] }): KeyAccess => {
    const value = version ? `of block ${version.blockNum}, index ${version.txNum}` : 'absent';
    return { namespace, key, kind: 'read', value };
  });
  const writes = rwset.writes.map(({ key, isDelete, value }): KeyAccess => {
    const kind = isDelete === 0 ? 'write' : 'delete';
    return { namespace, key, kind, value };
  });
  return [...reads, ...writes];
}
