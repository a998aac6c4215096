/** Attacks with batches: invalid signatures, late payload, reused batch IDs. */

import type { Proposal, Reference, Sequence } from '../../../orderer/consensus/types.ts';
import { readU32, toHex } from '../../../orderer/encoding/bytes.ts';
import { envelopesOffset, writeSignature } from '../../../orderer/payload/batch.ts';
import { type PayloadMessage, resealBatch } from './forged-ids.ts';
import {
  type AttackHooks,
  broadcast,
  combineHooks,
  correctPeers,
  type WireMessage,
} from './interceptor.ts';
import {
  type AttackSetup,
  encodeAttestation,
  isActivePrimary,
  isFrame,
  isVote,
  viewTimeoutMs,
} from './messages.ts';
import { forgeProposals } from './proposals.ts';
import { withholdPayload } from './selective-sending.ts';
import { delayVotes } from './votes.ts';

const hasBatch = (message: WireMessage): boolean =>
  message.lane === 'payload' || isFrame(message, 'payloadResponse');

/** Replaces the signature in a push or a response. The digest does not cover it, and stays valid. */
function withSignature(message: WireMessage, signature: Uint8Array): WireMessage {
  if (!hasBatch(message)) return message;
  const bytes = message.bytes.slice();
  writeSignature({ bytes, split: envelopesOffset(readU32(bytes, 56)) }, signature);
  return { ...message, bytes };
}

export const withInvalidSignature = (message: WireMessage): WireMessage =>
  withSignature(message, new Uint8Array(64).fill(1));

/** Sends its batches to the primary only, and never signs them. It does not vote, which would prove them. */
export function withholdBatchSignatures(setup: AttackSetup): AttackHooks {
  return {
    transformSent(to, message) {
      if (!hasBatch(message)) return isVote(setup, message) ? [] : [message];
      const primary = (setup.getReplica()?.view ?? 0) % setup.context.n;
      return to === primary ? [withSignature(message, new Uint8Array(0))] : [];
    },
  };
}

/** Attests peers' batches before all others, then forwards them with an invalid signature. */
export function corruptBatchSignatures(setup: AttackSetup): AttackHooks {
  return {
    shouldDeliver(_from, message) {
      if (message.lane !== 'payload') return true;
      const { reference } = resealBatch(setup, message, {});
      broadcast(setup, encodeAttestation(setup, { kind: 'attest', ...reference }));
      return true;
    },
    transformSent: (_to, message) => [
      message.lane === 'frame' ? withInvalidSignature(message) : message,
    ],
  };
}

/**
 * Sends more badly signed batches than peers store, and votes for them when peers have dropped
 * them. It sends nothing else except new-views, because its own channel would otherwise help to
 * leave the view earlier.
 */
export function voteForDroppedBatches(setup: AttackSetup): AttackHooks {
  const delayedVotes = delayVotes(setup);
  const count = setup.settings.batchEnvelopesMax;
  return {
    transformSent(peer, message) {
      if (message.lane === 'frame' && setup.forger.stepOf(setup, message) !== 'new-view') return [];
      if (message.lane !== 'payload')
        return delayedVotes.transformSent?.(peer, message) ?? [message];
      const { number } = resealBatch(setup, message, {}).reference;
      const extraBatches = Array.from({ length: 24 }, (_, i) =>
        resealBatch(setup, message, { number: number + i + 1, count }),
      );
      return [message, ...extraBatches].map(withInvalidSignature);
    },
  };
}

/** Sends its batches to one peer only, and with an invalid signature. */
export function pushBadlySignedBatches(setup: AttackSetup): AttackHooks {
  return combineHooks(withholdPayload(setup), {
    transformSent: (_to, message) => [
      message.lane === 'payload' ? withInvalidSignature(message) : message,
    ],
  });
}

/**
 * Sends two batches with one ID to one peer. When the first has taken effect, it proposes the
 * second with a wrong reference, and falls silent. From then on every correct orderer is needed for
 * a quorum, and the victim must not wait for a batch.
 */
