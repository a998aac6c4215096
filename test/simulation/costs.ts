/**
 * Counts what one decision and one view change cost each orderer of a simulated cluster. The delays are
 * fixed, so the counts are the same on every machine.
 */
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { registeredBytesOf, selectLinkSize } from '../../orderer/transport/memory-budget.ts';
import { startWithFixedDelays, submitOneByOne } from './lone-transactions.ts';
import type { Scenario } from './scenario.ts';
import { workKinds } from './work-counts.ts';

/** One checkpoint interval, and half of one that the view change then has to carry over. */
const decisions = { counted: 64, carried: 32 };
/** Time in which the orderers finish what they have put off, such as writing the ledger. */
const settleMs = 200;

/** Means over the running orderers, except for `bytesMax`, which is that of the busiest one. */
export type Costs = Awaited<ReturnType<typeof count>>;

async function count(scenario: Scenario, times: number, run: () => Promise<unknown>) {
  const { work, epochNetworks } = scenario.cluster;
  const running = scenario.orderers.filter(({ isRunning }) => isRunning);
  const { network } = epochNetworks.networkOf(running[0]!.channel!.epoch);
  const transports = running.map(({ id }) => network.transportOf(id)!);
  for (const kind of workKinds) work[kind] = 0;
  for (const transport of transports) transport.sentBytes = 0;
  await run();
  const bytes = transports.map(({ sentBytes }) => sentBytes);
  const mean = (total: number): number => total / times / running.length;
  return {
    messages: mean(work.batches + work.proposals + work.registers + work.frames),
    bytes: mean(bytes.reduce((a, b) => a + b)),
    bytesMax: Math.max(...bytes) / times,
    wakeups: mean(work.wakeups),
    signatures: mean(work.blockSignatures + work.otherSignatures + work.counterSignatures),
    verifications: mean(work.verifications + work.counterVerifications),
  };
}

/** The view change lasts from the end of the primary until the next transaction is certified. */
export async function countCosts(n: number, faultModel: FaultModelName) {
  const scenario = await startWithFixedDelays(true, { profile: { n, faultModel } });
  const order = async (transactions: number): Promise<void> => {
    await submitOneByOne(scenario, transactions, 'certified', [...scenario.orderers.keys()]);
    await scenario.advance(settleMs);
  };
  await order(decisions.carried);
  const decision = await count(scenario, decisions.counted, () => order(decisions.counted));
  scenario.orderers[0]!.kill();
  const viewChange = await count(scenario, 1, () => submitOneByOne(scenario, 1, 'certified', [2]));
  const { registerCount } = scenario.channelOf(1).epoch.board;
  const peers = n - 1;
  const bytesPerPeer = registeredBytesOf(
    selectLinkSize([{ peerCount: peers, registerCount }]),
    registerCount,
  );
  return { decision, viewChange, queuePairs: peers, registeredBytes: peers * bytesPerPeer };
}
