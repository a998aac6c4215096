/**
 * Strategies that break no rule that a peer could prove, and make clients wait as long as they can.
 * `impact.test.ts` holds them to the bounds of `latency-checker.ts`.
 */
import type { Reference } from '../../../orderer/consensus/types.ts';
import type { PeerId } from '../../../orderer/transport/transport.ts';
import { batchCodec } from '../adversary/stage-frames.ts';
import { resealBatch } from './forged-ids.ts';
import {
  type AttackHooks,
  broadcast,
  combineHooks,
  correctPeers,
  otherPeers,
  type WireMessage,
} from './interceptor.ts';
import {
  type AttackSetup,
  currentPrimary,
  decodeShared,
  encodeAttestation,
  isActivePrimary,
  isAttestation,
  isFrame,
} from './messages.ts';
import { forgeProposals } from './proposals.ts';
import { suspectEveryPrimary } from './status.ts';

const tickMs = 10;
/** About the longest pause that the backups do not notice with the default view timeout. */
const roundMs = 100;

const copyOf = (message: WireMessage): WireMessage => ({
  ...message,
  bytes: Uint8Array.from(message.bytes),
});

function isVoteOfProtocol(setup: AttackSetup, message: WireMessage): boolean {
  const step = setup.forger.stepOf(setup, message);
  return step === 'prepare' || step === 'commit';
}

/**
 * Votes promptly while the others do not wait for it, as their COMMITs show. Otherwise each vote arrives just
 * before the next tick of its receiver, which then measures no delay. Status messages reveal the ticks.
 */
export function voteBeforeTicks(setup: AttackSetup): AttackHooks {
  const isPbft = setup.epoch.config.faultModel.name === 'byzantine';
  /** By peer. */
  const statusAtMs: number[] = [];
  let promptVotes = 0;
  return {
    shouldDeliver(from, message) {
      if (decodeShared(setup, message, 'status') !== undefined) statusAtMs[from] = setup.now();
      if (isPbft && setup.forger.stepOf(setup, message) === 'commit') promptVotes = setup.context.n;
      return true;
    },
    transformSent(to, message) {
      if (!isVoteOfProtocol(setup, message) || promptVotes-- > 0) return [message];
      // The status took up to 1 ms, and so will the vote.
      const delayMs = tickMs - ((setup.now() - (statusAtMs[to] ?? 0)) % tickMs) - 2;
      if (delayMs <= 0) return [message];
      const copy = copyOf(message);
      setup.schedule(delayMs, () => setup.send(to, copy));
      return [];
    },
  };
}

/** Gives its batches to the primary only, offers none, and answers no request for them. */
export function pushToPrimaryOnly(setup: AttackSetup): AttackHooks {
  return {
    transformSent(to, message) {
      if (isFrame(message, 'payloadResponse') || isAttestation(setup, message)) return [];
      return message.lane !== 'payload' || to === currentPrimary(setup) ? [message] : [];
    },
  };
}

/** Attests no batch of the origin whose first verifier it is. It attests others, so as to look active. */
export function skipOneOrigin(setup: AttackSetup): AttackHooks {
  const { n } = setup.context;
  const victim = (setup.self + n - 1) % n;
  let recent: Reference | undefined;
  return {
    shouldDeliver(from, message) {
      if (message.lane === 'payload' && from !== victim)
        recent = batchCodec.decode(message.bytes, setup)?.reference;
      return true;
    },
    transformSent: (_to, message) => (isAttestation(setup, message) ? [] : [message]),
    tick() {
      if (recent !== undefined)
        broadcast(setup, encodeAttestation(setup, { ...recent, kind: 'attest' }));
      recent = undefined;
    },
  };
}

/** While it is the primary, its channel gets the batches of others in rounds, so many of each origin. */
export function takeBatchesInRounds(setup: AttackSetup, batchesMax: number): AttackHooks {
  const waiting = new Map<PeerId, WireMessage[]>();
  let nextRoundMs = 0;
  return {
    shouldDeliver(from, message) {
      if (!isActivePrimary(setup)) return true;
      if (message.lane !== 'payload') return !isFrame(message, 'payloadResponse');
      waiting.set(from, [...(waiting.get(from) ?? []), copyOf(message)]);
      return false;
    },
    tick() {
      if (setup.now() < nextRoundMs) return;
      nextRoundMs = setup.now() + roundMs;
      for (const [origin, batches] of waiting)
        for (const batch of batches.splice(0, isActivePrimary(setup) ? batchesMax : batches.length))
          setup.receive(origin, batch);
    },
  };
}

/** Proposes all waiting batches just before the backups suspect it. */
export const proposeJustInTime = (setup: AttackSetup): AttackHooks =>
  takeBatchesInRounds(setup, Number.POSITIVE_INFINITY);

