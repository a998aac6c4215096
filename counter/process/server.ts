/** Serves the counters of a folder at a Unix socket. The host at the other end may be Byzantine. */
import { chmodSync, lstatSync, rmSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import type { CounterAnswer } from '../interface.ts';
import { decodeRequest, encodeAnswer, FrameReader, frameOf, requestBytesMax } from '../messages.ts';
import type { OpenFolder } from './folder.ts';
import { isListening, listenAt } from './socket-path.ts';
import { channelsMax } from './state-file.ts';

/** An orderer has one for each channel. */
const connectionsMax = channelsMax;
const ownerAndGroup = 0o660;

type ServerOptions = {
  readonly counters: Pick<OpenFolder, 'call' | 'sync'>;
  readonly path: string;
  /** A write has failed, and may or may not be on the disk. The server has stopped. */
  onFailure(error: unknown): void;
};

/** Returns the function that stops the server. */
export async function serve({ counters, path, onFailure }: ServerOptions): Promise<() => void> {
  const sockets = new Set<Socket>();
  /** The calls of one turn of the event loop share one sync, so busy channels do not wait in line. */
  const unsent = new Map<Socket, CounterAnswer>();

  const stop = (): void => {
    server.close();
    for (const socket of sockets) socket.destroy();
    unsent.clear();
  };

  const stopOnError = (action: () => void): void => {
    try {
      action();
    } catch (error) {
      stop();
      onFailure(error);
    }
  };

  const sendAnswers = (): void => {
    if (unsent.size === 0) return;
    counters.sync();
    for (const [socket, answer] of unsent) socket.write(frameOf(encodeAnswer(answer)));
    unsent.clear();
  };

  const execute = (socket: Socket, message: Uint8Array): void => {
    const request = decodeRequest(message);
    if (unsent.size === 0) setImmediate(stopOnError, sendAnswers);
    unsent.set(socket, request ? counters.call(request) : { kind: 'refusal', code: 'malformed' });
  };

  const server = createServer((socket) => {
    const frames = new FrameReader(requestBytesMax);
    sockets.add(socket);
    socket.on('close', () => sockets.delete(socket));
    socket.on('error', () => socket.destroy());
    socket.on('data', (chunk: Buffer) => {
      const message = frames.add(chunk);
      const hasUnreadAnswer = unsent.has(socket) || socket.writableLength > 0;
      if (message === 'invalid' || hasUnreadAnswer) socket.destroy();
      else if (message !== 'incomplete') stopOnError(() => execute(socket, message));
    });
  });
  server.maxConnections = connectionsMax;

  await removeAbandonedSocket(path);
  await listenAt(server, path);
  // A connection that cannot be accepted, for lack of descriptors, is tried again by its client.
  server.on('error', () => {});
  chmodSync(path, ownerAndGroup);
  return stop;
}

async function removeAbandonedSocket(path: string): Promise<void> {
  const entry = lstatSync(path, { throwIfNoEntry: false });
  if (entry === undefined) return;
  if (!entry.isSocket()) throw new Error(`${path} exists, and is not a socket`);
  if (await isListening(path)) throw new Error(`another process listens at ${path}`);
  rmSync(path);
}
