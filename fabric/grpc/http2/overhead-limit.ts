/**
 * Limits the rate of frames that cause work and lead to no response: settings, streams that are reset
 * before their response, and streams that are refused.
 */

/** A client may send `burst` of them at once, and then `perSecond`. */
type Rate = { readonly burst: number; readonly perSecond: number };

/**
 * Fabric's Gateway cancels one call for each transaction, some of them before their response. Its rate
 * is that of a client with credentials, which is above what one connection can submit.
 */
const rates: Readonly<Record<'anonymous' | 'authenticated', Rate>> = {
  anonymous: { burst: 1_000, perSecond: 100 },
  authenticated: { burst: 100_000, perSecond: 50_000 },
};

export class OverheadLimit {
  readonly #now: () => number;
  #used = 0;
  #usedAtMs = 0;

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Counts frames. False if the client is above its rate. */
  add(count: number, isAnonymous: boolean): boolean {
    const { burst, perSecond } = isAnonymous ? rates.anonymous : rates.authenticated;
    const nowMs = this.#now();
    const seconds = Math.max(0, nowMs - this.#usedAtMs) / 1000;
    this.#used = Math.max(0, this.#used - seconds * perSecond) + count;
    this.#usedAtMs = nowMs;
    return this.#used <= burst;
  }
}
