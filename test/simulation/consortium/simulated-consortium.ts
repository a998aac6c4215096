/**
 * The members of a simulated cluster. The correct ones work through an agenda that ends with the removal of a faulty
 * one. They approve each item once, in public, and submit it until it is in force. It must never become void.
 */
import type { ChannelConfig, NextConfig } from '../../../ledger/config/config.ts';
import {
  type Agreed,
  agreedPartOf,
  withCard,
  withoutSeat,
} from '../../../ledger/consortium/agreed-part.ts';
import type { Approval } from '../../../ledger/consortium/approvals.ts';
import { foundingBlock } from '../../../ledger/consortium/founding.ts';
import { memberUpdate } from '../../../ledger/consortium/member-update.ts';
import { configAfter } from '../../../ledger/consortium/next-config.ts';
import {
  type ChannelTerms,
  changeOf,
  foundingOf,
  ownChangeOf,
  type Terms,
} from '../../../ledger/consortium/terms.ts';
import { encodeList } from '../../../ledger/envelope.ts';
import type { Channel } from '../../../orderer/channel/channel.ts';
import {
  agreedAmong,
  approvalsOf,
  cardOf,
  type Party,
  termsOf,
} from '../../support/consortium-parties.ts';
import type { ProfileOverrides } from '../run-profile.ts';
import type { SimulatedCluster } from '../simulated-cluster.ts';
import { TakeoverChecker } from './takeover-checker.ts';

export type Proposal = { readonly terms: Terms; readonly approvals: readonly Approval[] };
type Item = Proposal & { readonly name: string; isInForce(config: ChannelConfig): boolean };

/** What a consortium needs. The spare orderer is that of the newcomer. */
export function consortiumProfile(settings: ProfileOverrides['settings'] = {}): ProfileOverrides {
  return {
    isConsortium: true,
    writers: 'listed',
    spares: 1,
    otherChain: undefined,
    poolBytesMax: 2 ** 22,
    settings: { ...settings, batchBytesMax: 2 ** 20, strictBlocks: true, hardened: true },
  };
}

const attemptMs = 150;
const agendaMsMax = 60_000;

export class SimulatedConsortium {
  readonly cluster: SimulatedCluster;
  readonly checker: TakeoverChecker;
  /** By orderer, each with its first key. */
  readonly parties: readonly Party[];
  readonly genesisBlock: Uint8Array;
  /** All that any member has approved. */
  readonly seen: Proposal[] = [];
  readonly #agenda = [this.#changeSettings, this.#rekey, this.#remove];
  #item: Item | undefined;
  #attempts = 0;

  constructor(cluster: SimulatedCluster, writer: Uint8Array) {
    const { keys, signers, profile, faultyIds } = cluster;
    this.cluster = cluster;
    this.checker = new TakeoverChecker((problem) => cluster.addFailure(problem));
    this.parties = signers.map((orderer, id) => ({
      name: `party-${id}`,
      member: keys.signer(`member ${id}`),
      orderer,
    }));
    for (const [id, { publicKeyPem }] of signers.entries())
      if (!faultyIds.has(id)) this.checker.onOwnKey(id + 1, publicKeyPem);
    const cards = this.parties.slice(0, profile.n).map((party) => cardOf(keys, party));
    const agreed = agreedAmong(cards, profile.settings, [writer]);
    const terms = termsOf(keys, [foundingOf('main', agreed)]);
    this.checker.onDecision(terms.hash, agreed);
    this.genesisBlock = foundingBlock(keys, terms);
  }

  /** The correct consenters that run under the newest config. */
  get channels(): Channel[] {
    const { orderers, checker } = this.cluster;
    const running = orderers.flatMap(
      ({ id, mustRecover, channel }) =>
        (mustRecover && checker.members.includes(id) && channel) || [],
    );
    return running.filter(({ config }) => config.block === this.checker.configBlock);
  }

