/**
 * The last step of Broadcast, which needs state that all connections share: the rate limits, the envelopes
 * that arrived before, and the channels with their queues. It runs in the main thread, also for workers.
 */
import type { Crypto } from '../../ledger/crypto-interface.ts';
import {
  isRaft,
  type OnOrderResult,
  type OrderResult,
  type Registrar,
} from '../channels/channel.ts';
import { submitConfigUpdate } from '../channels/config-update.ts';
import type { SubmissionResult } from '../channels/envelope-filters.ts';
import { noSuchChannel } from '../channels/order-result.ts';
import type { LocalIdentity } from '../settings/local-msp.ts';
import type { GrpcServerOptions, Ordering } from './options.ts';
import { RateLimiter } from './rate-limiter.ts';
import { RecentEnvelopes } from './recent-envelopes.ts';

export type OrderingOptions = Pick<GrpcServerOptions, 'settings' | 'log' | 'now'> & {
  readonly registrar: Registrar;
  /** Signs configs. */
  readonly identity: LocalIdentity;
  readonly crypto: Crypto;
};

const accepted: OrderResult = { kind: 'accepted' };

export class SharedOrdering implements Ordering {
  readonly #options: OrderingOptions;
  readonly #recent = new RecentEnvelopes();
  /** Limit the envelopes per second of each TLS client certificate, and of each authority's clients. */
  readonly #clients: RateLimiter;
  readonly #organisations: RateLimiter;

  constructor(options: OrderingOptions) {
    const { settings, now = Date.now } = options;
    const { rate, inactivityTimeoutMs } = settings.throttling;
    this.#options = options;
    this.#clients = new RateLimiter(rate, inactivityTimeoutMs, now);
    this.#organisations = new RateLimiter(rate, inactivityTimeoutMs, now);
  }

  async waitForRate(
    client: string,
    organisation: string,
    isCancelled: () => boolean,
  ): Promise<void> {
    await this.#clients.wait(client, isCancelled);
    await this.#organisations.wait(organisation, isCancelled);
  }

  order(
    name: string,
    envelope: Uint8Array,
    nonce: number,
    connection: object,
    onResult: OnOrderResult,
  ): void {
    const channel = this.#options.registrar.find(name);
    if (channel === undefined) {
      onResult({ kind: 'unavailable', why: `channel ${name} was removed` });
      return;
    }
    // In Raft channels, a Gateway sends to one orderer only, and takes no other status than 200 for success.
    const isToOne = isRaft(channel);
    const isNew = !isToOne && this.#recent.add(nonce, channel.consenters.leaderChanges);
    channel.orderForClient(envelope, isToOne ? undefined : connection, (result) => {
      const isDuplicate = result.kind === 'pending' || result.kind === 'ordered';
      if (isNew && !isDuplicate && result.kind !== 'accepted') this.#recent.remove(nonce);
      // If it is new here, another orderer was faster: for the client, this one has accepted it, too.
      onResult(isDuplicate && (isNew || isToOne) ? accepted : result);
    });
  }

  async updateConfig(name: string, envelope: Uint8Array): Promise<SubmissionResult> {
    const { registrar, identity, crypto, settings, log, now = Date.now } = this.#options;
    const channel = registrar.find(name);
    if (channel === undefined) return noSuchChannel;
    const { hasExpirationChecks } = settings;
    return submitConfigUpdate(channel, envelope, identity, {
      crypto,
      hasExpirationChecks,
      log,
      nowMs: now(),
    });
  }

  close(): void {
    this.#clients.close();
    this.#organisations.close();
  }
}
