/** The clock and the randomness of Node or of a browser. The client uses no others, so a test can replace these. */

import { toHex } from '../../base/text.ts';
import type { Runtime } from '../light/scheduler.ts';
import { type Platform, platform } from './platform.ts';

export const systemRuntime: Runtime & Pick<Platform, 'soon'> = {
  soon: (onIdle) => platform.soon(onIdle),
  now: () => performance.now(),
  after(ms, onTime) {
    const timer = setTimeout(onTime, ms);
    return () => clearTimeout(timer);
  },
  nonce: () => toHex(crypto.getRandomValues(new Uint8Array(32))),
};
