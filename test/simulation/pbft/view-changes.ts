/**
 * Attacks with view changes: when to leave a view, what was prepared there, and how the next view
 * starts.
 */

import type { Entry, NewView, ViewChange } from '../../../orderer/consensus/pbft/message.ts';
import { viewChangeDigest } from '../../../orderer/consensus/pbft/wire/signed-messages.ts';
import type { PeerId } from '../../../orderer/transport/transport.ts';
import { pushBadlySignedBatches } from '../byzantine/batches.ts';
import {
  type AttackHooks,
  combineHooks,
  otherPeers,
  type WireMessage,
} from '../byzantine/interceptor.ts';
import {
  type AttackSetup,
  decodeControlMessage,
  encodeSigned,
  nullRequestDigest,
} from './messages.ts';

/** Replaces the view-changes of its channel by those that `forge` returns. */
export function forgeViewChanges(
  setup: AttackSetup,
  forge: (message: ViewChange, to: PeerId) => ViewChange,
): AttackHooks {
  return {
    transformSent(to, message) {
      const decoded = decodeControlMessage(setup, message);
      if (decoded?.kind !== 'view-change' || decoded.from !== setup.self) return [message];
      return [encodeSigned(setup, forge(decoded, to))];
    },
  };
}

/** Requests the next view in every tick, or a view far ahead, or both alternately. */
export function spamViewChanges(setup: AttackSetup): AttackHooks {
  const variant = setup.random.pick(['next', 'far', 'both']);
  let ticks = 0;
  return {
    tick() {
      const replica = setup.getReplica();
      if (replica === undefined) return;
      ticks++;
      const isFar = variant === 'far' || (variant === 'both' && ticks % 2 === 0);
      const message = encodeSigned(setup, {
        kind: 'view-change',
        view: replica.view + (isFar ? 1000 + ticks : 1),
        from: setup.self,
        checkpoint: replica.stableCheckpoint,
        prepared: [],
        prePrepared: [],
        proof: '',
      });
      for (const peer of otherPeers(setup)) setup.send(peer, message);
    },
  };
}

/**
 * Adds impossible entries to valid ones. A receiver that ignores the valid entries, too, loses
 * prepared proposals.
 */
export function addInvalidEntries(setup: AttackSetup): AttackHooks {
  const { window } = setup.context;
  return forgeViewChanges(setup, (message) => {
    const { checkpoint, view, prePrepared } = message;
    const sequence = checkpoint.sequence + window;
    const invalidEntry = {
      sequence,
      digest: nullRequestDigest(setup, sequence),
      view: setup.random.pick([0, view]),
    };
    const isBeforeEntry = ({ sequence }: Entry): boolean => sequence < invalidEntry.sequence;
    return {
      ...message,
      prepared: [...message.prepared.filter(isBeforeEntry), invalidEntry],
      prePrepared: [...prePrepared.filter(isBeforeEntry), invalidEntry],
    };
  });
}

/** Omits prepared proposals from its view-changes, and sometimes pre-prepared ones, too. */
export function omitPreparedEntries(setup: AttackSetup): AttackHooks {
  const keepsPrePrepared = setup.random.chance(0.5);
  return forgeViewChanges(setup, (message) => ({
    ...message,
    prepared: [],
    prePrepared: keepsPrePrepared ? message.prePrepared : [],
  }));
}

/**
 * Sends invalid new-views: with choices that do not follow from the view-changes, with a
 * view-change that nobody received, or to some peers only.
 */
export function forgeNewViews(setup: AttackSetup): AttackHooks {
  const variant = setup.random.pick(['nothing prepared', 'own view-change', 'two']);
  return {
    transformSent(to, message) {
      const decoded = decodeControlMessage(setup, message);
      if (decoded?.kind !== 'new-view' || decoded.view % setup.context.n !== setup.self)
        return [message];
      if (variant === 'two' && to % 2 === 0) return [message];
      if (variant === 'own view-change') return withForgedViewChange(setup, decoded);
      const choices = decoded.choices.map(({ sequence }) => ({
        sequence,
        digest: nullRequestDigest(setup, sequence),
      }));
      return [encodeSigned(setup, { ...decoded, choices })];
    },
  };
}

/** References a new view-change of its own in the new-view. It claims that nothing was prepared. */
function withForgedViewChange(setup: AttackSetup, decoded: NewView): readonly WireMessage[] {
  const ownViewChange = setup.getReplica()?.viewChanges[setup.self]?.message;
  if (ownViewChange === undefined) return [encodeSigned(setup, decoded)];
  const emptyViewChange = { ...ownViewChange, prepared: [], prePrepared: [] };
  const digest = viewChangeDigest(setup.context, emptyViewChange);
  const viewChanges = decoded.viewChanges.map((viewChange) =>
    viewChange.replica === setup.self ? { ...viewChange, digest } : viewChange,
  );
  return [encodeSigned(setup, emptyViewChange), encodeSigned(setup, { ...decoded, viewChanges })];
}

/** Sends badly signed batches to one peer only, and claims in each view-change that they were prepared. */
export function claimWithheldPrepared(setup: AttackSetup): AttackHooks {
  const forgedViewChanges = forgeViewChanges(setup, (message) => ({
    ...message,
    prepared: [...new Map(message.prePrepared.map((entry) => [entry.sequence, entry])).values()],
  }));
  return combineHooks(pushBadlySignedBatches(setup), forgedViewChanges);
}
