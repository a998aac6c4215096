/**
 * Remembers which orderers did not respond, so that later requests begin with another one. The
 * requests and streams of one client share it.
 */
import { faultModelOf } from '../ledger/fault-model.ts';
import { witnessesAmong } from './light/witnesses.ts';

/** How long an orderer comes last after its first failure. Doubles with each further one. */
const demotionMs = 15_000;
const demotionMsMax = 600_000;
const shortSilenceDivisor = 10;
const keyCountMax = 10_000;

type Failures = { readonly count: number; readonly demotedUntil: number };

export class OrdererRanking {
  /** Base URLs, in the order in which the application prefers them. */
  readonly orderers: readonly string[];
  /** Time without a response after which another orderer is asked as well. */
  readonly defaultSilenceMs: number;
  readonly #failures = new Map<string, Failures>();
  /** By idempotency key, the orderer that may be the only one to know it. */
  readonly #keyHolders = new Map<string, string>();
  /** True once an orderer has responded, so that the URLs are not all wrong. */
  hasResponded = false;

  constructor(orderers: readonly string[], silenceMs: number) {
    this.orderers = orderers;
    this.defaultSilenceMs = silenceMs;
  }

  /** A client does not know the fault model in force. `hybrid` allows the most Byzantine orderers. */
  get byzantineMax(): number {
    return faultModelOf('hybrid', this.orderers.length).b;
  }

  /** How many orderers it takes to include a correct one. */
  get witnessCount(): number {
    return witnessesAmong(this.orderers.length);
  }

  /** All orderers; those that failed lately come last. */
  list(): string[] {
    const now = performance.now();
    const demotedUntil = (orderer: string): number =>
      Math.max(0, (this.#failures.get(orderer)?.demotedUntil ?? 0) - now);
    return [...this.orderers].sort((a, b) => demotedUntil(a) - demotedUntil(b));
  }

  /** Like `list`, but an orderer that may have accepted data with this key comes first. */
  listForKey(key: string | undefined): string[] {
    const holder = key && this.#keyHolders.get(key);
    return holder ? [...new Set([holder, ...this.list()])] : this.list();
  }

  /** The orderer may have accepted data with this key, which another one would order again. */
  onKeyHeld(key: string, orderer: string): void {
    const [oldest = key] = this.#keyHolders.set(key, orderer).keys();
    if (this.#keyHolders.size > keyCountMax) this.#keyHolders.delete(oldest);
  }

  /** Shorter for an orderer that did not respond last time. */
  silenceMs(orderer: string): number {
    return this.#failures.has(orderer) ? this.shortSilenceMs : this.defaultSilenceMs;
  }

  /** Long enough for an orderer that works, short enough to ask one that may not. */
  get shortSilenceMs(): number {
    return this.defaultSilenceMs / shortSilenceDivisor;
  }

  onResponse(orderer: string): void {
    this.hasResponded = true;
    this.#failures.delete(orderer);
  }

  /** The orderer did not respond, or later than another one, or had no valid response. */
  onFailure(orderer: string): void {
    const now = performance.now();
    const { count, demotedUntil } = this.#failures.get(orderer) ?? { count: 0, demotedUntil: 0 };
    // Requests that were sent at the same time fail for the same reason.
    if (demotedUntil > now) return;
    const durationMs = Math.min(demotionMsMax, demotionMs * 2 ** count);
    this.#failures.set(orderer, { count: count + 1, demotedUntil: now + durationMs });
  }
}