  get #correct(): Party[] {
    return this.parties.filter((_, id) => !this.cluster.faultyIds.has(id));
  }

  get isDone(): boolean {
    return this.#agenda.length === 0 && this.#item === undefined;
  }

  /** `beforeAttempt` lets the faulty members be first. */
  start(beforeAttempt: () => void): void {
    if (this.isDone) return;
    this.cluster.eventQueue.schedule(attemptMs, () => this.start(beforeAttempt));
    const { channels } = this;
    const channel = channels[this.#attempts++ % channels.length];
    if (channel === undefined) return;
    if (this.#item?.isInForce(channel.config) !== false) {
      if (this.#item) this.cluster.countEvent(`members: ${this.#item.name}`);
      this.#item = this.#agenda.shift()?.call(this, channel);
    }
    if (this.#item === undefined) return;
    beforeAttempt();
    const why = this.apply(channel, this.#item);
    if (why !== undefined)
      this.cluster.addFailure(`veto: the ${this.#item.name} has become void: ${why}`);
  }

  async finish(): Promise<void> {
    const { cluster } = this;
    cluster.endFaults();
    if (!(await cluster.run(agendaMsMax, () => this.isDone)) && cluster.failures.length === 0)
      cluster.addFailure(`veto: the ${this.#item?.name} is not in force after ${agendaMsMax} ms`);
  }

  propose(part: ChannelTerms, approvers: readonly Party[], expiresMs?: number): Proposal {
    const { keys, random } = this.cluster;
    const terms = termsOf(keys, [part], {
      nonce: random.nonces.bytes(24),
      ...(expiresMs && { expiresMs }),
    });
    const proposal = { terms, approvals: approvalsOf(terms, approvers) };
    this.seen.push(proposal);
    return proposal;
  }

  /** Submits the proposal with all its approvals, valid or not. Returns why it does not fit the config, if so. */
  apply(channel: Channel, { terms, approvals }: Proposal): string | undefined {
    const keys = this.cluster.keys.credulous();
    const next = configAfter(keys, channel.config, terms);
    if (next.kind === 'rejected') return next.why;
    this.submit(
      channel,
      memberUpdate(keys, channel.config, terms, approvals, this.headers()),
      next,
    );
    return undefined;
  }

  headers() {
    return { timestampMs: 0, nonce: this.cluster.random.nonces.bytes(24) };
  }

  submit({ admission }: Channel, envelope: Uint8Array, { consenters, settings }: NextConfig): void {
    const { cluster } = this;
    cluster.checker.onConfigUpdateSubmitted(
      envelope,
      cluster.checkedConfigOf(consenters, settings),
    );
    void admission.submit(encodeList([envelope]), { wait: 'admitted', timeoutMs: 0 });
  }

  #changeSettings(channel: Channel): Item {
    const agreed = agreedPartOf(channel.config);
    const settings = { ...agreed.settings, fastPath: !agreed.settings.fastPath };
    return this.#decide('change of settings', channel, { ...agreed, settings });
  }

  #rekey({ config }: Channel): Item {
    const { keys } = this.cluster;
    const party = this.#correct[0]!;
    const card = cardOf(keys, { ...party, orderer: keys.signer(`next key of ${party.name}`) });
    this.checker.onOwnKey(this.parties.indexOf(party) + 1, card.ordererKey);
    return {
      ...this.propose(ownChangeOf(config, card), [party]),
      name: 'own change',
      isInForce: ({ consenters }) =>
        consenters.some(({ identity }) => identity === card.ordererKey),
    };
  }

  /** A newcomer takes the place if the others would tolerate fewer faults without one. */
  #remove(channel: Channel): Item {
    const { keys, faultyIds } = this.cluster;
    const { n, f } = channel.config.faultModel;
    const [removed = n - 1] = faultyIds;
    const rest = withoutSeat(agreedPartOf(channel.config), removed + 1);
    const agreed =
      n > 3 * f + 1 ? rest : withCard(rest, n + 1, cardOf(keys, this.parties[n]!), true);
    return this.#decide('removal', channel, agreed);
  }

  /** Two proposals that must have no effect lie around, too: one has expired, and one lacks a single approval. */
  #decide(name: string, { config, state }: Channel, agreed: Agreed): Item {
    const unwanted = changeOf(config, { ...agreedPartOf(config), writers: [] });
    const { n, f } = config.faultModel;
    const tooFew = Math.floor((n + f) / 2) - this.cluster.faultyIds.size;
    this.propose(unwanted, this.#correct.slice(0, tooFew));
    if (state.timeMs > 1) this.propose(unwanted, this.#correct, state.timeMs - 1);
    const proposal = this.propose(changeOf(config, agreed), this.#correct);
    const { hash } = proposal.terms;
    this.checker.onDecision(hash, agreed);
    return {
      ...proposal,
      name,
      isInForce: ({ consortium }) => Buffer.compare(consortium!.revision, hash) === 0,
    };
  }
}
