/**
 * Lets calls that wait at the same time share their work. A request, a checkpoint and its signatures cost as much for one
 * transaction as for a hundred, so an application gets the speed of lists without making any.
 *
 * A call begins as soon as the work that is ready now is done, together with the calls that this has made. Only while
 * enough groups are under way does it wait for one of them, and gather further calls meanwhile. A group counts for that
 * only in its first milliseconds, so a slow one holds up nobody.
 */
import { systemRuntime } from '../transport/system-runtime.ts';

export type Call<Input, Output> = {
  readonly input: Input;
  /** False once it has its answer, or its caller has left. */
  readonly isOpen: boolean;
  resolve(output: Output): void;
  reject(error: unknown): void;
};

export type JoinRules<Input, Output> = {
  /** Splits the calls that have waited into those that can share their work. */
  group(calls: Call<Input, Output>[]): Iterable<Call<Input, Output>[]>;
  /** Answers each call, as early as it can. The signal aborts when all callers have left. */
  run(calls: readonly Call<Input, Output>[], signal: AbortSignal): Promise<void>;
};

type OwnCall<Input, Output> = Call<Input, Output> & { isOpen: boolean; onLeave?: () => void };

/** With two, the client prepares one group while the orderers work on the other. */
const groupsMax = 2;
/** The more calls are under way, the longer they take, and the less a further small group helps. */
const holdMsOf = (callCount: number): number => Math.min(50, 10 + callCount / 2);

export class Joiner<Input, Output> {
  readonly #rules: JoinRules<Input, Output>;
  #waiting: OwnCall<Input, Output>[] = [];
  /** The groups that are under way, oldest first. */
  readonly #groups = new Set<{ readonly startMs: number; readonly callCount: number }>();
  #isDue = false;
  #cancelTimer: (() => void) | undefined;

  constructor(rules: JoinRules<Input, Output>) {
    this.#rules = rules;
  }

  /** Rejects at once when the signal aborts. */
  join(input: Input, signal: AbortSignal | undefined): Promise<Output> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const close = (): void => {
        call.isOpen = false;
        signal?.removeEventListener('abort', onAbort);
      };
      const call: OwnCall<Input, Output> = {
        input,
        isOpen: true,
        resolve(output) {
          close();
          resolve(output);
        },
        reject(error) {
          close();
          reject(error);
        },
      };
      const onAbort = (): void => {
        call.reject(signal!.reason);
        call.onLeave?.();
      };
      signal?.addEventListener('abort', onAbort);
      if (this.#waiting.push(call) === 1) this.#schedule();
    });
  }

  #schedule(): void {
    if (this.#isDue || this.#waiting.length === 0) return;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    const groups = [...this.#groups];
    const startMs = groups.at(-groupsMax)?.startMs ?? -Infinity;
    const callCount = groups.reduce((sum, group) => sum + group.callCount, 0);
    const holdMs = startMs + holdMsOf(callCount) - systemRuntime.now();
    if (holdMs > 0) this.#cancelTimer = systemRuntime.after(holdMs, () => this.#startAll());
    else {
      this.#isDue = true;
      systemRuntime.soon(() => this.#startAll());
    }
  }

  #startAll(): void {
    const open = this.#waiting.filter(({ isOpen }) => isOpen);
    [this.#waiting, this.#isDue, this.#cancelTimer] = [[], false, undefined];
    for (const calls of this.#rules.group(open)) void this.#start(calls);
  }

  async #start(calls: readonly OwnCall<Input, Output>[]): Promise<void> {
    const group = { startMs: systemRuntime.now(), callCount: calls.length };
    const left = new AbortController();
    const onLeave = (): void => {
      if (!calls.some(({ isOpen }) => isOpen)) left.abort();
    };
    for (const call of calls) call.onLeave = onLeave;
    this.#groups.add(group);
    try {
      await this.#rules.run(calls, left.signal);
    } catch (error) {
      for (const call of calls) call.reject(error);
    }
    this.#groups.delete(group);
    this.#schedule();
  }
}

/** Consecutive parts, each with at most `countMax` items, and with `bytesMax` unless it has only one. */
export function* inParts<Item>(
  items: readonly Item[],
  countMax: number,
  bytesMax = Infinity,
  bytesOf: (item: Item) => number = () => 0,
): Generator<Item[]> {
  let [part, bytes]: [Item[], number] = [[], 0];
  for (const item of items) {
    if (part.length === countMax || (part.length > 0 && bytes + bytesOf(item) > bytesMax)) {
      yield part;
      [part, bytes] = [[], 0];
    }
    part.push(item);
    bytes += bytesOf(item);
  }
  if (part.length > 0) yield part;
}
