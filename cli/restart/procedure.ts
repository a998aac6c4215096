/**
 * The restart of channels in which too many orderers are lost or have lost their votes, for REST networks
 * (`rest-network.ts`) and for Fabric's (`cli/fabric/restart.ts`):
 *
 * 1. Print what the restart would give up. Stop at each loss that the operator has not accepted.
 * 2. Copy the certified blocks that only peers have.
 * 3. End the voting, and certify the blocks that only journals have (`orderer/restart/restart-plan.ts`).
 * 4. Append the restart block, which begins a new epoch.
 */
import { certifyBlocks } from '../../orderer/restart/certify-blocks.ts';
import {
  type AcceptedLosses,
  endVotes,
  planRestart,
  type RestartPlan,
  type StoppedChannel,
} from '../../orderer/restart/restart-plan.ts';
import { Failure, throwFailures } from '../terminal/failure.ts';
import { repeatUntil } from '../terminal/progress.ts';
import { describeChanges, describePlan, lossFailure, refusalFailure } from './losses.ts';
import { describeRisks, findAbandonedLedgers, generalRisks, type LocalCopies } from './risks.ts';

/** `height`: the number of blocks that all remaining orderers have. */
export type ChannelToRestart = StoppedChannel &
  LocalCopies & {
    readonly height: number;
    /**
     * Defined if several operators sign the kept blocks one after another. Returns what the next operator has to
     * do, or undefined if all blocks are certified.
     */
    readonly certifyInTurns?: (kept: readonly Uint8Array[]) => Promise<string | undefined>;
  };

/** Fabric's peers, which may have certified blocks that no orderer has. */
export type PeerChains = {
  /** The number of blocks in the longest of their chains. */
  readonly height: number;
  /** Lines for the operator. */
  readonly notes: readonly string[];
  /** Why further blocks at peers cannot be ruled out, unless the operator has accepted that. */
  readonly problem: string | undefined;
  copyBlocks(): Promise<void>;
  close(): void;
};

/** The stopped channels at one moment. They are restarted together: a loss in one leaves all unchanged. */
export type Standstill = {
  readonly channels: readonly ChannelToRestart[];
  /** Sentences about the risks that only this kind of network has. */
  readonly risks: readonly string[];
  /** Defined only for a single channel. */
  readonly connectToPeers?: () => Promise<PeerChains>;
  /** Has the restart blocks signed and appended. Returns the result for the operator. */
  appendRestartBlocks(): Promise<string>;
};

export type RestartConsent = {
  readonly acceptedLosses: AcceptedLosses;
  /** True if the command only prints what a restart would risk. */
  readonly isDryRun: boolean;
};

/** What the operator has accepted, and what differs between the kinds of network. */
export type Restart = RestartConsent & {
  /** The option that names lost orderers, for messages. */
  readonly lostOption: '--replace' | '--without';
  print(text: string): void;
  /** Called after the risks were printed. If it is defined, nothing is changed unless it resolves to true. */
  readonly confirm?: () => Promise<boolean>;
  /** Waits until the remaining orderers have the same chains. Undefined if all channels are ordering. */
  findStandstill(): Promise<Standstill | undefined>;
};

type PlannedChannel = { readonly channel: ChannelToRestart; readonly plan: RestartPlan };

/** After its start, and in a new epoch, an orderer refuses each step until it has heard that the others do not vote. */
export const refusalTimeoutMs = 10_000;

/** Returns the result for the operator, or undefined if no channel needs a restart. */
export async function restartChannels(options: Restart): Promise<string | undefined> {
  const restart = { ...options, print: withoutRepetitions(options.print) };
  const first = await restart.findStandstill();
  if (first === undefined) return undefined;
  const peers = await first.connectToPeers?.();
  try {
    await planAndCheck(restart, first, 0, false, peers);
    const names = first.channels.map(({ config }) => `"${config.channel}"`);
    if (restart.isDryRun || (await restart.confirm?.()) === false)
      return names.map((name) => `Channel ${name} was not changed.`).join('\n');
    await peers?.copyBlocks();
  } finally {
    peers?.close();
  }
  const hasCopied = first.channels.some(({ height }) => (peers?.height ?? 0) > height);
  for (let round = 0; ; round++) {
    const outcome = await repeatUntil(performance.now() + refusalTimeoutMs, () =>
      runRound(restart, round, hasCopied || round > 0),
    );
    if (outcome.kind === 'ended') return outcome.result;
    // This step is not repeated: after a refused append, the next round would find nothing to restart.
    if (outcome.kind === 'all kept') return outcome.standstill.appendRestartBlocks();
  }
}

