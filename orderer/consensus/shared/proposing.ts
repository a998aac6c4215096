/**
 * When a primary proposes, what it proposes, and what backups require of a proposal (pbft/protocol.md §3.5).
 *
 * A primary waits up to the pace interval for more batches, because one sequence costs as much as hundreds of
 * envelopes: if it proposed at every opportunity, lists in the default network would get a rate that is 12 % lower.
 * But while nothing is in flight, it waits only for the clients of the last decision (`admission/gathering.ts`).
 * Otherwise those would get one answer in each interval, however fast the orderers are.
 */

import { clockAheadMsMax } from '../../../ledger/types.ts';
import type { ReplicaConfig } from '../config.ts';
import { countEnvelopes } from '../references.ts';
import { recordTurnout } from '../turnout.ts';
import type { Proposal, Sequence } from '../types.ts';
import { countFreeEnvelopes, fitsInBlock, hasFreeBatches, selectBatches } from './batch-pool.ts';
import { nthHighest } from './quorum.ts';
import { nonVotingReason } from './rollback-check.ts';
import { isWithinSpeedLimit } from './speed-limit.ts';
import { isInWindow, isSkipped, isViewActive, primaryOf, type SharedState } from './state.ts';

/** Texts for the debug log. */
export const reasons = {
  noRoom: 'too much decided payload is not certified',
  tooFast: 'the order has a speed limit after a stale batch',
  noProposal: 'only its digest is known',
  config: 'the config may change before it',
} as const;

export function nullProposal(sequence: Sequence): Proposal {
  return { content: 'null', sequence, time: 0, references: [] };
}

export function isWellFormed(
  config: ReplicaConfig,
  { content, time, references }: Proposal,
): boolean {
  if (content === 'null') return references.length === 0 && time === 0;
  let envelopes = 0;
  let bytes = 0;
  for (const reference of references) {
    envelopes += reference.count;
    bytes += reference.bytes;
  }
  return (
    (content === 'batches' || references.length === 1) &&
    references.length > 0 &&
    fitsInBlock(config, references.length, envelopes, bytes)
  );
}

/** False if too many payload bytes are assembled and not certified. */
export function hasRoom(state: SharedState): boolean {
  return state.uncertifiedBytes < state.config.uncertifiedBytesMax;
}

/**
 * Why a backup does not accept this proposal yet; undefined if it does. In `crash` the primary is trusted to follow
 * `proposalTime`, so that a backup whose clock is behind still votes.
 */
export function findReasonToWait(state: SharedState, proposal: Proposal): string | undefined {
  const { config, clock, agreedTime, decided } = state;
  const { time, sequence } = proposal;
  if (config.name !== 'crash' && time > Math.max(clock + clockAheadMsMax, agreedTime))
    return 'its time is ahead of our clock';
  if (!hasRoom(state) && sequence > decided + 1) return reasons.noRoom;
  return isWithinSpeedLimit(state, sequence) ? undefined : reasons.tooFast;
}

/**
 * The maximum of the agreed time and the (f+1)-th lowest clock. It is within the range of the
 * clocks of correct replicas, even if our own clock is wrong and f others are Byzantine
 * (pbft/protocol.md §10). With 2f+1 replicas, a single silent one would add its weight to our own
 * clock. So there, the lowest clock that is known stands for each replica that has reported none.
 */
function proposalTime({ agreedTime, clock, peers, weakQuorum, config }: SharedState): number {
  let unknownOffset = 0;
  if (config.name !== 'byzantine')
    for (const { clockOffset } of peers) unknownOffset = Math.min(unknownOffset, clockOffset);
  const offsets = peers.map(({ status, clockOffset }, replica) =>
    status === undefined && replica !== config.self ? unknownOffset : clockOffset,
  );
  return Math.max(agreedTime, clock + nthHighest(offsets, offsets.length - weakQuorum + 1));
}

