/** The other processes of `verbatim bench lines`. */
import type { Load } from '../harness/load.ts';
import { type LinkOptions, openRegisterLink, registerCount } from './register-link.ts';

export type Plan = LinkOptions & { readonly kind: 'echo' | 'busy' | 'hostile' };

/** Echoes the first register, and reports the number of writes to all others in the last one. */
async function echo(plan: Plan): Promise<void> {
  let [count, reportedCount] = [0, 0];
  const link = await openRegisterLink(plan, 'connects', {
    onRegister(registerIndex, value) {
      if (registerIndex === 0) link.write(0, value);
      else count += 1;
    },
    turn() {
      if (reportedCount !== count) link.write(registerCount - 1, count);
      reportedCount = count;
    },
  });
}

/**
 * Writes at the full rate: valid registers, or random bytes. For those it is disconnected, and
 * connects again at once. Resolves when it has begun.
 */
async function flood(plan: Plan): Promise<void> {
  let isConnected = true;
  const link = await openRegisterLink(plan, 'connects', {
    onRegister() {},
    turn() {},
    onDisconnected() {
      isConnected = false;
    },
  });
  const write = async (count: number): Promise<void> => {
    if (!isConnected) return flood(plan);
    if (plan.kind === 'hostile') link.sendGarbage();
    else for (let index = 0; index < registerCount; index++) link.write(index, count);
    link.flush();
    setImmediate(write, count + 1);
  };
  await write(0);
}

export const openLoad = (plan: Plan): Load => ({
  start: () => (plan.kind === 'echo' ? echo(plan) : flood(plan)),
});
