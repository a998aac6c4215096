/** Attacks of a primary: what it proposes, when, and to whom. */

import { nullProposal } from '../../../orderer/consensus/shared/proposing.ts';
import type { Proposal, Reference } from '../../../orderer/consensus/types.ts';
import type { PeerId } from '../../../orderer/transport/transport.ts';
import { type AttackHooks, broadcast, correctPeers } from './interceptor.ts';
import { type AttackSetup, isActivePrimary, viewTimeoutMs } from './messages.ts';

/**
 * Replaces proposals of its channel by those that `forge` returns. Votes of all Byzantine orderers
 * follow.
 */
export function forgeProposals(
  setup: AttackSetup,
  forge: (proposal: Proposal, to: PeerId) => Proposal,
): AttackHooks {
  const { forger, coalition } = setup;
  return {
    transformSent(to, message) {
      const original = forger.decodeProposal(setup, message);
      if (original === undefined || coalition.members.has(to)) return [message];
      const proposal = forge(original.proposal, to);
      if (proposal === original.proposal) return [message];
      return [forger.replaceProposal(setup, to, message, proposal)];
    },
  };
}

/** Another proposal with the same content. A null proposal has one form only. */
function withLaterTime(proposal: Proposal): Proposal {
  return proposal.content === 'null' ? proposal : { ...proposal, time: proposal.time + 1 };
}

/**
 * Sends different lists of references for one sequence to halves or thirds of the peers, or to one
 * peer.
 */
export function equivocateProposals(setup: AttackSetup): AttackHooks {
  const victims = correctPeers(setup);
  const groups = setup.random.pick([2, 3, victims.length]);
  const isolatedVictim = setup.random.pick(victims);
  const groupOf = (to: PeerId): number => {
    if (groups === victims.length) return to === isolatedVictim ? 1 : 0;
    return victims.indexOf(to) % groups;
  };
  return forgeProposals(setup, (proposal, to) => {
    const { sequence, references } = proposal;
    const group = groupOf(to);
    if (group === 0) return proposal;
    if (group === 2) return nullProposal(sequence);
    return references.length > 1
      ? { ...proposal, references: references.slice(0, -1) }
      : withLaterTime(proposal);
  });
}

/**
 * Sends the same references to some peers in another order or with another time. Sometimes appends
 * a byte.
 */
export function varyProposalEncoding(setup: AttackSetup): AttackHooks {
  const forgedProposals = forgeProposals(setup, (proposal, to) => {
    if (to % 2 === 0) return proposal;
    const { references } = proposal;
    if (references.length < 2) return withLaterTime(proposal);
    return { ...proposal, references: [...references].reverse() };
  });
  return {
    transformSent(to, message) {
      if (setup.forger.stepOf(setup, message) !== 'proposal' || !setup.random.chance(0.05))
        return forgedProposals.transformSent?.(to, message) ?? [message];
      return [{ lane: 'proposal', bytes: Buffer.concat([message.bytes, new Uint8Array(1)]) }];
    },
  };
}

/** Votes, but sends no proposals and no new-views. */
export function neverPropose(setup: AttackSetup): AttackHooks {
  return {
    transformSent(_to, message) {
      const step = setup.forger.stepOf(setup, message);
      return step === 'proposal' || step === 'new-view' ? [] : [message];
    },
  };
}

/**
 * Sends each proposal just before the peers suspect the primary, as estimated by its own timers.
 */
export function delayProposals(setup: AttackSetup): AttackHooks {
  const timeoutFraction = setup.random.pick([0.6, 0.75]);
  /** When each proposal is sent, by view and sequence. */
  const sendTimes = new Map<string, number>();
  let lastSendTime = 0;
  return {
    transformSent(to, message) {
      const original = setup.forger.decodeProposal(setup, message);
      if (original === undefined) return [message];
      const position = `${original.view} ${original.proposal.sequence}`;
      if (!sendTimes.has(position)) {
        lastSendTime = Math.max(setup.now(), lastSendTime + timeoutFraction * viewTimeoutMs(setup));
        sendTimes.set(position, lastSendTime);
      }
      const delayMs = (sendTimes.get(position) as number) - setup.now();
      if (delayMs <= 0) return [message];
      setup.schedule(delayMs, () => setup.send(to, message));
      return [];
    },
  };
}

/** Drops batches and attestations of certain origins, so that its channel never proposes them. */
function ignoreOrigins(setup: AttackSetup, isIgnored: (origin: PeerId) => boolean): AttackHooks {
  const { window } = setup.context;
  const { sections } = setup.epoch.protocol.votes;
  return {
    shouldDeliver(from, message) {
      if (message.lane === 'payload') return !isIgnored(from);
      const isAttestation = message.lane === 'register' && message.register >= sections * window;
      return !isAttestation || !isIgnored(Math.floor(message.register / window) - sections);
    },
  };
}

/** Orders the batches of all origins except one. */
export function starveOrigin(setup: AttackSetup): AttackHooks {
  const victim = setup.random.pick(correctPeers(setup));
  return ignoreOrigins(setup, (origin) => origin === victim);
}

/** Orders no batches of others: only its own, old ones again, or null proposals. */
export function proposeOnlyOwnBatches(setup: AttackSetup): AttackHooks {
  const ignoring = ignoreOrigins(setup, (origin) => origin !== setup.self);
  const variant = setup.random.pick(['own', 'old', 'nothing']);
  if (variant === 'own') return ignoring;
  if (variant === 'nothing') return { ...ignoring, ...floodWithNullRequests(setup) };
  let repeated: readonly Reference[] = [];
  const repeatedProposals = forgeProposals(setup, (proposal) => {
    if (repeated.length === 0) repeated = proposal.references.slice(0, 1);
    return proposal.content === 'null' ? proposal : { ...proposal, references: repeated };
  });
  return { ...ignoring, ...repeatedProposals };
}

/** Fills all sequences that may be in flight with null proposals. */
function floodWithNullRequests(setup: AttackSetup): AttackHooks {
  const nullRequests = forgeProposals(setup, ({ sequence }) => nullProposal(sequence));
  return {
    ...nullRequests,
    tick() {
      const replica = setup.getReplica();
      if (replica === undefined || !isActivePrimary(setup)) return;
      for (let offset = 1; offset <= setup.settings.depth; offset++) {
        const proposal = nullProposal(replica.decided + offset);
        broadcast(setup, ...setup.forger.propose(setup, replica.view, proposal));
      }
    },
  };
}

/** Also sends each proposal for other sequences: earlier ones, far ahead, and beyond the window. */
export function proposeWrongSequences(setup: AttackSetup): AttackHooks {
  const { window } = setup.context;
  return {
    transformSent(_to, message) {
      const original = setup.forger.decodeProposal(setup, message);
      if (original === undefined) return [message];
      const { view, proposal } = original;
      const offset = setup.random.pick([-window, -1, 0, 2, window - 1, window, 2 * window]);
      const sequence = Math.max(1, proposal.sequence + offset);
      return [message, setup.forger.encodeProposal(setup, view, { ...proposal, sequence })];
    },
  };
}

/** Communicates with a quorum only. All other peers receive nothing. */
export function isolateMinority(setup: AttackSetup): AttackHooks {
  const { n, quorum } = setup.epoch.config.faultModel;
  const isolated = correctPeers(setup).slice(0, n - quorum);
  return { transformSent: (to, message) => (isolated.includes(to) ? [] : [message]) };
}
