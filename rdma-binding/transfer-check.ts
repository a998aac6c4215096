/**
 * Connects two devices of this process, and moves data between them as orderers do: it sends
 * messages, writes and reads, in both directions, and compares each byte.
 */
import { randomBytes } from 'node:crypto';
import { openDevice } from './index.ts';
import {
  type ConnectionId,
  type Device,
  type DeviceCallbacks,
  type DisconnectReason,
  messageBytesMax,
  type OneSided,
  readBytesMax,
} from './interface.ts';

export type TransferResult =
  | {
      readonly kind: 'passed';
      readonly messages: number;
      readonly writtenBytes: number;
      readonly readBytes: number;
    }
  | { readonly kind: 'addressInUse' }
  | { readonly kind: 'failed'; readonly reason: string };

/** NICs deliver up to 32 or 64 bytes inside a completion, and more than 4096 in several packets. */
const smallSizes = [1, 16, 17, 48, 64, 1000];
const transferSizes = [...smallSizes, 4097, readBytesMax];
/** More messages than there are receive buffers, so that the receiver has to return them. */
const messageSizes = Array.from({ length: 6 }, () => [...smallSizes, messageBytesMax]).flat();

/** One end of the connection. */
class End implements DeviceCallbacks {
  readonly device: Device & OneSided;
  connection: ConnectionId = 0;
  disconnectReason: string | undefined;
  /** Messages and results of reads that have arrived. */
  readonly arrivals: Buffer[] = [];
  turn = (): void => {};

  constructor(provider: string) {
    this.device = openDevice(provider, this);
  }

  onAccepted(connection: ConnectionId): void {
    if (this.connection === 0) this.connection = connection;
    else this.device.disconnect(connection);
  }
  onMessage(_: ConnectionId, bytes: Uint8Array): void {
    this.arrivals.push(Buffer.from(bytes));
  }
  onReadComplete(_: ConnectionId, bytes: Uint8Array): void {
    this.arrivals.push(Buffer.from(bytes));
  }
  onDisconnected(connection: ConnectionId, reason: DisconnectReason): void {
    this.disconnectReason = this.device.whyEnded(connection) || reason;
  }
  onRegister(): void {}
  onRecord(): void {}
  onDrain(): void {}
}

class TransferCheck {
  /** What is being done, for the reason of a failure. */
  step = 'opening the device';
  readonly #ends: End[] = [];
  readonly #stepTimeoutMs: number;

  constructor(stepTimeoutMs: number) {
    this.#stepTimeoutMs = stepTimeoutMs;
  }

  async run(provider: string, address: string): Promise<void> {
    for (const _ of [1, 2]) this.#ends.push(new End(provider));
    const [acceptor, initiator] = this.#ends as [End, End];
    this.step = 'listening';
    acceptor.device.listen(address);
    this.step = 'connecting';
    initiator.connection = initiator.device.connect(address);
    if (initiator.connection === 0)
      throw new Error(`the connection could not be started: ${initiator.device.whyEnded(0)}`);
    await this.#until(() => acceptor.connection !== 0);
    const [key1, key2] = [randomBytes(32), randomBytes(32)];
    acceptor.device.protect(acceptor.connection, key1, key2);
    initiator.device.protect(initiator.connection, key2, key1);
    this.step = 'registering memory';
    const regions = this.#ends.map(({ device, connection }) => ({
      writable: device.grant(connection, readBytesMax, 'write'),
      readable: device.grant(connection, readBytesMax, 'read'),
    }));
    // A region is known to the peer when a later message has arrived.
    this.step = 'sending the first messages';
    await this.#send(initiator, acceptor, 1);
    await this.#send(acceptor, initiator, 1);
    for (const [index, owner] of this.#ends.entries()) {
      const peer = this.#ends[1 - index]!;
      for (const size of messageSizes) {
        this.step = `sending ${size} bytes`;
        await this.#send(peer, owner, size);
      }
      for (const size of transferSizes) {
        await this.#write(peer, owner, regions[index]!.writable, size);
        await this.#read(peer, owner, regions[index]!.readable, size);
      }
    }
  }

  close(): void {
    for (const { device } of this.#ends) device.close();
  }

  async #send(from: End, to: End, size: number): Promise<void> {
    const bytes = randomBytes(size);
    if (!from.device.send(from.connection, bytes)) throw new Error('the message was not accepted');
    await this.#expectArrival(to, bytes);
  }

  async #write(writer: End, owner: End, region: Uint8Array, size: number): Promise<void> {
    this.step = `writing ${size} bytes`;
    const [bytes, offset] = [randomBytes(size), readBytesMax - size];
    expectOk(writer.device.write(writer.connection, region, offset, bytes));
    // Orderers rely on this order: a message arrives after all earlier writes.
    await this.#send(writer, owner, 1);
    expectEqual(owner.device.inspect(owner.connection, region).subarray(offset), bytes);
  }

  async #read(reader: End, owner: End, region: Uint8Array, size: number): Promise<void> {
    this.step = `reading ${size} bytes`;
    const bytes = randomBytes(size);
    owner.device.writeLocal(owner.connection, region, bytes);
    expectOk(reader.device.read(reader.connection, region, 0, size));
    await this.#expectArrival(reader, bytes);
  }

  async #expectArrival(end: End, bytes: Buffer): Promise<void> {
    await this.#until(() => end.arrivals.length > 0);
    expectEqual(end.arrivals.shift()!, bytes);
  }

  #until(isDone: () => boolean): Promise<void> {
    let timer: NodeJS.Timeout;
    return new Promise<void>((resolve, reject) => {
      const timeout = new Error(`nothing arrived within ${this.#stepTimeoutMs / 1000} s`);
      timer = setTimeout(reject, this.#stepTimeoutMs, timeout);
      const check = (): void => {
        const reason = this.#ends.find((end) => end.disconnectReason)?.disconnectReason;
        if (reason !== undefined) reject(new Error(`the connection ended (${reason})`));
        // Continues outside of the device's callback, as the next step may close the device.
        else if (isDone()) setImmediate(resolve);
      };
      for (const end of this.#ends) end.turn = check;
      check();
    }).finally(() => clearTimeout(timer));
  }
}

function expectOk(code: string): void {
  if (code === 'RDMA_OK') return;
  const hint = code === 'RDMA_SYSTEM' ? ' (the limit on locked memory may be too low)' : '';
  throw new Error(`the request was rejected with ${code}${hint}`);
}

function expectEqual(arrived: Uint8Array, sent: Buffer): void {
  if (!sent.equals(arrived)) throw new Error('other bytes arrived');
}

export async function checkTransfers(
  provider: string,
  address: string,
  stepTimeoutMs = 10_000,
): Promise<TransferResult> {
  const check = new TransferCheck(stepTimeoutMs);
  try {
    await check.run(provider, address);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'RDMA_IN_USE') return { kind: 'addressInUse' };
    return { kind: 'failed', reason: `${check.step} failed: ${message}` };
  } finally {
    check.close();
  }
  const bytes = 2 * transferSizes.reduce((sum, size) => sum + size);
  return {
    kind: 'passed',
    messages: 2 * (1 + messageSizes.length + transferSizes.length),
    writtenBytes: bytes,
    readBytes: bytes,
  };
}
