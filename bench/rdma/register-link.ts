/**
 * One end of a link between two processes, for `verbatim bench lines`. The listening end links
 * every peer, but reports registers of the first one only.
 */
import { randomBytes } from 'node:crypto';
import { openDevice } from '../../rdma-binding/index.ts';
import {
  type ConnectionId,
  type LinkTokens,
  macKeysBytes,
  registerBytes,
  rings,
  streamKeyBytes,
  tokenBytes,
} from '../../rdma-binding/interface.ts';

/** Registers on each board. */
export const registerCount = 1024;

const batch = Buffer.alloc(1 << 20);
/**
 * Offset of the registers in their region, and the mark that counts writes:
 * rdma-binding/native/memory/layout.h.
 */
const board = { offset: 4096, mark: 3 };

/** Each register holds a number, in its first eight bytes. */
export type RegisterLink = {
  write(registerIndex: number, value: number): void;
  /** Writes a batch of 1 MiB. Returns false if the ring of the other end is full. */
  sendBatch(): boolean;
  /** Overwrites all registers with random bytes, and announces them as new. */
  sendGarbage(): void;
  flush(): void;
  close(): void;
};

export type LinkOptions = {
  readonly provider: string;
  readonly address: string;
  /** As the setting `transport.pollUs`. */
  readonly pollUs: number;
};

export type LinkCallbacks = {
  onRegister(registerIndex: number, value: number): void;
  /** Called after each burst. What it writes is sent at once. */
  turn(): void;
  /** The other end has failed or closed the connection. */
  onDisconnected?(): void;
};

/** Connects to the other end, or waits for it. Resolves when both ends can write. */
export function openRegisterLink(
  { provider, address, pollUs }: LinkOptions,
  role: 'connects' | 'listens',
  callbacks: LinkCallbacks,
): Promise<RegisterLink> {
  return new Promise((resolve, reject) => {
    const body = Buffer.alloc(registerBytes);
    const localTokens = new Map<ConnectionId, LinkTokens>();
    /** The connection whose registers are reported. */
    let firstConnection = 0;
    let garbageWrites = 0;
    // The keys protect nothing here, but cost the same as real ones.
    const keys = Buffer.alloc(macKeysBytes, 'lines');
    const otherRole = role === 'connects' ? 'listens' : 'connects';
    const startLink = (connection: ConnectionId): void => {
      firstConnection ||= connection;
      device.protect(connection, streamKey(role), streamKey(otherRole));
      localTokens.set(connection, device.grantLinkRegions(connection, registerCount));
      device.send(connection, localTokens.get(connection)!);
    };
    const device = openDevice(
      provider,
      {
        onAccepted: startLink,
        onMessage(connection, remoteTokens) {
          const isLinked = device.link(
            connection,
            registerCount,
            localTokens.get(connection)!,
            remoteTokens,
            keys,
            keys,
          );
          if (!isLinked) reject(new Error('the tokens of the other end are invalid'));
          if (connection !== firstConnection) return;
          const token = Buffer.from(remoteTokens.subarray(0, tokenBytes));
          resolve({
            write(registerIndex, value) {
              body.writeDoubleLE(value);
              device.writeRegister(firstConnection, registerIndex, body);
            },
            sendBatch: () =>
              device.pushRecord(firstConnection, rings.payload, batch, 0, 0, 0) !== 0,
            sendGarbage() {
              device.write(firstConnection, token, board.offset, randomBytes(registerCount * 64));
              garbageWrites += 5 * registerCount;
              device.publish(firstConnection, token, board.mark, garbageWrites);
              device.writeRegister(firstConnection, 0, body);
            },
            flush: () => device.flush(),
            close: () => device.close(),
          });
        },
        onDisconnected: (connection, reason) => {
          localTokens.delete(connection);
          if (connection !== firstConnection) return;
          clearInterval(heartbeatTimer);
          device.close();
          callbacks.onDisconnected?.();
          reject(new Error(`connection ended: ${reason}`));
        },
        onRegister(connection, registerIndex, bytes) {
          if (connection !== firstConnection) return;
          callbacks.onRegister(
            registerIndex,
            Buffer.from(bytes.buffer, bytes.byteOffset).readDoubleLE(),
          );
        },
        onRecord() {},
        onDrain() {},
        onReadComplete() {},
        turn: () => callbacks.turn(),
      },
      { pollUs },
    );
    const heartbeatTimer = setInterval(() => device.heartbeat(), 500);
    heartbeatTimer.unref();
    if (role === 'listens') device.listen(address);
    else startLink(device.connect(address));
  });
}

const streamKey = (role: string): Buffer => Buffer.alloc(streamKeyBytes, role);
