/** Attacks with status messages: false suspicions, views and progress. */
import type { Status } from '../../../orderer/consensus/shared/message.ts';
import type { PeerId } from '../../../orderer/transport/transport.ts';
import type { AttackHooks } from './interceptor.ts';
import { type AttackSetup, decodeShared, encodeShared } from './messages.ts';

/** Changes the status messages of its channel. */
export function forgeStatus(
  setup: AttackSetup,
  forge: (status: Status, to: PeerId) => Partial<Status>,
): AttackHooks {
  return {
    transformSent(to, message) {
      const decoded = decodeShared(setup, message, 'status');
      return decoded ? [encodeShared(setup, { ...decoded, ...forge(decoded, to) })] : [message];
    },
  };
}

/** Reports a suspicion of every primary. */
export function suspectEveryPrimary(setup: AttackSetup): AttackHooks {
  return forgeStatus(setup, ({ requestedView }) => ({ suspectedView: requestedView }));
}

/** Reports a different view to each peer. */
export function reportDifferentViews(setup: AttackSetup): AttackHooks {
  const { random } = setup;
  return forgeStatus(setup, (status) => {
    const view = Math.max(0, status.view + random.below(5) - 2);
    const requestedView = view + random.below(3);
    return { view, requestedView, suspectedView: requestedView - random.below(2) };
  });
}

/** Claims to be far ahead, and sometimes retracts that. */
export function overstateProgress(setup: AttackSetup): AttackHooks {
  const overstatement = setup.random.pick([setup.context.window, 1e6, 2 ** 52]);
  return forgeStatus(setup, ({ accepted, decided, certified, stable }) => {
    const excess = setup.random.chance(0.5) ? overstatement : 0;
    return {
      accepted: accepted + excess,
      decided: decided + excess,
      certified: certified + excess,
      stable: stable + excess,
    };
  });
}
