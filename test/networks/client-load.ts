/**
 * Puts steady load on a network. Each client submits one list after the other, and retries until it
 * is certified. Each prefers another orderer, so that every faulty orderer has a client.
 */
import { EventEmitter, once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { createEnvelopeSigner } from '../../cli/client/envelopes.ts';
import { apiUrl, clientMsp, keyFile, type Network } from '../../cli/network/home.ts';
import { Client } from '../../client/client.ts';

const envelopesPerList = 10;
/**
 * Pause between two lists of a client, unless a test waits for progress. More load would slow down the starts and
 * commands of the test.
 */
const paceMs = 2_000;
const retryMs = 100;

export class ClientLoad {
  /** Envelopes that were reported as certified. */
  readonly certified: Uint8Array[] = [];
  readonly #onSend: (envelope: Uint8Array) => void;
  readonly #makeEnvelope: (data: Uint8Array) => Uint8Array;
  /** Number of certified lists, by client. */
  readonly #certifiedLists: number[];
  readonly #events = new EventEmitter();
  readonly #done: Promise<unknown>;
  /** Rejects when the clients have stopped. */
  readonly #stopped: Promise<never>;
  #isStopped = false;
  /** The number of certified lists up to which each client makes no pause. */
  #targets: readonly number[] = [];

  /** `onSend` is called with each envelope before it is submitted. */
  constructor(network: Network, onSend: (envelope: Uint8Array) => void) {
    const { home, channel } = network;
    this.#onSend = onSend;
    this.#makeEnvelope = createEnvelopeSigner({
      key: keyFile(home, 'client'),
      msp: clientMsp,
      channel,
    });
    const urls = network.orderers.map((id) => apiUrl(network, id));
    this.#certifiedLists = urls.map(() => 0);
    this.#done = Promise.all(
      urls.map((_, own) => this.#runClient(own, [...urls.slice(own), ...urls.slice(0, own)])),
    );
    this.#stopped = this.#done.then(() => Promise.reject(new Error('the clients have stopped')));
    this.#stopped.catch(() => {}); // handled by `waitForProgress`
  }

  /**
   * Resolves when each client has certified a list that it created after this call. The last one has then sent a further
   * list, so a fault that follows at once meets transactions on their way.
   */
  async waitForProgress(): Promise<void> {
    const targets = this.#certifiedLists.map((count) => count + 2);
    this.#targets = targets;
    this.#events.emit('wanted');
    while (this.#certifiedLists.some((count, client) => count < targets[client]!))
      await Promise.race([once(this.#events, 'certified'), this.#stopped]);
  }

  /** Stops the clients. Resolves when all submitted envelopes are certified. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#events.emit('wanted');
    await this.#done;
  }

  async #runClient(own: number, orderers: readonly string[]): Promise<void> {
    const client = new Client({ orderers, silenceMs: 500 });
    while (!this.#isStopped) {
      const list = Array.from({ length: envelopesPerList }, () =>
        this.#makeEnvelope(Buffer.from(`client ${own}`)),
      );
      list.forEach(this.#onSend);
      while (!(await isCertified(client, list))) await sleep(retryMs);
      this.certified.push(...list);
      this.#certifiedLists[own]!++;
      this.#events.emit('certified');
      if (this.#certifiedLists[own]! > (this.#targets[own] ?? 0))
        await once(this.#events, 'wanted', { signal: AbortSignal.timeout(paceMs) }).catch(() => {});
    }
  }
}

/** Submits a list. False if no orderer confirmed it: submit the same list again. */
export async function isCertified(client: Client, list: readonly Uint8Array[]): Promise<boolean> {
  try {
    const items = await client.submitList(list);
    return items.every(({ status }) => status === 200);
  } catch (error) {
    if (error instanceof AggregateError) return false;
    throw error;
  }
}
