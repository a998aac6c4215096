/** Follows the changes of a node or a subtree: each once, in order, from any point of the past. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { JuteReader } from '../../ledger/coordination/jute.ts';
import { eventTypes, opcodes } from '../wire/protocol.ts';
import { beginWithPath } from './requests.ts';
import { abortable, type Subscriptions } from './subscriptions.ts';
import { ignoring, type NodeChange, type WatchOptions } from './types.ts';

/** The gateway applies old blocks for few clients at a time. */
const throttledPauseMs = 250;

const typeNames: Readonly<Record<number, NodeChange['type']>> = {
  [eventTypes.created]: 'created',
  [eventTypes.data]: 'changed',
  [eventTypes.deleted]: 'deleted',
};

function readChange(reply: JuteReader): NodeChange {
  return {
    zxid: reply.long(),
    index: reply.int(),
    type: typeNames[reply.int()]!,
    path: reply.text(),
    version: reply.int(),
    data: new Uint8Array(reply.buffer()),
    previousData: new Uint8Array(reply.buffer()),
  };
}

export async function* watch(
  subscriptions: Subscriptions,
  path: string,
  { recursive = false, from = 0, after, signal }: WatchOptions,
): AsyncGenerator<NodeChange, void, void> {
  const { session } = subscriptions;
  beginWithPath(path);
  let next = after ? { zxid: after.zxid, index: after.index + 1 } : { zxid: from, index: 0 };
  if (!Number.isSafeInteger(next.zxid + next.index))
    throw new TypeError('a watch begins at a whole number');
  for await (const _ of subscriptions.wakeUps(
    recursive ? 'recursive' : 'persistent',
    path,
    signal,
  )) {
    for (let isNewest = false; !isNewest;) {
      const body = beginWithPath(path).bool(recursive).long(next.zxid).int(next.index);
      const request = session.request({ opcode: opcodes.getChanges, path, body });
      const reply = await abortable(request.catch(ignoring('throttled')), signal);
      if (reply === undefined) {
        await abortable(sleep(throttledPauseMs), signal);
        continue;
      }
      while (reply.bool()) yield readChange(reply);
      next = { zxid: reply.long(), index: reply.int() };
      isNewest = reply.bool();
    }
  }
}
