/** Calls of asynchronous functions in another thread. They share a port with other messages. */
import type { MessagePort } from 'node:worker_threads';
import { describeError } from '../../observability/log-output.ts';

type Port = Pick<MessagePort, 'postMessage'>;

/**
 * Functions that another thread can call. Byte arrays are moved instead of copied if they are an argument, a result, or an item of a result:
 * each needs a buffer of its own.
 */
export type ThreadCalls = Readonly<Record<string, (...args: never[]) => Promise<unknown>>>;

export type Call = {
  readonly kind: 'call';
  readonly id: number;
  readonly name: string;
  readonly args: readonly unknown[];
};

/** `why`: the error of the function. */
type Answer = { readonly id: number; readonly value?: unknown; readonly why?: string };
export type Answers = { readonly kind: 'answers'; readonly answers: readonly Answer[] };

type Waiter<Value> = { resolve(value: Value): void; reject(error: Error): void };

export class Caller {
  readonly #port: Port;
  readonly #stopped: AbortSignal;
  readonly #waiters = new Map<number, Waiter<unknown>>();
  #count = 0;

  /** All calls reject with the reason of `stopped`, once that has aborted. */
  constructor(port: Port, stopped: AbortSignal) {
    this.#port = port;
    this.#stopped = stopped;
    stopped.addEventListener('abort', () => {
      for (const { reject } of this.#waiters.values()) reject(stopped.reason);
      this.#waiters.clear();
    });
  }

  call(name: string, args: readonly unknown[]): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const id = this.expect({ resolve, reject });
      this.#port.postMessage({ kind: 'call', id, name, args } satisfies Call, movableBuffers(args));
    });
  }

  /** Returns the number of an answer, for a request that the caller sends in another form. */
  expect<Value>(waiter: Waiter<Value>): number {
    this.#stopped.throwIfAborted();
    this.#waiters.set(this.#count, waiter);
    return this.#count++;
  }

  onAnswers({ answers }: Answers): void {
    for (const { id, value, why } of answers) {
      const waiter = this.#waiters.get(id);
      this.#waiters.delete(id);
      if (why === undefined) waiter?.resolve(value);
      else waiter?.reject(new Error(why));
    }
  }
}

/** Sends the answers of one turn in one message, because a message costs more than an answer. */
export class Answerer {
  readonly #port: Port;
  readonly #calls: ThreadCalls;
  readonly #beforeAnswers: () => void;
  #answers: Answer[] = [];
  #buffers: ArrayBuffer[] = [];

  constructor(port: Port, calls: ThreadCalls, beforeAnswers = () => {}) {
    this.#port = port;
    this.#calls = calls;
    this.#beforeAnswers = beforeAnswers;
  }

  async onCall({ id, name, args }: Call): Promise<void> {
    try {
      this.addMoving(id, await this.#calls[name]?.(...(args as never[])));
    } catch (error) {
      this.add({ id, why: describeError(error) });
    }
  }

  /** Call it from a microtask: the message then leaves after all other microtasks. */
  add(answer: Answer): void {
    if (this.#answers.push(answer) === 1) process.nextTick(this.#send);
  }

  /** As `add`. If the value or one of its items is a byte array, its buffer moves to the other thread. */
  addMoving(id: number, value: unknown): void {
    this.#buffers.push(...movableBuffers(Array.isArray(value) ? value : [value]));
    this.add({ id, value });
  }

  readonly #send = (): void => {
    const [answers, buffers] = [this.#answers, this.#buffers];
    [this.#answers, this.#buffers] = [[], []];
    this.#beforeAnswers();
    this.#port.postMessage({ kind: 'answers', answers } satisfies Answers, buffers);
  };
}

/** The buffers of those values that are byte arrays, and have a buffer of their own. */
function movableBuffers(values: readonly unknown[]): ArrayBuffer[] {
  const buffers: ArrayBuffer[] = [];
  for (const value of values)
    if (value instanceof Uint8Array && value.length === value.buffer.byteLength)
      buffers.push(value.buffer as ArrayBuffer);
  return buffers;
}
