/**
 * Lets the client wait for changes. It uses lasting watches, and only to wake up: what has changed is
 * read afterwards, so that an event that is lost with a connection does no harm.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { type JuteReader, JuteWriter } from '../../ledger/coordination/jute.ts';
import { parentOf } from '../wire/paths.ts';
import { eventTypes, opcodes, watcherTypes, watchModes } from '../wire/protocol.ts';
import { beginWithPath } from './requests.ts';
import { ClientSession, type RequestContent } from './session.ts';
import { type CoordinationOptions, ignoring, type NodeChange, type WatchOptions } from './types.ts';

type Mode = keyof typeof watchModes;

const addWatch = (mode: Mode, path: string): RequestContent => ({
  opcode: opcodes.addWatch,
  path,
  body: new JuteWriter().text(path).int(watchModes[mode]),
});

const authenticate = (credentials: string): RequestContent => ({
  opcode: opcodes.auth,
  body: new JuteWriter().int(0).text('digest').text(credentials),
});

export class Subscriptions {
  readonly session: ClientSession;
  /** By path. */
  readonly #wakers: Record<Mode, Map<string, Set<() => void>>> = {
    persistent: new Map(),
    recursive: new Map(),
  };

  /** Opens a session. */
  constructor(options: CoordinationOptions) {
    const modes = Object.keys(watchModes) as Mode[];
    this.session = new ClientSession(options, {
      prelude: () => [
        ...(options.credentials ?? []).map(authenticate),
        ...modes.flatMap((mode) =>
          [...this.#wakers[mode].keys()].map((path) => addWatch(mode, path)),
        ),
      ],
      onEvent: (path) => {
        this.#wake('persistent', path);
        for (let root = path; root !== '/'; root = parentOf(root)) this.#wake('recursive', root);
        this.#wake('recursive', '/');
      },
      onConnected: () => {
        for (const mode of modes)
          for (const path of this.#wakers[mode].keys()) this.#wake(mode, path);
      },
    });
  }

  #wake(mode: Mode, path: string): void {
    for (const wake of this.#wakers[mode].get(path) ?? []) wake();
  }

  /**
   * Yields when the watch is set, and then whenever something may have changed since the last time.
   * `persistent`: the node or the list of its children. Throws when the signal aborts, and when the
   * session ends.
   */
  async *wakeUps(
    mode: Mode,
    path: string,
    signal?: AbortSignal,
  ): AsyncGenerator<void, never, void> {
    const { session } = this;
    let resume = (): void => {};
    const wake = (): void => resume();
    const wakers = this.#wakers[mode].get(path) ?? new Set();
    this.#wakers[mode].set(path, wakers.add(wake));
    try {
      await abortable(session.request(addWatch(mode, path)), signal);
      for (;;) {
        signal?.throwIfAborted();
        session.ended.throwIfAborted();
        const woken = new Promise<void>((resolve) => {
          resume = resolve;
        });
        yield;
        await abortable(abortable(woken, session.ended), signal);
      }
    } finally {
      // Also ends the wait for the end of the session.
      resume();
      wakers.delete(wake);
      if (wakers.size === 0) this.#removeWatch(mode, path);
    }
  }

  #removeWatch(mode: Mode, path: string): void {
    this.#wakers[mode].delete(path);
    const body = new JuteWriter().text(path).int(watcherTypes[mode]);
    // It fails if the watch has ended with its connection.
    this.session.request({ opcode: opcodes.removeWatches, body }).catch(() => {});
  }
}

/** Rejects as soon as the signal aborts. */
export async function abortable<T>(
  promise: Promise<T>,
  signal: AbortSignal | undefined,
): Promise<T> {
  if (signal === undefined) return promise;
  let onAbort = (): void => {};
  try {
    return await new Promise<T>((resolve, reject) => {
      onAbort = () => reject(signal.reason);
      promise.then(resolve, reject);
      if (signal.aborted) onAbort();
      signal.addEventListener('abort', onAbort);
    });
  } finally {
    signal.removeEventListener('abort', onAbort);
  }
}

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

/** Follows the changes of a node or a subtree: each once, in order, from any point of the past. */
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
