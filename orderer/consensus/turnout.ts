/**
 * Estimates how many envelopes the primary should wait for after a decision (`admission/gathering.ts`).
 *
 * Those that were ordered plus those that already wait can be too many: a client that a faster orderer
 * has answered may be back before the decision is known here, and then counts twice. All clients would
 * wait for it until the time is up. So after a wait in vain, the estimate is *limited*: it exceeds recent
 * sequences only now and then, which still lets separate groups of clients merge. Without the limit, four clients in
 * the default network get a rate that is 12 % lower.
 */
import type { Sequence } from './types.ts';

export type Turnout = {
  /** The last sequence whose estimate is limited. */
  limitedTo: Sequence;
  /** The most envelopes that were ordered in one of the recent sequences. */
  largest: number;
};

/** At multiples of this sequence, a larger turnout is tried. */
const trialInterval = 8;
/** At multiples of this one, earlier sequences are forgotten. */
const memoryInterval = 8 * trialInterval;

/** Call at each decision. Returns the most envelopes for which the next sequence may wait. */
export function recordTurnout(turnout: Turnout, sequence: Sequence, ordered: number): number {
  turnout.largest = sequence % memoryInterval === 0 ? ordered : Math.max(turnout.largest, ordered);
  return isLimited(turnout, sequence) ? turnout.largest : Number.POSITIVE_INFINITY;
}

/** True if the wait after this sequence is for no more envelopes than recent sequences had. */
function isLimited({ limitedTo }: Turnout, sequence: Sequence): boolean {
  return sequence <= limitedTo && sequence % trialInterval !== 0;
}

/** Call when the wait after this sequence has ended with fewer envelopes than were awaited. */
export function recordShortfall(turnout: Turnout, sequence: Sequence): void {
  turnout.limitedTo = sequence + memoryInterval;
}
