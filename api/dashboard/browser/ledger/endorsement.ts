/** Reads what a transaction of Fabric's type ENDORSER_TRANSACTION does: peer.Transaction. */

import { type Creator, describeCreator } from '../../../../ledger/creator.ts';
import { portableCrypto } from '../../../../ledger/crypto/portable.ts';
import { fromUtf8, getBytes, getRepeatedBytes, getUint } from '../../../../ledger/protobuf.ts';
import { proto } from '../../../../ledger/protobuf-fields.ts';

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

/** The field at the end of a path of field numbers. */
const descend = (message: Uint8Array, ...path: readonly number[]): Uint8Array =>
  path.reduce((parent, number) => getBytes(parent, number), message);

/** Empty if the data is something else: orderers do not check it. */
export function readChaincodeActions(data: Uint8Array): ChaincodeAction[] {
  return getRepeatedBytes(data, proto.Transaction.actions)
    .map((action) => readAction(getBytes(action, proto.TransactionAction.payload)))
    .filter(({ chaincode }) => chaincode !== '');
}

/** peer.ChaincodeActionPayload */
function readAction(payload: Uint8Array): ChaincodeAction {
  const chaincodeSpec = descend(
    payload,
    proto.ChaincodeActionPayload.chaincodeProposalPayload,
    proto.ChaincodeProposalPayload.input,
    proto.ChaincodeInvocationSpec.chaincodeSpec,
  );
  const endorsedAction = getBytes(payload, proto.ChaincodeActionPayload.action);
  const chaincodeAction = descend(
    endorsedAction,
    proto.ChaincodeEndorsedAction.proposalResponsePayload,
    proto.ProposalResponsePayload.extension,
  );
  const response = getBytes(chaincodeAction, proto.ChaincodeAction.response);
  return {
    chaincode:
      fromUtf8(descend(chaincodeSpec, proto.ChaincodeSpec.chaincodeId, proto.ChaincodeID.name)) ||
      fromUtf8(descend(chaincodeAction, proto.ChaincodeAction.chaincodeId, proto.ChaincodeID.name)),
    inputs: getRepeatedBytes(
      getBytes(chaincodeSpec, proto.ChaincodeSpec.input),
      proto.ChaincodeInput.args,
    ),
    status: getUint(response, proto.Response.status),
    result: getBytes(response, proto.Response.payload),
    event: fromUtf8(
      descend(chaincodeAction, proto.ChaincodeAction.events, proto.ChaincodeEvent.eventName),
    ),
    endorsers: getRepeatedBytes(endorsedAction, proto.ChaincodeEndorsedAction.endorsements).map(
      (item) => describeCreator(portableCrypto.sha256, getBytes(item, proto.Endorsement.endorser)),
    ),
    keys: getRepeatedBytes(
      getBytes(chaincodeAction, proto.ChaincodeAction.results),
      proto.TxReadWriteSet.nsRwset,
    ).flatMap(readKeys),
  };
}

/** rwset.NsReadWriteSet, without range queries and private data. */
function readKeys(namespaceSet: Uint8Array): KeyAccess[] {
  const namespace = fromUtf8(getBytes(namespaceSet, proto.NsReadWriteSet.namespace));
  const set = getBytes(namespaceSet, proto.NsReadWriteSet.rwset);
  const reads = getRepeatedBytes(set, proto.KVRWSet.reads).map((read): KeyAccess => {
    const [version] = getRepeatedBytes(read, proto.KVRead.version);
    const value = version
      ? `of block ${getUint(version, proto.Version.blockNum)}, index ${getUint(version, proto.Version.txNum)}`
      : 'absent';
    return { namespace, key: fromUtf8(getBytes(read, proto.KVRead.key)), kind: 'read', value };
  });
  const writes = getRepeatedBytes(set, proto.KVRWSet.writes).map((write): KeyAccess => {
    const kind = getUint(write, proto.KVWrite.isDelete) === 0 ? 'write' : 'delete';
    const key = fromUtf8(getBytes(write, proto.KVWrite.key));
    return { namespace, key, kind, value: getBytes(write, proto.KVWrite.value) };
  });
  return [...reads, ...writes];
}
