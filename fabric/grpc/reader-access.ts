/** Decides whether the client of a Deliver request may read a channel, while the request lasts. */
import { accessPolicy, type FabricConfig } from '../../ledger/fabric/config.ts';
import type { SignedData } from '../../ledger/msp/msp.ts';
import { expirationMs } from '../channels/envelope-filters.ts';

export class ReaderAccess {
  readonly #request: SignedData;
  readonly #expirationMs: number;
  /** Sequence of the config under which the policy was evaluated last. */
  #sequence = -1;

  constructor(config: FabricConfig, request: SignedData, hasExpirationChecks: boolean) {
    this.#request = request;
    this.#expirationMs = hasExpirationChecks
      ? expirationMs(config, request.identity)
      : Number.POSITIVE_INFINITY;
  }

  /** Undefined if the client may read the next block, else the reason. */
  check(config: FabricConfig, nowMs: number): string | undefined {
    if (nowMs > this.#expirationMs) return 'deliver client identity expired';
    if (config.sequence === this.#sequence) return undefined;
    const policy = accessPolicy(config, 'Readers');
    const reason = config.evaluate(policy, [this.#request]);
    if (reason === undefined) this.#sequence = config.sequence;
    return reason;
  }
}
