/** The socket of a client: frames in, replies and events out, each with a bound. */
import type { Socket } from 'node:net';
import { FrameReader } from '../wire/frame-reader.ts';
import { JuteWriter } from '../wire/jute.ts';

/** No further requests are served while the client has this much to read. */
const unreadBytesPause = 1 << 20;
/** Time for a client to read the last reply. */
const endTimeoutMs = 5_000;

export type SocketListener = {
  /** Bytes have arrived, or the client has read its replies. */
  onReady(): void;
  onClose(): void;
};

export class ClientSocket {
  readonly socket: Socket;
  input = new FrameReader();
  #output: JuteWriter | undefined;
  #isPaused = false;

  constructor(socket: Socket, listener: SocketListener) {
    this.socket = socket;
    socket.setNoDelay(true);
    socket.on('data', (chunk: Buffer) => {
      if (socket.writableEnded) return;
      this.input.push(chunk);
      listener.onReady();
    });
    socket.on('drain', () => listener.onReady());
    socket.on('close', () => listener.onClose());
    socket.on('error', () => {}); // `close` follows.
  }

  /** Collects bytes until `flush`. */
  get output(): JuteWriter {
    this.#output ??= new JuteWriter(512);
    return this.#output;
  }

  get #unreadBytes(): number {
    return (this.#output?.length ?? 0) + this.socket.writableLength;
  }

  get isCongested(): boolean {
    return this.#unreadBytes >= unreadBytesPause;
  }

  get bufferedBytes(): number {
    return this.socket.readableLength + this.input.heldBytes + this.#unreadBytes;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  flush(): void {
    const output = this.#output;
    this.#output = undefined;
    if (output !== undefined && output.length > 0) this.socket.write(output.finish());
  }

  /** While it is paused, further requests wait in the kernel. */
  setPaused(isPaused: boolean): void {
    if (isPaused === this.#isPaused) return;
    this.#isPaused = isPaused;
    if (isPaused) this.socket.pause();
    else this.socket.resume();
  }

  /** Closes the connection after the collected bytes. */
  end(): void {
    const { socket } = this;
    this.flush();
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