type RoundOutcome =
  | { readonly kind: 'plan again' }
  | { readonly kind: 'all kept'; readonly standstill: Standstill }
  | { readonly kind: 'ended'; readonly result: string | undefined };

/** Each round begins by asking the orderers again, because a kept block may have changed the members. */
async function runRound(
  restart: Restart,
  round: number,
  hasChanged: boolean,
): Promise<RoundOutcome> {
  const standstill = await restart.findStandstill();
  if (standstill === undefined) return { kind: 'ended', result: undefined };
  const planned = await planAndCheck(restart, standstill, round, hasChanged);
  if (planned.every(({ plan }) => plan.next === 'restart')) return { kind: 'all kept', standstill };
  for (const each of planned) {
    const nextStep = await carryOut(restart, each);
    if (nextStep !== undefined) return { kind: 'ended', result: nextStep };
  }
  return { kind: 'plan again' };
}

/**
 * Plans each channel, and prints what that would give up. Throws a Failure at a loss that is not accepted, except in
 * a dry run. `hasChanged`: true if this command has copied blocks, or has carried out an earlier plan.
 */
async function planAndCheck(
  { print, acceptedLosses, isDryRun, lostOption }: Restart,
  { channels, risks }: Standstill,
  round: number,
  hasChanged: boolean,
  peers?: PeerChains,
): Promise<PlannedChannel[]> {
  const { height: peerHeight = 0, notes = [], problem } = peers ?? {};
  const planned: PlannedChannel[] = [];
  const problems = problem === undefined ? [] : [problem];
  print(notes.join('\n'));
  for (const channel of channels) {
    const { config, height } = channel;
    const plan = await planRestart(channel, { acceptedLosses, round });
    planned.push({ channel, plan });
    print(describePlan(config.channel, plan, isDryRun).join('\n'));
    const finalHeight = Math.max(height + plan.kept.length, peerHeight);
    print(await describeRisks(channel, { config, height: finalHeight }));
    // Kept blocks do not count here: a liar may report others than those that a lost orderer has certified.
    const certified = { config, height: Math.max(height, peerHeight) };
    problems.push(...(await findAbandonedLedgers(channel, certified, acceptedLosses, lostOption)));
  }
  print(['What this risks:', ...[...generalRisks, ...risks].map((risk) => `- ${risk}`)].join('\n'));
  if (isDryRun) {
    print(problems.join('\n'));
    return planned;
  }
  const failures = problems.map(
    (each) => new Failure('unverified', `${each} ${describeChanges(hasChanged)}`),
  );
  // The blocks of a peer may settle what the journals disagree on, so that check follows the copy.
  const isStopped = planned.some(
    ({ channel, plan }) => plan.next === 'stop' && peerHeight <= channel.height,
  );
  const losses = planned.flatMap(({ plan }) => plan.losses);
  if (isStopped) failures.push(lossFailure(losses, hasChanged));
  throwFailures(failures);
  return planned;
}

/** Returns what the next operator has to do, if this one cannot finish the plan alone. */
async function carryOut(
  { lostOption }: Restart,
  { channel, plan }: PlannedChannel,
): Promise<string | undefined> {
  const advice = `Run the same command again. If an orderer keeps refusing because it is faulty, name it with ${lostOption}, which gives up the blocks that only it has.`;
  if (plan.next === 'abstain') {
    const refusals = await endVotes(plan);
    if (refusals.length > 0) throw refusalFailure(channel.config.channel, refusals, advice);
  } else if (plan.next === 'keep') {
    if (channel.certifyInTurns !== undefined) return channel.certifyInTurns(plan.kept);
    const { certified, refusals } = await certifyBlocks(channel, plan.kept);
    if (certified < plan.kept.length)
      throw refusalFailure(channel.config.channel, refusals, advice);
  }
  return undefined;
}

/** Most of what a round finds is the same as in the previous one. */
function withoutRepetitions(print: (text: string) => void): (text: string) => void {
  const printed = new Set(['']);
  return (text) => {
    if (!printed.has(text)) print(text);
    printed.add(text);
  };
}
