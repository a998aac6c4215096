/**
 * Makes the signatures of a channel's stages in one epoch, and passes them on in the order of the requests. With a
 * key in a file, that happens before `sign` returns. A device gets a few requests at a time, and one that has failed
 * is repeated until it succeeds. After `close`, no signature is passed on.
 *
 * A key in an HSM needs milliseconds. The next batch waits for the signature of the previous one, so blocks grow with that
 * delay, and the rate of signatures does not limit that of transactions.
 *
 * The callers bound the queue: the window limits batches and blocks, and a newer message replaces one that waits.
 */
import { empty } from '../../ledger/protobuf.ts';
import { type OrdererSigner, whenSigned } from './orderer-signer.ts';

type SigningQueuePort = {
  /** Signatures were passed on outside of a turn. */
  onLateSignatures(): void;
  onFatal(error: Error): void;
};

type Request = {
  readonly message: Uint8Array;
  readonly onSigned: (signature: Uint8Array) => void;
  readonly isNeeded: (() => boolean) | undefined;
  state: 'waiting' | 'started' | 'failed' | 'signed';
  signature: Uint8Array;
  /** Ticks since it was started. */
  ticks: number;
};

/** More would gain little, and a device that makes one signature at a time would keep other requests waiting. */
const startedMax = 4;

export class SigningQueue {
  readonly #signer: OrdererSigner;
  readonly #port: SigningQueuePort;
  /** Oldest first. */
  #requests: Request[] = [];
  /** True during a call of the signer. A result that comes meanwhile is part of the caller's turn. */
  #isCalling = false;
  #isClosed = false;

  constructor(signer: OrdererSigner, port: SigningQueuePort) {
    this.#signer = signer;
    this.#port = port;
  }

  get isBusy(): boolean {
    return this.#requests.length > 0;
  }

  /** A request that has had to wait is dropped if `isNeeded` returns false. */
  sign(message: Uint8Array, onSigned: Request['onSigned'], isNeeded?: () => boolean): void {
    this.#add({ message, onSigned, isNeeded, state: 'waiting', signature: empty, ticks: 0 });
  }

  /** Executes an action when all signatures that were requested before it have been passed on. */
  afterEarlier(onSigned: () => void): void {
    const [message, signature] = [empty, empty];
    this.#add({ message, onSigned, isNeeded: undefined, state: 'signed', signature, ticks: 0 });
  }

  #add(request: Request): void {
    if (this.#isClosed) return;
    this.#requests.push(request);
    this.#advance();
  }

  /** Repeats the failed requests. Returns for how many ticks the device has had the oldest open one. */
  tick(): number {
    if (this.#requests.length === 0) return 0;
    let longestTicks = 0;
    for (const request of this.#requests) {
      if (request.state === 'started') longestTicks = Math.max(longestTicks, ++request.ticks);
      else if (request.state === 'failed' && this.#signer.device?.problem === undefined)
        request.state = 'waiting';
    }
    this.#resume();
    return longestTicks;
  }

  close(): void {
    this.#isClosed = true;
    this.#requests = [];
  }

  /** Returns true if a signature was passed on. A callback may add requests, or close the queue. */
  #advance(): boolean {
    for (let hasAdvanced = false; ; hasAdvanced = true) {
      for (let index = 0; index < startedMax; index++) {
        const request = this.#requests[index];
        if (request?.state === 'waiting') this.#start(request);
      }
      const first = this.#requests[0];
      if (first?.state !== 'signed') return hasAdvanced;
      this.#requests.shift();
      first.onSigned(first.signature);
    }
  }

  #start(request: Request): void {
    request.state = 'started';
    request.ticks = 0;
    this.#isCalling = true;
    whenSigned(this.#signer.sign(request.message), (signature) => {
      request.state = signature === undefined ? 'failed' : 'signed';
      request.signature = signature ?? empty;
      if (!this.#isCalling) this.#resume();
    });
    this.#isCalling = false;
  }

  /** Continues after a wait. */
  #resume(): void {
    try {
      this.#requests = this.#requests.filter(
        ({ state, isNeeded }) =>
          state === 'started' || state === 'signed' || (isNeeded?.() ?? true),
      );
      if (this.#advance()) this.#port.onLateSignatures();
    } catch (error) {
      this.#port.onFatal(error as Error);
    }
  }
}
