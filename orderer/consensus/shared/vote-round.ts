/**
 * The duration of a round of votes, from which the view timeout follows (`suspicion.ts`). Only the
 * round of COMMITs is measured, because a primary can delay the PREPAREs.
 */
import type { Timers } from '../pbft/state.ts';

/** Keeps the longest recent round: each shorter one reduces it by 1/32 of the difference. */
export function countVoteRound(timers: Timers, round: number): void {
  timers.lastVoteRound = round;
  timers.voteRound = Math.max(round, timers.voteRound - Math.ceil((timers.voteRound - round) / 32));
}
