/** Counts the transactions that an orderer delivers. */

import { setTimeout as sleep } from 'node:timers/promises';
import { headerTypes } from '../../ledger/envelope.ts';
import {
  concat,
  getBytes,
  getRepeatedBytes,
  getUint,
  messageField,
  uintField,
} from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';
import type { Envelopes } from './envelopes.ts';
import { encodeMessage, type GrpcConnection } from './grpc-connection.ts';

/** orderer.SeekInfo: from the newest block until the client cancels. */
const seekInfo = concat([
  messageField(proto.SeekInfo.start, messageField(proto.SeekPosition.newest)),
  messageField(
    proto.SeekInfo.stop,
    messageField(
      proto.SeekPosition.specified,
      uintField(proto.SeekSpecified.number, Number.MAX_SAFE_INTEGER),
    ),
  ),
]);

export class Deliveries {
  count = 0;
  /** Called after each block. */
  onBlock: () => void = () => {};

  /** Resolves when the newest block has arrived, which is not counted. */
  static async open(
    connection: GrpcConnection,
    envelopes: Envelopes,
    onFailure: (reason: string) => void,
  ): Promise<Deliveries> {
    const deliveries = new Deliveries();
    await new Promise<void>((resolve) => {
      let isNewest = true;
      const call = connection.call('Deliver', {
        onMessage(response) {
          const block = getBytes(response, proto.DeliverResponse.block);
          if (block.length === 0)
            onFailure(
              `Deliver ended with status ${getUint(response, proto.DeliverResponse.status)}`,
            );
          else if (isNewest) resolve();
          else deliveries.#add(block);
          isNewest = false;
        },
        onEnd: (reason) => onFailure(`Deliver ended: ${reason}`),
      });
      call.write(encodeMessage(envelopes.sign(headerTypes.deliverSeekInfo, seekInfo)));
    });
    return deliveries;
  }

  /** Resolves when this many transactions were delivered. Rejects after `timeoutMs`. */
  async reach(count: number, timeoutMs: number): Promise<void> {
    const deadline = performance.now() + timeoutMs;
    while (this.count < count) {
      if (performance.now() > deadline) {
        const missing = count - this.count;
        throw new Error(`${missing} accepted transactions were not delivered in ${timeoutMs} ms`);
      }
      await sleep(20);
    }
  }

  #add(block: Uint8Array): void {
    this.count += getRepeatedBytes(getBytes(block, proto.Block.data), proto.BlockData.data).length;
    this.onBlock();
  }
}
