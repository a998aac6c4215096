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

/** Counts frames. False if the client is above its rate. */
export type CountOverhead = (count: number, isAnonymous: boolean) => boolean;

export function createOverheadLimit(now: () => number): CountOverhead {
  let used = 0;
  let usedAtMs = 0;
  return (count, isAnonymous) => {
    const { burst, perSecond } = isAnonymous ? rates.anonymous : rates.authenticated;
    const nowMs = now();
    const seconds = Math.max(0, nowMs - usedAtMs) / 1000;
    used = Math.max(0, used - seconds * perSecond) + count;
    usedAtMs = nowMs;
    return used <= burst;
  };
}