/** Call at each decision: its clients are about to be answered, and may submit again. */
export function awaitReturningClients(state: SharedState, proposal: Proposal): void {
  const { config, view, turnout } = state;
  if (config.isGathering !== true || primaryOf(state, view) !== config.self) return;
  const ordered = countEnvelopes(proposal.references);
  const awaitedMax = recordTurnout(turnout, proposal.sequence, ordered);
  state.awaitedEnvelopes = Math.min(ordered + countFreeEnvelopes(state), awaitedMax);
}

function nextProposal(state: SharedState, sequence: Sequence): Proposal | undefined {
  const { config, pool } = state;
  const { content, references, isFull } = selectBatches(state);
  if (references.length === 0) {
    return sequence <= state.nullRequestsTo ? nullProposal(sequence) : undefined;
  }
  const isDue = isFull || state.elapsedTicks - state.proposedAt >= config.paceTicks;
  const isIdle = sequence === state.decided + 1;
  const isComplete = countEnvelopes(references) >= state.awaitedEnvelopes;
  if (!isDue && !(isIdle && isComplete)) {
    const reason = 'more batches may follow';
    config.trace?.('batches not proposed', { reason, view: state.view, sequence });
    return undefined;
  }
  // After a full proposal the rotation goes on where it has stopped. Otherwise, among many origins, each would
  // be served many times in a row and then wait as long, which the backups would take for a delay by the primary.
  const lastOrigin = isFull ? references.at(-1)!.origin : pool.nextOrigin;
  pool.nextOrigin = (lastOrigin + 1) % config.n;
  return { content, sequence, time: proposalTime(state), references };
}

/** Why this primary may not propose the sequence now; undefined if it may. */
function findObstacle(state: SharedState, sequence: Sequence): string | undefined {
  const { view, decided, config } = state;
  const nonVoting = nonVotingReason(state);
  if (nonVoting !== undefined) return nonVoting;
  if (isSkipped(state, view)) return 'the epoch skips this view';
  if (view === state.restoredView) return 'proposals before the restart may be forgotten';
  if (state.transferTarget > 0) return 'a state transfer is running';
  if (!isInWindow(state, sequence)) return 'the window is full';
  if (sequence - decided > config.depth) return 'enough sequences are in flight';
  if (!hasRoom(state)) return reasons.noRoom;
  return isWithinSpeedLimit(state, sequence) ? undefined : reasons.tooFast;
}

/**
 * The proposal for this sequence, if this replica is the primary and one is due: when it is full,
 * when the pace interval is over, or when nothing is in flight and the awaited clients are back.
 * After a restart it proposes nothing in the view that the journal names: proposals that it sent
 * there may be missing in the journal.
 */
export function takeDueProposal<State extends SharedState>(
  state: State,
  sequence: Sequence,
  isBlockedByConfig: (state: State, sequence: Sequence) => boolean,
): Proposal | undefined {
  const { config, view } = state;
  if (primaryOf(state, view) !== config.self || !isViewActive(state)) return undefined;
  if (sequence > state.nullRequestsTo && !hasFreeBatches(state)) return undefined;
  const obstacle =
    findObstacle(state, sequence) ??
    (isBlockedByConfig(state, sequence) ? reasons.config : undefined);
  if (obstacle !== undefined) {
    config.trace?.('batches not proposed', { reason: obstacle, view, sequence });
    return undefined;
  }
  const proposal = nextProposal(state, sequence);
  if (proposal === undefined) return undefined;
  state.proposed = sequence;
  state.proposedAt = state.elapsedTicks;
  return proposal;
}

/**
 * True if a proposal may leave before its record is durable (`early`). It is not a vote, but the
 * journal must name its view already: a restart then knows not to propose there again. In view 0 the
 * record of the first proposal names it.
 */
export function mayProposeEarly(state: SharedState): boolean {
  return state.view > 0 || state.assembled > state.epochStart;
}
