/**
 * The counter of one replica in one channel, as a pure state machine. `advance` has the rules of voting,
 * and is all that the fault model `crash` needs. `Counter` adds epochs, instances and signatures.
 *
 * Only the counter of a view's primary creates votes of that view, and they form one chain. The quorum of
 * a decision and that of a later `lead` share a counter, which voted before it left the view. So each
 * later view continues every decided chain, whatever the hosts of the counters do.
 */
import type {
  CounterAnswer,
  CounterCall,
  CounterEpoch,
  Position,
  RefusalCode,
  Report,
  Sha256,
  VotingCall,
} from './interface.ts';
import { compareVotes, epochDigestOf, nextHead, signedBytesOf } from './report.ts';

/** What the rules of voting need to know of an epoch. */
export type Voter = {
  readonly self: number;
  readonly n: number;
  readonly sha256: Sha256;
  /** True if the counter of `report.replica`, which is below n, made the report in this epoch. */
  isAuthentic(report: Report): boolean;
};

export function firstPosition(epoch: Pick<CounterEpoch, 'id' | 'sequence'>): Position {
  return { view: 0, votedView: 0, sequence: epoch.sequence, head: epoch.id };
}

/** The position after a call, or the cause of its refusal. */
export function advance(voter: Voter, last: Position, call: VotingCall): Position | RefusalCode {
  switch (call.kind) {
    case 'propose':
      return propose(voter, last, call.digests);
    case 'accept':
      return accept(voter, last, call.report);
    case 'leave':
      return leave(last, call.view);
    case 'lead':
      return lead(voter, last, call.view, call.reports);
    default:
      return call satisfies never;
  }
}

const isPrimary = ({ self, n }: Voter, view: number): boolean => view % n === self;

const isValid = (voter: Voter, report: Report): boolean =>
  report.replica < voter.n && voter.isAuthentic(report);

function propose(voter: Voter, last: Position, digests: readonly string[]): Position | RefusalCode {
  const { view, votedView } = last;
  if (!isPrimary(voter, view) || votedView !== view) return 'not-primary';
  const sequence = last.sequence + digests.length;
  if (digests.length === 0 || !Number.isSafeInteger(sequence)) return 'malformed';
  const head = digests.reduce((head, digest) => nextHead(voter.sha256, head, digest), last.head);
  return { view, votedView, sequence, head };
}

function accept(voter: Voter, last: Position, report: Report): Position | RefusalCode {
  const { votedView, sequence, head } = report;
  if (votedView < last.view) return 'old-view';
  if (compareVotes(report, last) <= 0) return 'old-vote';
  if (!isValid(voter, report)) return 'invalid-report';
  return { view: votedView, votedView, sequence, head };
}

/** The last vote stays, so that a host cannot hide it by leaving twice. */
function leave(last: Position, view: number): Position | RefusalCode {
  if (view <= last.view) return 'old-view';
  return { view, votedView: last.votedView, sequence: last.sequence, head: last.head };
}

function lead(
  voter: Voter,
  last: Position,
  view: number,
  reports: readonly Report[],
): Position | RefusalCode {
  if (!isPrimary(voter, view)) return 'not-primary';
  if (view < last.view || view <= last.votedView) return 'old-view';
  const senders = new Set(reports.map(({ replica }) => replica));
  const isMajority = senders.size === reports.length && 2 * reports.length > voter.n;
  const areWaiting = reports.every((report) => report.view === view && report.votedView < view);
  if (!isMajority || !areWaiting) return 'no-quorum';
  if (!reports.every((report) => isValid(voter, report))) return 'invalid-report';
  const highest = reports.reduce((a, b) => (compareVotes(b, a) > 0 ? b : a));
  return { view, votedView: view, sequence: highest.sequence, head: highest.head };
}

/** What a back end gives to its counters. */
export type CounterPlatform = {
  readonly key: string;
  readonly userId?: number | undefined;
  readonly sha256: Sha256;
  sign(bytes: Uint8Array): string;
  verify(key: string, bytes: Uint8Array, signature: string): boolean;
  drawInstance(): string;
};

/** All that must be durable. A call that changes it replaces the object. */
export type CounterState = {
  readonly instance: string;
  /** The last epoch that this instance has opened. */
  readonly epoch?: {
    readonly number: number;
    readonly digest: string;
    readonly position: Position;
  };
};

const refusal = (code: RefusalCode): CounterAnswer => ({ kind: 'refusal', code });

export class Counter {
  readonly #platform: CounterPlatform;
  readonly #channel: string;
  #state: CounterState;
  /** The state has only the digest of the members. So after a start, the epoch is opened again. */
  #voter: Voter | undefined;

  constructor(platform: CounterPlatform, channel: string, state: CounterState) {
    this.#platform = platform;
    this.#channel = channel;
    this.#state = state;
  }

  /** It must be durable before the answer of the call that changed it leaves the back end. */
  get state(): CounterState {
    return this.#state;
  }

  call(call: CounterCall): CounterAnswer {
    switch (call.kind) {
      case 'identify':
        return this.#identify();
      case 'renew':
        return this.#renew();
      case 'open':
        return this.#open(call.epoch);
      case 'report':
        return this.#report();
      default:
        return this.#vote(call);
    }
  }

  #identify(): CounterAnswer {
    const { key, userId } = this.#platform;
    const { instance, epoch } = this.#state;
    return { kind: 'identity', identity: { key, instance, epochNumber: epoch?.number, userId } };
  }

  #renew(): CounterAnswer {
    this.#state = { instance: this.#platform.drawInstance() };
    this.#voter = undefined;
    return this.#identify();
  }

  #open(epoch: CounterEpoch): CounterAnswer {
    const { key, sha256, verify } = this.#platform;
    const { instance, epoch: last } = this.#state;
    const { number, members } = epoch;
    if (epoch.channel !== this.#channel) return refusal('other-channel');
    const [member, ...others] = members.filter((each) => each.key === key);
    if (member === undefined || others.length > 0) return refusal('other-key');
    if (member.instance !== instance) return refusal('other-instance');
    const digest = epochDigestOf(sha256, epoch);
    if (digest !== last?.digest) {
      if (last !== undefined && number <= last.number) return refusal('old-epoch');
      this.#state = { instance, epoch: { number, digest, position: firstPosition(epoch) } };
    }
    this.#voter = {
      self: members.indexOf(member),
      n: members.length,
      sha256,
      isAuthentic: (report) =>
        verify(members[report.replica]!.key, signedBytesOf(digest, report), report.signature),
    };
    return this.#report();
  }

  #vote(call: VotingCall): CounterAnswer {
    const { instance, epoch } = this.#state;
    if (this.#voter === undefined || epoch === undefined) return refusal('no-epoch');
    const position = advance(this.#voter, epoch.position, call);
    if (typeof position === 'string') return refusal(position);
    this.#state = { instance, epoch: { number: epoch.number, digest: epoch.digest, position } };
    return this.#report();
  }

  #report(): CounterAnswer {
    const { epoch } = this.#state;
    if (this.#voter === undefined || epoch === undefined) return refusal('no-epoch');
    const { view, votedView, sequence, head } = epoch.position;
    const report = { replica: this.#voter.self, view, votedView, sequence, head, signature: '' };
    report.signature = this.#platform.sign(signedBytesOf(epoch.digest, report));
    return { kind: 'report', report };
  }
}
