/**
 * The restart of channels in which too many orderers are lost or have lost their votes, for REST networks
 * (`cli/restart/rest-network.ts`), consortia (`cli/consortium/restart-survivor.ts`) and Fabric's (`cli/fabric/restart.ts`):
 *
 * 1. Print what the restart would give up. Stop at each loss that the operator has not accepted.
 * 2. Copy the certified blocks that only peers have.
 * 3. End the voting, and certify the blocks that only journals have (`channel-restart.ts`).
 * 4. Append the restart block, which begins a new epoch.
 */

import { Failure, throwFailures } from '../../../base/failure.ts';
import type { ChannelConfig } from '../../../ledger/config/config.ts';
import type { AcceptedLosses } from '../choose-blocks.ts';
import type { RestartPlan } from '../restart-plan.ts';
import type { ChannelRestart, CheckPlan } from './channel-restart.ts';
import type { CommonChain } from './common-chain.ts';
import { describeChanges, describePlan, lossFailure } from './losses.ts';

/** These hold for every restart, because later blocks may exist on other machines. */
export const generalRisks = [
  'If later blocks were ordered that none of these orderers still has, as after a restore of all of them, those blocks are abandoned. Their transactions are lost, their receipts no longer match the chain, and new blocks get their numbers.',
  'Changes of the config in such blocks are undone: keys that they removed are valid again.',
];

/** Where a restart continues: after `height` blocks, under `config`. */
export type RestartPoint = { readonly config: ChannelConfig; readonly height: number };

/** What the ledgers on the operator's machine show about blocks that a restart at this point abandons. */
export type LocalRisks = {
  /** Lines for the operator. */
  describe(point: RestartPoint): Promise<string[]>;
  /** A problem for each orderer that is named as lost and has blocks after `point`, unless that loss is accepted. */
  findAbandonedLedgers(
    point: RestartPoint,
    accepted: AcceptedLosses,
    lostOption: string,
  ): Promise<string[]>;
};

export type ChannelToRestart = {
  readonly restart: ChannelRestart;
  readonly chain: CommonChain;
  /** Undefined if this machine has no files of the channel. */
  readonly localRisks?: LocalRisks | undefined;
};

/** `chain` is undefined if the channel has begun to order meanwhile. */
export type PreparedChannel = {
  readonly restart: ChannelRestart;
  readonly chain: CommonChain | 'passed on' | undefined;
  readonly checkPlan: CheckPlan;
};

/** Fabric's peers, which may have certified blocks that no orderer has. */
export type PeerChains = {
  /** The number of blocks in the longest of their chains. */
  readonly height: number;
  /** Lines for the operator. */
  readonly notes: readonly string[];
  /** Why a peer may have blocks that the command cannot read. Undefined if the operator has accepted that risk. */
  readonly problem: string | undefined;
  copyBlocks(): Promise<void>;
  close(): void;
};

export type RestartConsent = {
  readonly acceptedLosses: AcceptedLosses;
  /** True if the command only prints what a restart would risk. */
  readonly isDryRun: boolean;
};

/** What the operator has accepted, and what differs between the kinds of network. */
type Restart = RestartConsent & {
  /** The option that names lost orderers, for messages. */
  readonly lostOption: '--replace' | '--without';
  print(text: string): void;
  /** Called after the risks were printed. If it is defined, nothing is changed unless it resolves to true. */
  readonly confirm?: () => Promise<boolean>;
  /** Sentences about the risks that only this kind of network has. */
  readonly risks: readonly string[];
  /** Called with each accepted plan, before it is carried out. */
  readonly onPlan?: (chain: CommonChain, plan: RestartPlan) => Promise<void>;
  /** Defined only for a single channel. */
  readonly peers?: PeerChains;
};

/**
 * Takes the steps 1 to 3 in all channels, and returns them for step 4. If step 1 stops in one channel, none is
 * changed. After a dry run, or if the operator declines, it returns a message instead.
 */
export async function prepareChannels(
  options: Restart,
  channels: readonly ChannelToRestart[],
): Promise<PreparedChannel[] | string> {
  const { peers, risks, isDryRun, confirm } = options;
  const print = withoutRepetitions(options.print);
  const failures = peers?.problem
    ? [new Failure('unverified', `${peers.problem} Nothing was changed.`)]
    : [];
  print(peers?.notes.join('\n') ?? '');
  for (const channel of channels)
    failures.push(
      ...(await showPlan(
        { ...options, print },
        channel,
        await channel.restart.plan(channel.chain),
        false,
      )),
    );
  print(['What this risks:', ...[...generalRisks, ...risks].map((risk) => `- ${risk}`)].join('\n'));
  if (isDryRun) print(failures.map(({ message }) => message).join('\n'));
  else throwFailures(failures);
  if (isDryRun || (await confirm?.()) === false)
    return channels
      .map(({ chain }) => `Channel "${chain.config.channel}" was not changed.`)
      .join('\n');
  await peers?.copyBlocks();
  const prepared: PreparedChannel[] = [];
  for (const channel of channels) {
    const { restart } = channel;
    const checkPlan: CheckPlan = async (chain, plan) => {
      throwFailures(await showPlan({ ...options, print }, { ...channel, chain }, plan, true));
      await options.onPlan?.(chain, plan);
    };
    prepared.push({ restart, checkPlan, chain: await restart.keepVotedBlocks(checkPlan) });
  }
  return prepared;
}

/** Prints what the plan would give up, and returns a Failure for each loss that is not accepted. */
async function showPlan(
  { print, acceptedLosses, isDryRun, lostOption, peers }: Restart,
  channel: ChannelToRestart,
  plan: RestartPlan,
  hasChanged: boolean,
): Promise<Failure[]> {
  const { config, height, laggards } = channel.chain;
  const { localRisks } = channel;
  const { choice } = channel.restart.surveyor;
  for (const { id } of laggards.filter(({ end }) => end && choice.isOutside(end, channel.chain)))
    print(
      `Channel "${config.channel}": consenter ${id} has abandoned blocks. Stop it after the chain restart, and restore it from a new backup.`,
    );
  const peerHeight = hasChanged ? 0 : (peers?.height ?? 0);
  print(describePlan(config.channel, plan, isDryRun).join('\n'));
  const point = { config, height: Math.max(height + plan.kept.length, peerHeight) };
  const place = `The chain restart will continue after block ${point.height - 1} of channel "${config.channel}".`;
  print([place, ...((await localRisks?.describe(point)) ?? [])].join('\n'));
  // The blocks of the journals do not make up for those in a lost orderer's ledger: a liar may have reported others.
  const certified = { config, height: Math.max(height, peerHeight) };
  const problems = await localRisks?.findAbandonedLedgers(certified, acceptedLosses, lostOption);
  const failures = (problems ?? []).map(
    (each) => new Failure('unverified', `${each} ${describeChanges(hasChanged)}`),
  );
  // If a peer is ahead, its blocks may settle a conflict of the journals. The plan is checked again after the copy.
  if (!plan.mayGoOn && peerHeight <= height) failures.push(lossFailure(plan.losses, hasChanged));
  return failures;
}

/** Prints each text only once. The plan is shown again after each round of kept blocks, and is mostly the same. */
function withoutRepetitions(print: (text: string) => void): (text: string) => void {
  const printed = new Set(['']);
  return (text) => {
    if (!printed.has(text)) print(text);
    printed.add(text);
  };
}
