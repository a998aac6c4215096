/** Attacks with the votes of PBFT: for what, and to whom they are sent. */
import type { Commit, Prepare } from '../../../orderer/consensus/pbft/message.ts';
import type { Digest } from '../../../orderer/consensus/types.ts';
import type { AttackHooks } from '../byzantine/interceptor.ts';
import { type AttackSetup, decodeVote, encodeVote, nullRequestDigest } from './messages.ts';

type Vote = Prepare | Commit;

/** Sends conflicting votes for one sequence: by phase, by peer, or one after the other. */
export function equivocateVotes(setup: AttackSetup): AttackHooks {
  const variant = setup.random.pick(['phase', 'peer', 'both']);
  return {
    transformSent(to, message) {
      const original = decodeVote(setup, message);
      if (original === undefined) return [message];
      const conflicting = encodeVote(setup, {
        ...original,
        digest: nullRequestDigest(setup, original.sequence),
      });
      if (variant === 'phase') return original.kind === 'commit' ? [conflicting] : [message];
      if (variant === 'peer') return to % 2 === 0 ? [conflicting] : [message];
      return setup.random.chance(0.5) ? [message, conflicting] : [conflicting, message];
    },
  };
}

/**
 * Overwrites a vote with a conflicting one while peers read it, and then restores the first one.
 */
export function overwriteVotes(setup: AttackSetup): AttackHooks {
  const { random } = setup;
  return {
    transformSent(to, message) {
      const original = decodeVote(setup, message);
      if (original === undefined) return [message];
      const conflicting = encodeVote(setup, {
        ...original,
        digest: nullRequestDigest(setup, original.sequence),
      });
      setup.schedule(random.between(0, 5), () => setup.send(to, conflicting));
      setup.schedule(random.between(5, 10), () => setup.send(to, message));
      return [message];
    },
  };
}

/** Votes for the digest that got the fewest votes so far, the same one at all peers. */
export function voteForMinority(setup: AttackSetup): AttackHooks {
  const receivedDigests = new Map<string, Digest[]>();
  const chosenDigests = new Map<string, Digest>();
  const positionOf = ({ kind, view, sequence }: Vote): string => `${kind} ${view} ${sequence}`;
  return {
    shouldDeliver(_from, message) {
      const received = decodeVote(setup, message);
      if (received === undefined) return true;
      const position = positionOf(received);
      receivedDigests.set(position, [...(receivedDigests.get(position) ?? []), received.digest]);
      return true;
    },
    transformSent(_to, message) {
      const original = decodeVote(setup, message);
      if (original === undefined) return [message];
      const position = positionOf(original);
      const digests = receivedDigests.get(position) ?? [];
      const count = (digest: Digest): number => digests.filter((other) => other === digest).length;
      const candidates = [nullRequestDigest(setup, original.sequence), original.digest, ...digests];
      const digest =
        chosenDigests.get(position) ?? candidates.reduce((a, b) => (count(b) < count(a) ? b : a));
      chosenDigests.set(position, digest);
      return [encodeVote(setup, { ...original, digest })];
    },
  };
}
