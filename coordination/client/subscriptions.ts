/**
 * Lets the client wait for changes. It uses lasting watches, and only to wake up: what has changed is
 * read afterwards, so that an event that is lost with a connection does no harm.
 */
import { JuteWriter } from '../../ledger/coordination/jute.ts';
import { parentOf } from '../wire/paths.ts';
import { opcodes, watcherTypes, watchModes } from '../wire/protocol.ts';
import { ClientSession, type RequestContent } from './session.ts';
import type { CoordinationOptions } from './types.ts';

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
