/** `--fault`: one backup is down or slow, and the clients use the other orderers. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Failure } from '../../base/failure.ts';
import { signalPid } from '../../cli/machine/processes.ts';
import type { Network } from '../../cli/network/home.ts';
import type { Fault } from './conditions.ts';
import { clientOf, serverPids } from './network.ts';

/** A slow orderer misses most decisions, but its pauses are too short to count as a failure. */
export const slowCycleMs = { suspended: 20, running: 5 };

/** `healthy` is the network without the faulty orderer. */
export async function applyFault(network: Network, fault: Fault = 'none') {
  const { orderers } = network;
  const pids = serverPids(network);
  if (fault === 'none') return { healthy: network, pids };
  // The orderer before the primary is the last one that view changes would make the primary.
  const index = orderers.indexOf(await fetchPrimary(network)) - 1;
  const [victim, pid] = [orderers.at(index)!, pids.slice(0, orderers.length).at(index)!];
  const healthy = { ...network, orderers: orderers.filter((id) => id !== victim) };
  if (fault === 'down') {
    signalPid(pid, 'SIGKILL');
    return { healthy, pids: pids.filter((each) => each !== pid) };
  }
  const runTurn = async <T>(turn: () => Promise<T>): Promise<T> => {
    const result = await whileSlow(pid, turn);
    if ((await fetchPrimary(healthy)) !== victim) return result;
    throw new Failure('failed', `The slow orderer ${victim} has become the primary.`);
  };
  return { healthy, pids, runTurn };
}

const fetchPrimary = async (network: Network): Promise<number> =>
  (await clientOf(network, network.orderers[0]!).cluster()).primary;

async function whileSlow<T>(pid: number, run: () => Promise<T>): Promise<T> {
  let isDone = false;
  const slowDown = async (): Promise<void> => {
    while (!isDone) {
      signalPid(pid, 'SIGSTOP');
      await sleep(slowCycleMs.suspended);
      signalPid(pid, 'SIGCONT');
      await sleep(slowCycleMs.running);
    }
  };
  const slowed = slowDown();
  try {
    return await run();
  } finally {
    isDone = true;
    await slowed;
  }
}
