/** Bounds the total size of the responses that clients have not read yet. */
import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { ByteBudget } from '../../base/limits/byte-budget.ts';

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
