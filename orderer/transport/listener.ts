/** Lets peers connect to a device: at an address of its own, or through a shared port. */

import { succeeds } from '../../base/attempt.ts';
import type { Device } from '../../rdma-binding/interface.ts';
import type { RdmaSettings } from './rdma-options.ts';
import { isTls } from './tls-tunnels.ts';

export class Listener {
  readonly #device: Device;
  readonly #options: RdmaSettings;
  #unsubscribe: (() => void) | undefined;
  #isUnreachable = false;
  #isClosed = false;

  constructor(device: Device, options: RdmaSettings) {
    this.#device = device;
    this.#options = options;
  }

  async start(): Promise<void> {
    const { accept } = this.#options;
    if (accept === undefined) return this.#listen();
    this.#unsubscribe = await accept((descriptor, received) => this.#adopt(descriptor, received));
    if (this.#isClosed) this.close();
  }

  /**
   * To be called while the device has no listening address: the NIC was removed, and it or another one
   * may appear at any time; or the file of the Unix socket was deleted.
   */
  listenAgain(): void {
    const { provider, accept, log } = this.#options;
    if (accept !== undefined) return;
    const endpoint = provider === 'verbs' ? 'RDMA device' : 'listening socket';
    if (!this.#isUnreachable) log(`${endpoint} lost`, undefined);
    this.#isUnreachable = true;
    if (!succeeds(() => this.#listen())) return; // Not available yet: the next heartbeat tries again.
    this.#isUnreachable = false;
    log(`${endpoint} available again`, undefined);
  }

  close(): void {
    this.#isClosed = true;
    this.#unsubscribe?.();
  }

  /** Listens at the first address that works. Throws the error of the last one. */
  #listen(): void {
    const { self, peers, beforeListen } = this.#options;
    const { address, alternatives = [] } = peers[self]!;
    beforeListen?.();
    for (const [index, candidate] of [address, ...alternatives].entries()) {
      try {
        this.#device.listen(candidate);
        return;
      } catch (error) {
        if (index === alternatives.length) throw error;
      }
    }
  }

  #adopt(descriptor: number, received: Uint8Array): void {
    const { tunnels, cluster, trace } = this.#options;
    const adoptTunnel = (end: number): void => this.#device.adopt(end, new Uint8Array(0));
    try {
      if (tunnels === undefined || !isTls(received)) this.#device.adopt(descriptor, received);
      else tunnels.accept(descriptor, received, cluster, adoptTunnel);
    } catch (error) {
      // An unauthenticated connection can cause this, for example with too many bytes.
      trace?.('connection rejected', undefined, { reason: (error as Error).message });
    }
  }
}
