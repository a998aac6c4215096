/**
 * Submits envelopes to a channel, and lets them wait while its pool is full. Fabric's orderers slow a
 * client down, and its clients take a refusal for a failure. The main thread limits the bytes that
 * wait here.
 */
import { strict as assert } from 'node:assert';
import type { ChannelPort, ItemResult } from '../../api/port.ts';
import { waitFor } from '../../base/waits.ts';
import { encodeList, splitList } from '../../ledger/envelope.ts';
import { orderResult } from './order-result.ts';
import type { OrderList } from './pending-orders.ts';

/** After this time an envelope is refused. A Gateway gives up after 30 s. */
const waitMsMax = 10_000;
/** The pool may get room without a new block: its envelopes may all be duplicates. */
const retryMs = 20;

type Pool = Pick<ChannelPort, 'submit' | 'isPoolFull' | 'onHeight'>;

export function createOrderQueue(channel: Pool, waitMs = waitMsMax): OrderList {
  /** Resolves when the last list that waits has its results. */
  let last: Promise<unknown> | undefined;

  async function submit(list: Uint8Array): Promise<ItemResult[]> {
    const response = await channel.submit(list, { wait: 'admitted', timeoutMs: waitMsMax });
    assert(response !== undefined, 'the main thread encodes lists');
    return Array.from({ length: response.count }, (_, index) => response.item(index));
  }

  /** Submits the envelopes again for which there was no room. `tried`: the results so far. */
  async function retry(
    list: Uint8Array,
    tried: ItemResult[] | undefined,
    deadline: number,
  ): Promise<ItemResult[]> {
    const items = tried ?? (await submit(list));
    const envelopes = splitList(list) ?? [];
    let rows = [...items.keys()].filter((row) => lacksRoom(items[row]));
    while (rows.length > 0 && performance.now() < deadline) {
      await waitFor((onBlock) => channel.onHeight(onBlock), retryMs);
      if (channel.isPoolFull) continue;
      const next = await submit(encodeList(rows.map((row) => envelopes[row] as Uint8Array)));
      for (const [index, row] of rows.entries()) items[row] = next[index] as ItemResult;
      rows = rows.filter((row) => lacksRoom(items[row]));
    }
    return items;
  }

  return async (list) => {
    const deadline = performance.now() + waitMs;
    // A list does not overtake those that wait.
    const items = last === undefined ? await submit(list) : undefined;
    if (items !== undefined && !items.some(lacksRoom)) return items.map(orderResult);
    const waiting = Promise.resolve(last).then(() => retry(list, items, deadline));
    last = waiting;
    const results = await waiting;
    if (last === waiting) last = undefined;
    return results.map(orderResult);
  };
}

function lacksRoom(item: ItemResult | undefined): boolean {
  return item?.kind === 'rejected' && item.code === 'pool-full';
}
