/** Attacks on the fast path, in which the PREPAREs of all replicas decide a sequence. */
import type { Entry } from '../../../orderer/consensus/pbft/message.ts';
import type { Sequence } from '../../../orderer/consensus/types.ts';
import type { PeerId } from '../../../orderer/transport/transport.ts';
import { type AttackHooks, combineHooks, correctPeers } from '../byzantine/interceptor.ts';
import {
  type AttackSetup,
  decodeControlMessage,
  decodeVote,
  nullRequestDigest,
} from './messages.ts';
import { forgeViewChanges } from './view-changes.ts';

/** Returns a function that draws one value for each sequence, and remembers it. */
function drawBySequence<T>(draw: () => T): (sequence: Sequence) => T {
  const drawn = new Map<Sequence, T>();
  return (sequence) => {
    if (!drawn.has(sequence)) drawn.set(sequence, draw());
    return drawn.get(sequence) as T;
  };
}

/** Sends its votes and decisions only to the peers for which `isReceiver` is true. */
export function voteOnlyFor(
  setup: AttackSetup,
  isReceiver: (to: PeerId, sequence: Sequence) => boolean,
): AttackHooks {
  return {
    transformSent(to, message) {
      const decoded = decodeVote(setup, message) ?? decodeControlMessage(setup, message);
      const isVote =
        decoded?.kind === 'prepare' || decoded?.kind === 'commit' || decoded?.kind === 'decided';
      return isVote && !isReceiver(to, decoded.sequence) ? [] : [message];
    },
  };
}

/**
 * Lets one replica alone decide fast, or all but one. In between it votes correctly, so that the
 * others expect its vote and hold their COMMITs back.
 */
export function prepareForSome(setup: AttackSetup): AttackHooks {
  const { random } = setup;
  const peers = correctPeers(setup);
  const excludedPeers = drawBySequence(() => {
    const chosen = random.pick(peers);
    return random.pick([[], [], [chosen], peers.filter((peer) => peer !== chosen)]);
  });
  return voteOnlyFor(setup, (to, sequence) => !excludedPeers(sequence).includes(to));
}

/** Sends half of its votes about when the others stop waiting for them: after one or two ticks. */
export function voteLate(setup: AttackSetup): AttackHooks {
  const { random } = setup;
  const delayMsMax = random.pick([10, 20, 30]);
  const delayMsOf = drawBySequence(() => random.pick([0, random.between(5, delayMsMax)]));
  return {
    transformSent(to, message) {
      const vote = decodeVote(setup, message);
      const delayMs = vote === undefined ? 0 : delayMsOf(vote.sequence);
      if (delayMs === 0) return [message];
      setup.schedule(delayMs, () => setup.send(to, message));
      return [];
    },
  };
}

export const claims = ['nothing', 'a rival in Q', 'a rival in P and Q'] as const;
export type Claim = (typeof claims)[number];

/**
 * Hides its votes in each view-change, and may claim rivals instead: digests that another replica
 * voted for in an earlier view. If there are none, it claims null requests.
 */
export function denyVotes(setup: AttackSetup, claim: Claim): AttackHooks {
  const receivedVotes = new Map<Sequence, Entry[]>();
  const rivalsOf = (votes: readonly Entry[]): Entry[] => {
    const rivals = votes.flatMap(
      ({ sequence, digest, view }) =>
        receivedVotes
          .get(sequence)
          ?.findLast((vote) => vote.view < view && vote.digest !== digest) ?? [],
    );
    if (rivals.length > 0) return rivals;
    return votes.map((vote) => ({ ...vote, digest: nullRequestDigest(setup, vote.sequence) }));
  };
  const forgedViewChanges = forgeViewChanges(setup, (message) => {
    const votes = message.prePrepared.toSorted(
      (a, b) => a.sequence - b.sequence || a.view - b.view,
    );
    const lastVotes = new Map(votes.map((vote) => [vote.sequence, vote]));
    const rivals = claim === 'nothing' ? [] : rivalsOf([...lastVotes.values()]);
    // The highest view that a well-formed entry can have.
    const prePrepared = rivals.map((rival) => ({ ...rival, view: message.view - 1 }));
    return { ...message, prepared: claim === 'a rival in P and Q' ? rivals : [], prePrepared };
  });
  return {
    ...forgedViewChanges,
    shouldDeliver(_from, message) {
      const vote = decodeVote(setup, message);
      if (vote !== undefined)
        receivedVotes.set(vote.sequence, [...(receivedVotes.get(vote.sequence) ?? []), vote]);
      return true;
    },
  };
}

/** Lets some replicas decide fast, and denies its votes in the next view change. */
export function denyFastDecisions(setup: AttackSetup): AttackHooks {
  return combineHooks(prepareForSome(setup), denyVotes(setup, setup.random.pick(claims)));
}
