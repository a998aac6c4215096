/**
 * Bounds the memory of responses: how many large ones are built at a time, and the total size of
 * those that clients have not read yet.
 */
import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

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
  readonly #bytesMax: number;
  readonly #responses = new Map<Output, number>();
  readonly #onClose: (this: Output) => void;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
    const remove = (response: Output): void => this.remove(response);
    this.#onClose = function () {
      remove(this);
    };
  }

  /** Call after the response, or a part of it, was written. `bytes`: what is kept for it. */
  add(response: Output, bytes = response.writableLength): void {
    if (bytes === 0) return;
    this.#responses.set(response, bytes);
    this.#bytes += bytes;
    response.once('close', this.#onClose);
    for (const oldest of this.#responses.keys()) {
      if (this.#bytes <= this.#bytesMax) return;
      this.remove(oldest);
      oldest.destroy();
    }
  }

  /** Call when the client has read what was written. */
  remove(response: Output): void {
    response.off('close', this.#onClose);
    this.#bytes -= this.#responses.get(response) ?? 0;
    this.#responses.delete(response);
  }
}
