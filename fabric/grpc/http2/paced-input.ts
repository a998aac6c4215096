/**
 * Reads a socket. Clients without credentials take turns: in each turn of the event loop, one of them
 * has a few kilobytes processed. However many signatures they want verified, the other clients wait
 * for one such part at most.
 */
import type { Socket } from 'node:net';

/** Also what a new connection sends without waiting, which is enough for a usual first request. */
const turnBytes = 16_384;

/** The connections of the process that wait for their turn, in order. */
const waiting = new Set<() => void>();
let isTurnScheduled = false;

function scheduleTurn(): void {
  const [next] = waiting;
  if (isTurnScheduled || next === undefined) return;
  isTurnScheduled = true;
  waiting.delete(next);
  setImmediate(() => {
    isTurnScheduled = false;
    next();
    scheduleTurn();
  });
}

export class PacedInput {
  readonly #socket: Socket;
  readonly #onBytes: (bytes: Buffer) => void;
  #allowedBytes = turnBytes;

  constructor(socket: Socket, onBytes: (bytes: Buffer) => void) {
    this.#socket = socket;
    this.#onBytes = onBytes;
    socket.on('data', this.#onData);
    socket.once('close', () => waiting.delete(this.#onTurn));
    // It may have been paused where it was accepted.
    socket.resume();
  }

  /** The client has shown credentials, and waits for no more turns. */
  release(): void {
    this.#allowedBytes = Number.POSITIVE_INFINITY;
    if (waiting.delete(this.#onTurn)) this.#onTurn();
  }

  /** Discards all further input. */
  stop(): void {
    // Closing a socket with unread bytes would reset it, and the client could lose the last frames.
    this.#socket.off('data', this.#onData).resume();
    waiting.delete(this.#onTurn);
  }

  readonly #onData = (bytes: Buffer): void => {
    const count = Math.min(bytes.length, this.#allowedBytes);
    this.#allowedBytes -= count;
    if (count < bytes.length) {
      this.#socket.pause().unshift(bytes.subarray(count));
      waiting.add(this.#onTurn);
      scheduleTurn();
    }
    if (count > 0) this.#onBytes(count < bytes.length ? bytes.subarray(0, count) : bytes);
  };

  readonly #onTurn = (): void => {
    this.#allowedBytes = Math.max(this.#allowedBytes, turnBytes);
    // Otherwise the writer resumes the socket, when the client has read its responses.
    if (!this.#socket.writableNeedDrain) this.#socket.resume();
  };
}
