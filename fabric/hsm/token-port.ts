/** Connects the thread of a channel to the token in the main thread. Both ends of the port are here. */
import { MessageChannel, type MessagePort } from 'node:worker_threads';
import type { Purpose } from '../../orderer/signing/orderer-signer.ts';
import type { KeyDevice } from './key-device.ts';
import type { Token } from './token.ts';

type Request = {
  readonly id: number;
  readonly key: string;
  readonly message: Uint8Array;
  readonly purpose: Purpose;
};

type Event =
  | { readonly kind: 'answer'; readonly id: number; readonly signature: Uint8Array | undefined }
  | { readonly kind: 'problems'; readonly problems: Token['problems'] };

/** A port for one run of a channel. It may be sent to a thread. */
export function openTokenPort(token: Token): MessagePort {
  const { port1: port, port2 } = new MessageChannel();
  const send = (event: Event): void => port.postMessage(event);
  const sendProblems = (): void => send({ kind: 'problems', problems: token.problems });
  port.on('message', async ({ id, key, message, purpose }: Request) => {
    const signature = await token.sign(key, message, purpose);
    // A copy, because a view would be sent with its whole buffer.
    send({ kind: 'answer', id, signature: signature && Uint8Array.from(signature) });
  });
  port.once('close', token.onChange(sendProblems));
  port.unref();
  sendProblems();
  return port2;
}

/** The token behind such a port. */
export class RemoteToken implements KeyDevice {
  readonly #port: MessagePort;
  readonly #open = new Map<number, (signature: Uint8Array | undefined) => void>();
  #problems: Token['problems'] = new Map();
  #nextId = 0;
  #isClosed = false;

  constructor(port: MessagePort) {
    this.#port = port;
    port.on('message', (event: Event) => {
      if (event.kind === 'problems') this.#problems = event.problems;
      else {
        this.#open.get(event.id)?.(event.signature);
        this.#open.delete(event.id);
      }
    });
    port.once('close', () => {
      this.#isClosed = true;
      for (const resolve of this.#open.values()) resolve(undefined);
    });
  }

  problemOf(key: string): string | undefined {
    return this.#problems.get(key);
  }

  sign(key: string, message: Uint8Array, purpose: Purpose): Promise<Uint8Array | undefined> {
    if (this.#isClosed) return Promise.resolve(undefined);
    const id = this.#nextId++;
    this.#port.postMessage({ id, key, message, purpose } satisfies Request);
    return new Promise((resolve) => this.#open.set(id, resolve));
  }
}
