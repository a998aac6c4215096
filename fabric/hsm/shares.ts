/**
 * Divides the sessions of a token among the purposes of signatures. Each has its own, so that none can hold up
 * another. The purposes that need no credentials also have a rate.
 */
import type { Purpose } from '../../orderer/signing/orderer-signer.ts';

type Share = {
  readonly sessionsMax: number;
  readonly perSecondMax: number;
  /** Further requests are refused. */
  readonly waitingMax: number;
};

/**
 * Connections that the ports pass on to all channels together in half a second. The ports divide them among the
 * addresses, which the token does not know.
 */
export const handshakesPerHeartbeatMax = 20;

const shares: Readonly<Record<Purpose, Share>> = {
  ordering: { sessionsMax: 8, perSecondMax: Infinity, waitingMax: 16_384 },
  handshake: { sessionsMax: 2, perSecondMax: 2 * handshakesPerHeartbeatMax, waitingMax: 64 },
  request: { sessionsMax: 4, perSecondMax: Infinity, waitingMax: 1_024 },
  log: { sessionsMax: 1, perSecondMax: 20, waitingMax: 20 },
  claim: { sessionsMax: 1, perSecondMax: 20, waitingMax: 20 },
};

/** Sessions are opened only when they are needed. */
export const sessionsMax = Object.values(shares).reduce((sum, each) => sum + each.sessionsMax, 0);

type Queue = Share & {
  readonly waiting: (() => Promise<void>)[];
  running: number;
  startedInSecond: number;
};

export class Shares {
  readonly #queues = new Map<string, Queue>(
    Object.entries(shares).map(([purpose, share]) => [
      purpose,
      { ...share, waiting: [], running: 0, startedInSecond: 0 },
    ]),
  );

  /** Runs `use` when a session is free for it. Resolves to undefined at once if too many wait. `use` must not reject. */
  run<Result>(purpose: Purpose, use: () => Promise<Result>): Promise<Result | undefined> {
    const { waiting, waitingMax } = this.#queues.get(purpose)!;
    if (waiting.length >= waitingMax) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      waiting.push(() => use().then(resolve));
      this.#startWaiting();
    });
  }

  /** Call it each second. */
  countSecond(): void {
    for (const queue of this.#queues.values()) queue.startedInSecond = 0;
    this.#startWaiting();
  }

  #startWaiting(): void {
    for (const queue of this.#queues.values())
      while (this.#mayStart(queue)) void this.#start(queue);
  }

  #mayStart(queue: Queue): boolean {
    const hasRoom = queue.running < queue.sessionsMax && queue.startedInSecond < queue.perSecondMax;
    return hasRoom && queue.waiting.length > 0;
  }

  async #start(queue: Queue): Promise<void> {
    queue.startedInSecond++;
    queue.running++;
    await queue.waiting.shift()!();
    queue.running--;
    this.#startWaiting();
  }
}
