/**
 * One client that submits one transaction at a time to each orderer. No delay is random: messages
 * and the ledger take no time, and a durable write always the same. So the counts depend on no seed.
 */
import { defaultSettings } from '../../ledger/config/settings.ts';
import { Scenario } from './scenario.ts';
import type { SimulationOptions } from './simulate.ts';

const durableWriteMs = 0.2;
/** Between an answer and the next submission. All orderers finish the transaction meanwhile. */
const pauseMs = 1;
const warmupTransactions = 8;

export type Answer = {
  readonly latencyMs: number;
  /** Signatures of blocks that all orderers made between the submission and its answer. */
  readonly blockSignatures: number;
  /** By orderer, at the moment of the answer: blocks that are decided there, and not in its ledger. */
  readonly blocksBehind: readonly number[];
};

/** Starts orderers with the default channel settings: four, unless the options say otherwise. */
export async function startWithFixedDelays(
  fastPath: boolean,
  options: SimulationOptions = {},
): Promise<Scenario> {
  const noDelays = { travelMs: 0, syncMs: 0, ledgerMs: 0, readMs: 0, checkMs: 0, wakeupLoss: 0 };
  const scenario = await Scenario.start({
    ...options,
    profile: { ...options.profile, ...noDelays, settings: { ...defaultSettings, fastPath } },
  });
  for (const { storage } of scenario.orderers) storage.syncMsMin = durableWriteMs;
  return scenario;
}

/** The same, after each orderer has answered some clients that wait for this stage. */
export async function startWarm(
  fastPath: boolean,
  wait: 'decided' | 'certified' = 'certified',
  options?: SimulationOptions,
): Promise<Scenario> {
  const scenario = await startWithFixedDelays(fastPath, options);
  await submitOneByOne(scenario, warmupTransactions, wait, [...scenario.orderers.keys()]);
  return scenario;
}

/** Submits this many transactions to these orderers in turn, each after the answer to the last. */
export async function submitOneByOne(
  scenario: Scenario,
  count: number,
  wait: 'decided' | 'certified',
  ordererIds: readonly number[],
): Promise<Answer[]> {
  const { eventQueue, work } = scenario.cluster;
  const answers: Answer[] = [];
  const submitAll = async (): Promise<void> => {
    while (answers.length < count) {
      await new Promise<void>((resolve) => eventQueue.schedule(pauseMs, resolve));
      const orderer = scenario.orderers[ordererIds[answers.length % ordererIds.length]!]!;
      const [startMs, signaturesBefore] = [eventQueue.now, work.blockSignatures];
      await scenario.clients.submitOne(orderer, wait);
      const blockSignatures = work.blockSignatures - signaturesBefore;
      const blocksBehind = scenario.orderers.map(({ channel }) =>
        channel === undefined ? 0 : channel.state.chain.height - channel.deliver.height,
      );
      answers.push({ latencyMs: eventQueue.now - startMs, blockSignatures, blocksBehind });
    }
  };
  await Promise.all([
    submitAll(),
    scenario.waitUntil('all transactions are answered', () => answers.length === count),
  ]);
  return answers;
}
