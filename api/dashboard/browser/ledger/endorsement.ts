/** Reads what a transaction of Fabric's type ENDORSER_TRANSACTION does: peer.Transaction. */

import { type Creator, describeCreator } from '../../../../ledger/creator.ts';
import { portableCrypto } from '../../../../ledger/crypto/portable.ts';
import { fromUtf8, getBytes, getRepeatedBytes, getUint } from '../../../../ledger/protobuf.ts';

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
  return getRepeatedBytes(data, 1)
    .map((action) => readAction(getBytes(action, 2)))
    .filter(({ chaincode }) => chaincode !== '');
}

/** peer.ChaincodeActionPayload */
function readAction(payload: Uint8Array): ChaincodeAction {
  const chaincodeSpec = descend(payload, 1, 1, 1);
  const endorsedAction = getBytes(payload, 2);
  const chaincodeAction = descend(endorsedAction, 1, 2);
  const response = getBytes(chaincodeAction, 3);
  return {
    chaincode: fromUtf8(descend(chaincodeSpec, 2, 2)) || fromUtf8(descend(chaincodeAction, 4, 2)),
    inputs: getRepeatedBytes(getBytes(chaincodeSpec, 3), 1),
    status: getUint(response, 1),
    result: getBytes(response, 3),
    event: fromUtf8(descend(chaincodeAction, 2, 3)),
    endorsers: getRepeatedBytes(endorsedAction, 2).map((item) =>
      describeCreator(portableCrypto.sha256, getBytes(item, 1)),
    ),
    keys: getRepeatedBytes(getBytes(chaincodeAction, 1), 2).flatMap(readKeys),
  };
}

/** rwset.NsReadWriteSet, without range queries and private data. */
function readKeys(namespaceSet: Uint8Array): KeyAccess[] {
  const namespace = fromUtf8(getBytes(namespaceSet, 1));
  const set = getBytes(namespaceSet, 2);
  const keyOf = (item: Uint8Array) => fromUtf8(getBytes(item, 1));
  const reads = getRepeatedBytes(set, 1).map((read): KeyAccess => {
    const [version] = getRepeatedBytes(read, 2);
    const value = version
      ? `of block ${getUint(version, 1)}, index ${getUint(version, 2)}`
      : 'absent';
    return { namespace, key: keyOf(read), kind: 'read', value };
  });
  const writes = getRepeatedBytes(set, 3).map((write): KeyAccess => {
    const kind = getUint(write, 2) === 0 ? 'write' : 'delete';
    return { namespace, key: keyOf(write), kind, value: getBytes(write, 3) };
  });
  return [...reads, ...writes];
}
