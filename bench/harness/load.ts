/** What a driver provides to put load on its service. All of it runs in a load process. */
import { connect, type Socket } from 'node:net';
import { Histogram } from './histogram.ts';

export type LoadPlans = {
  /** The URL of a `LoadModule`. */
  readonly module: string;
  /** One for each process. */
  readonly plans: readonly unknown[];
  readonly isOnOneCore?: boolean;
};

export type LoadModule = {
  /** Prepares the load, for example by signing transactions in advance. */
  openLoad(plan: unknown, results: Results): Load | Promise<Load>;
};

/** It reports an error by throwing, also in a callback. */
export type Load = {
  /** No process starts before all have prepared, or it would have the service to itself. */
  prepare?(variant: unknown): void;
  /** `variant` selects among the loads of a driver that has several. */
  start(variant: unknown): void | Promise<void>;
  /** Delays the taking of results until a moment at which they are exact. */
  settle?(): Promise<void>;
  /** Waits for the requests in flight. The result is passed to the parent process. */
  stop?(): Promise<unknown>;
};

export type Counts = Omit<Results, 'take' | 'add'>;

/** What a load has achieved since its results were last taken. */
export class Results {
  transactions = 0;
  /** Rejected transactions, counted once per attempt. */
  rejected = 0;
  /** Transactions for which the signatures that were made in advance did not suffice. */
  signedLate = 0;
  /** From the time at which a request was due until it was confirmed. */
  latencies = new Histogram();
  /** From the last attempt to send a request until it was confirmed. */
  lastAttempts = new Histogram();

  /** Returns the results as plain data, and begins again at zero. */
  take(): Counts {
    const taken = { ...this };
    Object.assign(this, new Results());
    return taken;
  }

  add(other: Counts): void {
    this.transactions += other.transactions;
    this.rejected += other.rejected;
    this.signedLate += other.signedLate;
    this.latencies.add(other.latencies);
    this.lastAttempts.add(other.lastAttempts);
  }
}

const readBuffer = Buffer.allocUnsafeSlow(1 << 18);

/**
 * Connects to a port of this machine. All connections read into one buffer, so the bytes are valid
 * only during `onData`. The load shares the cores with the servers, and the clients of Node and of
 * libraries take several times the CPU of prepared bytes on such a socket.
 */
export function openSocket(
  port: number,
  onData: (bytes: Buffer) => void,
  onClose: () => void,
): Socket {
  const callback = (length: number): boolean => {
    onData(readBuffer.subarray(0, length));
    return true;
  };
  const onread = { buffer: readBuffer, callback };
  const socket = connect({ host: '127.0.0.1', port, noDelay: true, onread });
  return socket.on('error', () => {}).on('close', onClose); // `close` follows each error
}
