/** The calls of `orderer.AtomicBroadcast` that the load makes. */

import { isDuplicateAnswer } from '../../fabric/channels/order-result.ts';
import { encodeSeekRange } from '../../fabric/channels/seek-info.ts';
import { headerTypes } from '../../ledger/envelope.ts';
import { fromUtf8, getBytes, getRepeatedBytes, getUint } from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';
import { encodeMessage, type GrpcCall, type GrpcConnection } from '../harness/grpc-connection.ts';
import type { Envelopes } from './envelopes.ts';

const broadcastPath = '/orderer.AtomicBroadcast/Broadcast';
const deliverPath = '/orderer.AtomicBroadcast/Deliver';

/** A long stream gets further transactions in portions of at least this many. */
const portionMin = 128;

const isAccepted = (response: Uint8Array): boolean =>
  getUint(response, proto.BroadcastResponse.status) === 200;

/** Undefined if the transaction was accepted, now or before. */
function refusalIn(response: Uint8Array): string | undefined {
  if (isAccepted(response)) return undefined;
  const status = getUint(response, proto.BroadcastResponse.status);
  const info = fromUtf8(getBytes(response, proto.BroadcastResponse.info));
  return isDuplicateAnswer(info) ? undefined : `Broadcast answered ${status} ${info}`;
}

/** Sends one transaction on a new stream. Resolves with the reason if it was refused. */
export function broadcast(
  connection: GrpcConnection,
  message: Uint8Array,
): Promise<string | undefined> {
  return new Promise((resolve) => {
    const onResponse = (response: Uint8Array): void => {
      call.cancel();
      resolve(refusalIn(response));
    };
    const call = connection.call(broadcastPath, onResponse, resolve);
    call.write(message);
  });
}

/**
 * Sends each transaction on one long stream of each connection, until `isStopping`. A transaction is unanswered
 * until all have responded. Resolves when none is left.
 *
 * An orderer that lags may find a transaction ordered already, and ends its stream with that answer. It then gets a
 * new stream. The transactions that it has skipped are not repeated, because the others have them.
 */
export function broadcastOnStreams(
  connections: readonly Pick<GrpcConnection, 'call'>[],
  envelopes: Pick<Envelopes, 'take'>,
  unansweredMax: number,
  isStopping: () => boolean,
): Promise<void> {
  return new Promise((resolve) => {
    const answered = connections.map(() => 0);
    let sent = 0;
    const send = (count: number): void => {
      const messages = envelopes.take(count);
      for (const call of calls) call.write(messages);
      sent += count;
    };
    const open = (index: number): GrpcCall =>
      connections[index]!.call(broadcastPath, (response) => {
        const refusal = refusalIn(response);
        if (refusal !== undefined) throw new Error(refusal);
        if (isAccepted(response)) answered[index]!++;
        else {
          calls[index]!.cancel();
          calls[index] = open(index);
          answered[index] = sent;
        }
        const unanswered = sent - Math.min(...answered);
        if (isStopping()) {
          if (unanswered === 0) resolve();
        } else if (unansweredMax - unanswered >= portionMin) send(unansweredMax - unanswered);
      });
    const calls = connections.map((_, index) => open(index));
    send(unansweredMax);
  });
}

/**
 * Reports the number of transactions in each new block. Resolves to true when the stream is open, and to
 * false if the orderer is unavailable, as Fabric's Raft orderers are until they have a leader.
 */
export function deliver(
  connection: GrpcConnection,
  envelopes: Envelopes,
  onBlock: (count: number) => void,
): Promise<boolean> {
  return new Promise((resolve) => {
    let isOpen = false;
    const call = connection.call(deliverPath, (response) => {
      const block = getBytes(response, proto.DeliverResponse.block);
      const status = getUint(response, proto.DeliverResponse.status);
      if (status === 503 && !isOpen) {
        call.cancel();
        return resolve(false);
      }
      if (block.length === 0) throw new Error(`Deliver ended with status ${status}`);
      // The first block is the newest one that existed before.
      if (!isOpen) resolve(true);
      else
        onBlock(getRepeatedBytes(getBytes(block, proto.Block.data), proto.BlockData.data).length);
      isOpen = true;
    });
    const seekInfo = encodeSeekRange('newest', Number.MAX_SAFE_INTEGER);
    call.write(encodeMessage(envelopes.sign(headerTypes.deliverSeekInfo, seekInfo)));
  });
}