/** The same with only the oldest batch of each origin, so that the others wait longer and longer. */
export const dripBatches = (setup: AttackSetup): AttackHooks => takeBatchesInRounds(setup, 1);

/**
 * Gives one backup another proposal, so that the others need the primary's last vote. It delays that vote,
 * and each time for longer: a timeout that follows the duration of votes grows with it.
 */
export function lengthenTimeout(setup: AttackSetup): AttackHooks {
  const victim = correctPeers(setup).at(-1);
  const lastStep = setup.epoch.config.faultModel.name === 'byzantine' ? 'commit' : 'prepare';
  let delayMs = roundMs;
  const misleading = forgeProposals(setup, (proposal, to) =>
    to === victim && proposal.time > 0 ? { ...proposal, time: proposal.time - 1 } : proposal,
  );
  return combineHooks(misleading, {
    transformSent(to, message) {
      if (!isActivePrimary(setup) || setup.forger.stepOf(setup, message) !== lastStep)
        return [message];
      const [copy, usedMs] = [copyOf(message), delayMs];
      setup.schedule(usedMs, () => {
        delayMs = Math.max(delayMs, Math.min(4 * usedMs, 8000));
        setup.send(to, copy);
      });
      return [];
    },
  });
}

/** Attests no real batch, and in each tick an invented one of every origin. */
export function inventAttestations(setup: AttackSetup): AttackHooks {
  const invented = { kind: 'attest', number: 200, digest: 'ab'.repeat(32) } as const;
  let incarnation = 0;
  return {
    transformSent: (_to, message) => (isAttestation(setup, message) ? [] : [message]),
    tick() {
      incarnation++;
      for (const origin of correctPeers(setup))
        broadcast(setup, encodeAttestation(setup, { ...invented, origin, incarnation }));
    },
  };
}

/** Attests one batch in time, so that it is not passed over, and the next ones ever later, up to a fifth of a second. */
export function attestEverLater(setup: AttackSetup): AttackHooks {
  const delaysMs = [0, 8, 14, 200];
  return {
    transformSent(to, message) {
      if (message.lane !== 'register' || !isAttestation(setup, message)) return [message];
      const copy = copyOf(message);
      setup.schedule(delaysMs[message.register % delaysMs.length]!, () => setup.send(to, copy));
      return [];
    },
  };
}

/**
 * Votes and attests late, and keeps proposals in flight with a batch of its own every few milliseconds. Only the primary
 * gets these batches, and the attestations of its accomplices for them.
 */
export function slowEveryStep(setup: AttackSetup): AttackHooks {
  const { coalition, epoch } = setup;
  let number = 0;
  const pushAgain = (batch: WireMessage & { lane: 'payload' }): void => {
    const next = resealBatch(setup, batch, { incarnation: 100, number: ++number, count: 2 });
    for (const peer of otherPeers(setup))
      if (peer === currentPrimary(setup) || coalition.members.has(peer)) setup.send(peer, next);
    setup.schedule(7, () => pushAgain(batch));
  };
  const asOrigin: AttackHooks = {
    transformSent(to, message) {
      if (message.lane === 'payload' && number === 0)
        pushAgain({ ...message, bytes: Uint8Array.from(message.bytes) });
      if (isFrame(message, 'payloadResponse')) return [];
      if (message.lane !== 'register' || !isAttestation(setup, message)) return [message];
      const { origin } = epoch.board.decodeAttestation(message.register, message.bytes)!;
      return coalition.members.has(origin) && to !== currentPrimary(setup) ? [] : [message];
    },
  };
  return [
    asOrigin,
    attestEverLater(setup),
    voteBeforeTicks(setup),
    suspectEveryPrimary(setup),
  ].reduce(combineHooks);
}

/** Proposes and attests as late as it can, and gives its own batches to all backups but one. */
export function starveOneBackup(setup: AttackSetup): AttackHooks {
  const victim = correctPeers(setup).at(-1);
  const withholding: AttackHooks = {
    transformSent: (to, message) =>
      to === victim && (message.lane === 'payload' || isFrame(message, 'payloadResponse'))
        ? []
        : [message],
  };
  return [withholding, attestEverLater(setup), proposeJustInTime(setup)].reduce(combineHooks);
}

/** Pretends to all backups but one that it has no batch: it attests none, and sends them no proposal and no vote. */
export function proposeToOneBackup(setup: AttackSetup): AttackHooks {
  const chosen = correctPeers(setup).at(-1);
  return {
    transformSent(to, message) {
      if (isAttestation(setup, message) || isVoteOfProtocol(setup, message)) return [];
      return to === chosen || setup.forger.stepOf(setup, message) !== 'proposal' ? [message] : [];
    },
  };
}
