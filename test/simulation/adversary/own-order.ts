/**
 * Executes an `OrderPlan`. While the liar is the primary, it makes the proposals of the plan in place of its channel,
 * which still votes for them and signs their blocks. While it is a backup, it only sends the new batches of the plan,
 * and so makes a correct primary order them.
 */
import type { Channel } from '../../../orderer/channel/channel.ts';
import { nullProposal } from '../../../orderer/consensus/shared/proposing.ts';
import type { SharedState } from '../../../orderer/consensus/shared/state.ts';
import type { Proposal } from '../../../orderer/consensus/types.ts';
import type { PeerId } from '../../../orderer/transport/transport.ts';
import { correctPeers, otherPeers, type WireMessage } from '../byzantine/interceptor.ts';
import { type AttackSetup, isActivePrimary } from '../byzantine/messages.ts';
import type { SimulatedCluster } from '../simulated-cluster.ts';
import type { OrderPlan, OrderStep, Source } from './order-plan.ts';
import { PlannedReferences } from './planned-references.ts';

const tickMs = 10;

function setDepth({ protocolState }: Channel, depth: number): void {
  Object.assign((protocolState as SharedState).config, { depth });
}

export class OwnOrder {
  readonly #plan: OrderPlan;
  readonly #setup: AttackSetup;
  readonly #cluster: SimulatedCluster;
  readonly #references: PlannedReferences;
  /** The plan, with one entry for each sequence. */
  readonly #loop: readonly OrderStep[];
  #sequences = 0;
  /** The newest proposal of the plan. */
  #proposed = { view: -1, sequence: 0 };

  /** The plan runs in the epoch of `setup`. */
  constructor(plan: OrderPlan, setup: AttackSetup, cluster: SimulatedCluster) {
    this.#plan = plan;
    this.#setup = setup;
    this.#cluster = cluster;
    this.#references = new PlannedReferences(plan, setup, cluster, (batch) => {
      for (const to of this.#receivers) setup.send(to, batch);
      setup.receive(setup.self, batch);
    });
    this.#loop = plan.steps.flatMap((step) => Array(step.count).fill(step));
  }

  start(): void {
    const { fromMs } = this.#plan;
    this.#setup.schedule(Math.max(0, fromMs - this.#setup.now()), () => this.#runInterval());
  }

  /** True if the plan sends this message of the channel later. */
  holds(to: PeerId, message: WireMessage): boolean {
    const isLastVote = this.#setup.forger.stepOf(this.#setup, message) === 'commit';
    if (!isLastVote || this.#plan.voteLeadMs === undefined || !this.#isRunning) return false;
    this.#sendVote(to, { ...message, bytes: Uint8Array.from(message.bytes) });
    return true;
  }

  get #isRunning(): boolean {
    const { fromMs, sequencesMax, steps } = this.#plan;
    return steps.length > 0 && this.#setup.now() >= fromMs && this.#sequences < sequencesMax;
  }

  get #receivers(): PeerId[] {
    return otherPeers(this.#setup).filter((peer) => peer !== this.#plan.leftOutId);
  }

  #runInterval(): void {
    const { channel } = this.#cluster.orderers[this.#setup.self]!;
    if (channel !== undefined && channel.config.block !== this.#setup.epoch.config.block) return;
    // With a depth of 0, its channel proposes nothing.
    if (channel) setDepth(channel, 0);
    for (let left = this.#plan.burst; channel && left > 0 && this.#isRunning; left--)
      if (this.#hasRoom(channel)) this.#takeStep(channel);
    if (channel && !this.#isRunning) setDepth(channel, this.#setup.settings.depth);
    if (this.#isRunning) this.#setup.schedule(this.#plan.intervalMs, () => this.#runInterval());
  }

  #nextSequence({ view, accepted, proposed }: SharedState): number {
    const planned = this.#proposed.view === view ? this.#proposed.sequence : 0;
    return Math.max(accepted, proposed, planned) + 1;
  }

  #hasRoom(channel: Channel): boolean {
    const replica = channel.protocolState as SharedState;
    const { config, decided, lowWatermark, view } = replica;
    if (channel.consensus.self !== this.#setup.self || replica.isAwaitingPeerHistory) return false;
    if (!isActivePrimary(this.#setup))
      return (
        this.#references.countUnordered(channel) < Math.min(config.window / 2, this.#plan.depth)
      );
    const sequence = this.#nextSequence(replica);
    // The plan takes over when the proposals of its channel are decided.
    const depth = this.#proposed.view === view ? this.#plan.depth : 1;
    const hasNumbers = this.#references.countUnordered(channel) < config.window - 2;
    return (
      sequence <= Math.min(decided + depth, lowWatermark + config.window) &&
      (hasNumbers || sequence === decided + 1)
    );
  }

  #takeStep(channel: Channel): void {
    const step = this.#loop[this.#sequences++ % this.#loop.length]!;
    if (!isActivePrimary(this.#setup)) return void this.#references.make(step.source, channel);
    const hasWaiting = this.#references.make('waiting', channel).length > 0;
    const lastResort = { count: 1, source: this.#plan.lastResort ?? 'waiting' };
    this.#propose(hasWaiting && this.#isNearSuspicion() ? lastResort : step, channel);
  }

  #isNearSuspicion(): boolean {
    const impatient = this.#cluster.orderers.filter(({ isCorrect, channel }) => {
      const { waitingTicks = 0, timeoutTicks = 1 } = channel?.consensus ?? {};
      return isCorrect && waitingTicks >= this.#plan.patience * timeoutTicks;
    });
    return impatient.length > this.#setup.epoch.config.faultModel.f;
  }

  #propose({ source, forOthers }: OrderStep, channel: Channel): void {
    const setup = this.#setup;
    const replica = channel.protocolState as SharedState;
    const { view } = replica;
    const sequence = this.#nextSequence(replica);
    const proposalOf = (from: Source): Proposal => {
      const references = this.#references.make(from, channel);
      const time = Math.round(this.#cluster.trueTimeMs);
      return references.length === 0
        ? nullProposal(sequence)
        : { content: 'batches', sequence, time, references };
    };
    const misleading = forOthers === undefined ? undefined : proposalOf(source);
    const proposal = proposalOf(forOthers ?? source);
    // In `hybrid` the vote of its counter follows the proposal, and a busy counter makes none.
    const [message, vote] = setup.forger.propose(setup, view, proposal);
    if (message === undefined) return;
    this.#proposed = { view, sequence };
    this.#references.onProposed(proposal.references);
    const victims = correctPeers(setup);
    for (const to of this.#receivers) {
      const isMisled = misleading !== undefined && to === victims[sequence % victims.length];
      setup.send(to, isMisled ? setup.forger.encodeProposal(setup, view, misleading) : message);
      if (vote !== undefined) this.#sendVote(to, vote);
    }
    for (const own of vote === undefined ? [message] : [message, vote])
      setup.receive(setup.self, own);
    this.#cluster.countEvent('planned sequence');
  }

  #sendVote(to: PeerId, vote: WireMessage): void {
    const { voteLeadMs } = this.#plan;
    const setup = this.#setup;
    const untilTickMs = this.#cluster.orderers[to]!.nextTickMs - setup.now();
    if (voteLeadMs === undefined) setup.send(to, vote);
    else
      setup.schedule(Math.max(0, (untilTickMs - voteLeadMs + tickMs) % tickMs), () =>
        setup.send(to, vote),
      );
  }
}
