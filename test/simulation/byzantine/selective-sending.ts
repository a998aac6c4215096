/** Attacks by omission: valid messages that only some peers receive. */
import { frameKinds } from '../../../orderer/encoding/frame-kinds.ts';
import { type AttackHooks, otherPeers, type WireMessage } from './interceptor.ts';
import { type AttackSetup, isFrame } from './messages.ts';

/** The kind of a message, as far as a strategy may withhold it separately. */
function messageKind(setup: AttackSetup, message: WireMessage): string {
  const other = message.lane === 'frame' ? `frame ${message.kind}` : message.lane;
  return setup.forger.stepOf(setup, message) ?? other;
}

/** Withholds each kind of message from a fixed set of peers. */
export function sendSelectively(setup: AttackSetup): AttackHooks {
  const excludedPeers = new Map<string, ReadonlySet<number>>();
  return {
    transformSent(to, message) {
      const kind = messageKind(setup, message);
      const excluded =
        excludedPeers.get(kind) ??
        new Set(otherPeers(setup).filter(() => setup.random.chance(0.4)));
      excludedPeers.set(kind, excluded);
      return excluded.has(to) ? [] : [message];
    },
  };
}

/** Steps of the protocol that peers wait for. */
const omittedSteps: readonly ((kind: string) => boolean)[] = [
  (kind) => kind === 'commit',
  (kind) => kind === 'new-view',
  (kind) => kind === `frame ${frameKinds.payloadResponse}` || kind === 'payload',
  (kind) => kind === 'checkpoint',
  (kind) => kind === 'view-change',
  (kind) => kind === 'proposal-response',
  () => true,
];

/** Follows the protocol, but never sends the messages of one step. */
export function omitOneStep(setup: AttackSetup): AttackHooks {
  const isOmitted = setup.random.pick(omittedSteps);
  return {
    transformSent: (_to, message) => (isOmitted(messageKind(setup, message)) ? [] : [message]),
  };
}

/**
 * Sends its batches to one peer only, and forwards none. All others must fetch them from that peer.
 */
export function withholdPayload(setup: AttackSetup): AttackHooks {
  const onlyReceiver = otherPeers(setup)[0];
  return {
    transformSent(to, message) {
      const isPayload = message.lane === 'payload' || isFrame(message, 'payloadResponse');
      return isPayload && to !== onlyReceiver ? [] : [message];
    },
  };
}

/** Loses its disk now and then, and continues to vote as if it had never run. */
export function forgetVotes(setup: AttackSetup): AttackHooks {
  return {
    tick() {
      if (setup.getReplica() !== undefined && setup.random.chance(0.01)) setup.restartWithAmnesia();
    },
  };
}
