/** Whether the orderers of a network that was made here can order in its channel. */

import { setTimeout as sleep } from 'node:timers/promises';
import { byzantineFaultModel } from '../../ledger/fault-model.ts';
import { exitReasonIn } from '../machine/launch.ts';
import { Failure } from '../terminal/failure.ts';
import { type FabricNetwork, ordererAddress, ordererFolder } from './home.ts';
import { isOrdererRunning, participationClient } from './orderers.ts';
import type { ChannelState } from './participation.ts';

export type OrdererState = {
  readonly id: number;
  readonly state: 'ready' | 'not ready' | 'recovering' | 'not joined' | 'stopped' | 'unreachable';
  readonly height: number | '';
  readonly address: string;
  readonly why: string;
};

/** Time for a quorum of started orderers to connect and to vote. */
const readyTimeoutMs = 60_000;
/** From then on, a quorum of ready orderers is enough: the others may have a long chain to fetch. */
const allReadyTimeoutMs = 15_000;
/** After a config block or the loss of the primary, no orderer is ready for a moment. */
const settleTimeoutMs = 10_000;

/** The failed checks with their causes; empty if the orderer is ready. */
export function describeFailedChecks({ checks }: ChannelState): string {
  const failed = checks.filter(({ pass }) => !pass);
  return failed.map(({ name, observed, hint }) => `${name}: ${hint || observed}`).join('; ');
}

/** Fetches the state of an orderer in the channel. */
export async function fetchOrdererState(network: FabricNetwork, id: number): Promise<OrdererState> {
  const address = ordererAddress(network, id);
  const describe = (state: OrdererState['state'], why = '', height: number | '' = '') => {
    return { id, state, height, address, why };
  };
  if (network.hosts === undefined && !isOrdererRunning(network, id)) {
    const reason = exitReasonIn(ordererFolder(network.home, id));
    return describe('stopped', reason.replaceAll('\n', ' '));
  }
  try {
    const client = participationClient(network, id);
    const info = await client.find(network.channel);
    if (info === undefined) return describe('not joined');
    const { consensusRelation: relation, status, height } = info;
    if (relation !== 'consenter' || status !== 'active')
      return describe('not ready', `${relation}, ${status}`, height);
    const state = await client.state(network.channel);
    if (state === undefined)
      return describe('ready', 'its version does not report whether it can order', height);
    const why = describeFailedChecks(state);
    return describe(state.isRecovering ? 'recovering' : why ? 'not ready' : 'ready', why, height);
  } catch (error) {
    return describe('unreachable', (error as Error).message);
  }
}

/** One of these orderers that is ready. Throws a Failure with the states if there is none. */
export async function findReadyOrderer(
  network: FabricNetwork,
  ids: readonly number[],
): Promise<OrdererState> {
  for (const deadline = performance.now() + settleTimeoutMs; ; await sleep(100)) {
    const states = await Promise.all(ids.map((id) => fetchOrdererState(network, id)));
    const ready = states.find(({ state }) => state === 'ready');
    if (ready !== undefined) return ready;
    const running = states.filter(({ why, height }) => why !== '' && height !== '');
    if (running.length > 0 && performance.now() < deadline) continue;
    const advice = 'No orderer is ready. Start them with `verbatim fabric network`.';
    throw new Failure('failed', [advice, ...running.map(describeState)].join('\n'));
  }
}

const describeState = ({ id, state, why }: OrdererState): string =>
  `Orderer ${id} is ${state}: ${why}`;

/** Waits until the orderers that were just started are ready. Returns a Failure if none can order. */
export async function waitUntilOrdering(
  network: FabricNetwork,
  running: readonly number[],
): Promise<Failure | undefined> {
  const { channel, orderers } = network;
  const { quorum } = byzantineFaultModel(orderers.length);
  const stopped = `Channel "${channel}" orders nothing`;
  if (running.length < quorum)
    return new Failure('failed', `${stopped}: it needs ${quorum} running orderers.`);
  for (const startedAt = performance.now(); ; await sleep(100)) {
    const states = await Promise.all(running.map((id) => fetchOrdererState(network, id)));
    const others = states.filter(({ state }) => state !== 'ready');
    const recovering = states.filter(({ state }) => state === 'recovering').map(({ id }) => id);
    if (orderers.length - recovering.length < quorum) {
      return new Failure(
        'failed',
        `${stopped}: the orderers ${recovering.join(', ')} are running, but may have lost votes, as after a restore or a move. Continue with \`verbatim fabric network restart\`.`,
      );
    }
    const waitedMs = performance.now() - startedAt;
    const lines = others.map(describeState);
    if (lines.length === 0) return undefined;
    if (states.length - others.length >= quorum && waitedMs > allReadyTimeoutMs) {
      console.error(lines.join('\n'));
      return undefined;
    }
    if (waitedMs > readyTimeoutMs)
      return new Failure('timeout', [`${stopped}.`, ...lines].join('\n'));
  }
}