export function reuseOrderedBatchId(setup: AttackSetup): AttackHooks {
  const { referencesMax } = setup.settings;
  const victim = correctPeers(setup).at(-1);
  let orderedReference: Reference | undefined;
  let isSilent = false;
  const forgedProposals = forgeProposals(setup, (proposal) => {
    if (orderedReference === undefined || proposal.content !== 'batches') return proposal;
    setup.schedule(100, () => {
      isSilent = true;
    });
    return {
      ...proposal,
      references: [orderedReference, ...proposal.references].slice(0, referencesMax),
    };
  });
  return {
    transformSent(peer, message) {
      if (isSilent) return [];
      if (message.lane !== 'payload')
        return forgedProposals.transformSent?.(peer, message) ?? [message];
      const conflictingBatch = resealBatch(setup, message, { count: 2 });
      setup.schedule(300, () => {
        orderedReference = { ...conflictingBatch.reference, count: 1 };
      });
      return peer === victim ? [conflictingBatch, message] : [message];
    },
  };
}

/**
 * Proposes nothing for the next sequence, and fills the later ones with references to batches that
 * do not exist, under an ID that has already taken effect.
 */
export function proposeUnavailableBatches(setup: AttackSetup): AttackHooks {
  const { self, context, settings } = setup;
  const length = Math.min(settings.referencesMax, settings.blockEnvelopesMax);
  let attackedView = -1;
  const unavailableProposal = (orderedReference: Reference, sequence: Sequence): Proposal => ({
    content: 'batches',
    sequence,
    time: 0,
    references: Array.from({ length }, (_, i) => {
      const digest = toHex(context.sha256(Buffer.from(`${sequence} ${i}`)));
      return { ...orderedReference, digest, count: 1, bytes: 1 };
    }),
  });
  return {
    transformSent: (_to, message) =>
      setup.forger.stepOf(setup, message) === 'proposal' &&
      setup.getReplica()?.view === attackedView
        ? []
        : [message],
    tick() {
      const replica = setup.getReplica();
      if (replica === undefined || replica.view === attackedView || !isActivePrimary(setup)) return;
      const orderedBatch = [...replica.pool.batches.values()].find(
        ({ ordered, reference }) => ordered && reference.origin !== self,
      );
      if (orderedBatch === undefined) return;
      attackedView = replica.view;
      for (
        let sequence = replica.decided + 2;
        sequence <= replica.lowWatermark + context.window;
        sequence++
      ) {
        const proposal = unavailableProposal(orderedBatch.reference, sequence);
        broadcast(setup, ...setup.forger.propose(setup, replica.view, proposal));
      }
    },
  };
}

/**
 * Proposes its own batches for more sequences than may be in flight, and sends the payload of each
 * just before the view times out.
 */
export function releasePayloadLate(setup: AttackSetup): AttackHooks {
  let template: PayloadMessage | undefined;
  let position = '';
  let sinceMs = 0;
  const batchAt = (sequence: Sequence) =>
    resealBatch(setup, template!, { origin: setup.self, number: sequence });
  return {
    shouldDeliver(_from, message) {
      if (message.lane === 'payload') template ??= { ...message, bytes: message.bytes.slice() };
      return true;
    },
    transformSent: (_to, message) =>
      setup.forger.stepOf(setup, message) === 'proposal' && template !== undefined ? [] : [message],
    tick() {
      const replica = setup.getReplica();
      if (replica === undefined || template === undefined || !isActivePrimary(setup)) return;
      const { view, decided } = replica;
      if (position !== `${view} ${decided}`) {
        [position, sinceMs] = [`${view} ${decided}`, setup.now()];
        for (let offset = 1; offset <= 2 * setup.settings.depth; offset++) {
          const sequence = decided + offset;
          const references = [batchAt(sequence).reference];
          const proposal = { content: 'batches', sequence, time: 0, references } as const;
          broadcast(setup, ...setup.forger.propose(setup, view, proposal));
        }
      } else if (setup.now() - sinceMs > 0.7 * viewTimeoutMs(setup))
        broadcast(setup, batchAt(decided + 1));
    },
  };
}
