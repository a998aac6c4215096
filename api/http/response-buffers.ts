/** Bounds the total size of the responses that clients have not read yet. */
import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { ByteBudget } from '../../base/limits/byte-budget.ts';

/** A response, or the connection that carries it. */
type Output = ServerResponse | Socket;

/** Above the limit, closes the connections whose responses have waited longest. */
export class ResponseBufferLimit {
  /** Its items are *contents*: a buffer that several outputs may send, or else the output itself. */
  readonly #budget: ByteBudget<object>;
  readonly #outputsOf = new Map<object, Set<Output>>();
  readonly #contentOf = new Map<Output, object>();
  readonly #onClose: (this: Output) => void;

  constructor(bytesMax: number) {
    this.#budget = new ByteBudget(bytesMax, (content) => {
      for (const output of this.#outputsOf.get(content)!) {
        this.remove(output);
        output.destroy();
      }
    });
    const remove = (response: Output): void => this.remove(response);
    this.#onClose = function () {
      remove(this);
    };
  }

  get bytes(): number {
    return this.#budget.bytes;
  }

  /**
   * Call after the response, or a part of it, was written. `bytes`: what is kept for it. `content`: the buffer that was
   * written, which counts once for all responses that send it.
   */
  add(response: Output, bytes = response.writableLength, content: object = response): void {
    if (bytes === 0 || response.destroyed) return;
    if (this.#contentOf.get(response) !== content) {
      this.remove(response);
      response.once('close', this.#onClose);
      this.#contentOf.set(response, content);
      this.#outputsOf.getOrInsertComputed(content, () => new Set()).add(response);
    }
    this.#budget.set(content, bytes);
  }

  /** Call when the client has read what was written. */
  remove(response: Output): void {
    const content = this.#contentOf.get(response);
    if (content === undefined) return;
    response.off('close', this.#onClose);
    this.#contentOf.delete(response);
    const outputs = this.#outputsOf.get(content)!;
    outputs.delete(response);
    if (outputs.size > 0) return;
    this.#outputsOf.delete(content);
    this.#budget.delete(content);
  }
}
