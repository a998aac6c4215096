/**
 * Bounds the memory of responses: how many large ones are built at a time, and the total size of
 * those that clients have not read yet.
 */
import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { ByteBudget } from '../limits/byte-budget.ts';

/** Runs at most `countMax` tasks at a time, the others in the order of their arrival. */
export class ConcurrencyLimit {
  readonly #countMax: number;
  readonly #waiting: (() => void)[] = [];
  #count = 0;

  constructor(countMax: number) {
    this.#countMax = countMax;
  }

  async run<T>(task: () => T | Promise<T>): Promise<T> {
    if (this.#count < this.#countMax) this.#count++;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      return await task();
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#count--;
      else next();
    }
  }
}

/** A response, or the connection that carries it. */
type Output = ServerResponse | Socket;

/** Above the limit, closes the connections whose responses have waited longest. */
export class ResponseBufferLimit {
  readonly #budget: ByteBudget<Output>;
  readonly #onClose: (this: Output) => void;

  constructor(bytesMax: number) {
    this.#budget = new ByteBudget(bytesMax, (response) => response.destroy());
    const remove = (response: Output): void => this.remove(response);
    this.#onClose = function () {
      remove(this);
    };
  }

  /** Call after the response, or a part of it, was written. `bytes`: what is kept for it. */
  add(response: Output, bytes = response.writableLength): void {
    if (bytes === 0) return;
    response.once('close', this.#onClose);
    this.#budget.set(response, bytes);
  }

  /** Call when the client has read what was written. */
  remove(response: Output): void {
    response.off('close', this.#onClose);
    this.#budget.delete(response);
  }
}
