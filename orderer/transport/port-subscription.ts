/** Receives the connections of one cluster from a shared port (`shared-port.ts`), in any thread. */
import { MessageChannel, type MessagePort } from 'node:worker_threads';

/** Asks the main thread for the connections of a cluster, until `events` is closed. */
export type Subscription = {
  /** In hex. */
  readonly cluster: string;
  /**
   * A port for orderers only. Unless `isExact`, a host name stands for all addresses of the machine.
   * Undefined: the ports of Fabric's clients.
   */
  readonly listen: { readonly address: string; readonly isExact: boolean } | undefined;
  readonly events: MessagePort;
};

export type PortEvent =
  | { readonly kind: 'listening' }
  | { readonly kind: 'notListening'; readonly why: string }
  /** The main thread keeps the descriptor open until it gets that number back. */
  | { readonly kind: 'connection'; readonly descriptor: number; readonly received: Uint8Array }
  /** A connection could not be handed over. */
  | { readonly kind: 'connectionLost'; readonly why: string };

type SubscriptionCallbacks = {
  /** Must duplicate the descriptor. `received`: the bytes that were read from it. */
  onSocket(descriptor: number, received: Uint8Array): void;
  onConnectionLost(why: string): void;
};

/**
 * `sharedPorts` comes from `SharedPorts.connectChannel`. Resolves with the function that unsubscribes;
 * rejects if the port cannot be opened.
 */
export function subscribe(
  sharedPorts: MessagePort,
  request: Omit<Subscription, 'events'>,
  callbacks: SubscriptionCallbacks,
): Promise<() => void> {
  const { port1: own, port2: events } = new MessageChannel();
  sharedPorts.postMessage({ ...request, events } satisfies Subscription, [events]);
  const unsubscribe = (): void => {
    // The main thread closes the descriptors of events that are still under way.
    own.removeAllListeners('message');
    own.close();
  };
  return new Promise((resolve, reject) => {
    own.once('close', () => reject(new Error('the shared ports of this orderer are closed')));
    own.on('message', (event: PortEvent) => {
      switch (event.kind) {
        case 'listening':
          resolve(unsubscribe);
          break;
        case 'notListening':
          reject(new Error(event.why));
          unsubscribe();
          break;
        case 'connection':
          callbacks.onSocket(event.descriptor, event.received);
          own.postMessage(event.descriptor);
          break;
        case 'connectionLost':
          callbacks.onConnectionLost(event.why);
          break;
        default:
          event satisfies never;
      }
    });
  });
}
