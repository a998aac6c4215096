/**
 * Attacks on a majority quorum: a Byzantine replica and one correct replica take a step without the
 * other correct ones, which must all vote from then on.
 */

import { pushBadlySignedBatches } from '../byzantine/batches.ts';
import {
  type AttackHooks,
  combineHooks,
  correctPeers,
  otherPeers,
} from '../byzantine/interceptor.ts';
import {
  type AttackSetup,
  decodeShared,
  encodeShared,
  isFrame,
  isVote,
} from '../byzantine/messages.ts';
import { decode } from './messages.ts';

/** Sends votes, proofs, checkpoints and block signatures to one correct replica only. */
export function favorOneReplica(setup: AttackSetup): AttackHooks {
  const favored = setup.random.pick(correctPeers(setup));
  return {
    transformSent(to, message) {
      const isEvidence =
        isVote(setup, message) ||
        decode(setup, message)?.kind === 'proof' ||
        isFrame(message, 'blockSignature') ||
        setup.forger.stepOf(setup, message) === 'checkpoint';
      return isEvidence && to !== favored ? [] : [message];
    },
  };
}

/**
 * Pushes a batch with an invalid signature to one replica, lets only that one see its votes, and falls
 * silent. If the replica voted for the batch, no view could begin: it cannot forward the batch.
 */
export function pushBadBatchAndFallSilent(setup: AttackSetup): AttackHooks {
  const [victim] = otherPeers(setup);
  let silentFromMs = Number.POSITIVE_INFINITY;
  const silence: AttackHooks = {
    transformSent(to, message) {
      if (message.lane === 'payload')
        silentFromMs = Math.min(silentFromMs, setup.now() + setup.random.between(20, 200));
      const hasBegun = silentFromMs < Number.POSITIVE_INFINITY;
      return setup.now() >= silentFromMs || (hasBegun && to !== victim) ? [] : [message];
    },
  };
  return combineHooks(pushBadlySignedBatches(setup), silence);
}

/**
 * Waits until a backup suspects a correct primary, joins that suspicion towards this backup alone, and
 * falls silent. The backup votes no more in this view, and the primary sees no quorum of suspicions.
 */
export function helpOneBackupLeave(setup: AttackSetup): AttackHooks {
  const { context, coalition } = setup;
  let isSilent = false;
  return {
    shouldDeliver(from, message) {
      const status = decodeShared(setup, message, 'status');
      if (isSilent || status === undefined || status.suspectedView !== status.requestedView)
        return true;
      const primary = status.view % context.n;
      if (from === primary || coalition.members.has(from) || coalition.members.has(primary))
        return true;
      isSilent = true;
      setup.schedule(0, () =>
        setup.send(from, encodeShared(setup, { ...status, isAwaitingPeerHistory: false })),
      );
      return true;
    },
    transformSent: (_to, message) => (isSilent ? [] : [message]),
  };
}

/**
 * Helps to certify a config block, but neither enters the next epoch nor lets one correct replica
 * learn of it. That replica stays connected to a quorum of the old epoch, and sees nobody ahead.
 */
export function stayInOldEpoch(
  setup: AttackSetup,
  victim = setup.random.pick(correctPeers(setup)),
): AttackHooks {
  const { sequence } = setup.epoch;
  const idle = { accepted: sequence, decided: sequence, certified: sequence, stable: sequence };
  return {
    shouldDeliver: (_from, message) =>
      message.lane !== 'frame' || setup.getReplica()?.isEpochOver !== true,
    transformSent(to, message) {
      if (to !== victim || message.lane === 'payload') return [message];
      const status = decodeShared(setup, message, 'status');
      return status === undefined ? [] : [encodeShared(setup, { ...status, ...idle })];
    },
  };
}
