/** The socket of a client: frames in, replies and events out, each with a bound. */
import type { Socket } from 'node:net';
import { JuteWriter } from '../../ledger/coordination/jute.ts';
import { FrameReader } from '../wire/frame-reader.ts';

/** No further requests are served while the client has this much to read. */
const unreadBytesPause = 1 << 20;
/** This much is still received meanwhile, so that the pings of a slow reader keep its session. */
const waitingBytesMax = 1 << 20;
const outputBytesMin = 512;
const noBytes = Buffer.alloc(0);
/** Time for a client to read the last reply. */
const endTimeoutMs = 5_000;

type SocketListener = {
  /** Bytes have arrived, or the client has read its replies. */
  onReady(): void;
  /** Bytes have arrived that are served only when the client has read its replies. */
  onHeard(): void;
  onClose(): void;
};

export class ClientSocket {
  readonly socket: Socket;
  input = new FrameReader();
  #output: JuteWriter | undefined;
  #isPaused = false;
  #isReceiving = true;
  #awaitsWrite = false;
  readonly #onWritten: (error?: Error | null) => void;

  constructor(socket: Socket, listener: SocketListener) {
    this.socket = socket;
    this.#onWritten = (error) => {
      this.#awaitsWrite = false;
      if (!error && (this.#output !== undefined || this.#isPaused)) listener.onReady();
    };
    socket.setNoDelay(true);
    socket.on('data', (chunk: Buffer) => {
      if (socket.writableEnded) return;
      this.input.push(chunk);
      if (this.isCongested) listener.onHeard();
      listener.onReady();
    });
    socket.on('close', () => listener.onClose());
    socket.on('error', () => {}); // `close` follows.
  }

  /** Collects bytes until `flush`. */
  get output(): JuteWriter {
    this.#output ??= new JuteWriter(outputBytesMin);
    return this.#output;
  }

  get #unreadBytes(): number {
    return (this.#output?.length ?? 0) + this.socket.writableLength;
  }

  get isCongested(): boolean {
    return this.#unreadBytes >= unreadBytesPause;
  }

  get bufferedBytes(): number {
    const { readableLength, writableLength } = this.socket;
    return readableLength + this.input.heldBytes + (this.#output?.heldBytes ?? 0) + writableLength;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /**
   * One write waits for the kernel at a time, and `onReady` follows it. Many short ones would each take
   * far more memory than their bytes.
   */
  flush(): void {
    if (this.socket.writableLength === 0) this.#write();
    else if (this.#output !== undefined) this.#awaitWrite();
  }

  /**
   * Calls `#onWritten` when the write under way has finished, by queueing an empty one behind it. Ordinary
   * writes have no callback: most finish at once, and Node would schedule a call for each.
   */
  #awaitWrite(): void {
    if (this.#awaitsWrite || !this.socket.writable || this.socket.writableLength === 0) return;
    this.#awaitsWrite = true;
    this.socket.write(noBytes, this.#onWritten);
  }

  #write(): void {
    const output = this.#output;
    this.#output = undefined;
    if (output === undefined || output.length === 0) return;
    // A long reply that was replaced by an error has left a large buffer.
    const isSparse = output.heldBytes > output.length + outputBytesMin;
    this.socket.write(isSparse ? Buffer.from(output.finish()) : output.finish());
  }

  /** While it is paused, further requests wait in the kernel; in a congestion, first in `input`. */
  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    if (isPaused) this.#awaitWrite();
    const isReceiving =
      !isPaused || (this.isCongested && this.input.pendingBytes < waitingBytesMax);
    if (isReceiving === this.#isReceiving) return;
    this.#isReceiving = isReceiving;
    if (isReceiving) this.socket.resume();
    else this.socket.pause();
  }

  /** Closes the connection after the collected bytes. */
  end(): void {
    const { socket } = this;
    this.#write();
    this.setPaused(false);
    const timer = setTimeout(() => socket.destroy(), endTimeoutMs).unref();
    socket.once('close', () => clearTimeout(timer)).end();
  }

  /** Frees the buffers at once: the connection may stay in use until the block is applied. */
  destroy(): void {
    this.input = new FrameReader();
    this.#output = undefined;
    this.socket.destroy();
  }
}
