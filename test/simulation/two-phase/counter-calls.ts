/** Attacks with a sound counter: its host makes calls that a correct replica would not make. */
import type { Report, VotingCall } from '../../../counter/interface.ts';
import { compareVotes } from '../../../counter/report.ts';
import { nullProposal } from '../../../orderer/consensus/shared/proposing.ts';
import type { Proposal, Sequence } from '../../../orderer/consensus/types.ts';
import {
  type AttackHooks,
  broadcast,
  otherPeers,
  type WireMessage,
} from '../byzantine/interceptor.ts';
import { type AttackSetup, isActivePrimary } from '../byzantine/messages.ts';
import { callCounter, decodeReport, encodeReport, randomDigest } from './messages.ts';

/** Leaves its view in every tick: for the next view of its peers, for views far ahead, or for both. */
export function spamViewChanges(setup: AttackSetup): AttackHooks {
  const variant = setup.random.pick(['next', 'far', 'each']);
  return {
    tick() {
      const [replica, last] = [setup.getReplica(), callCounter(setup, { kind: 'report' })];
      if (replica === undefined || last === undefined) return;
      const view =
        variant === 'next' ? replica.view + 1 : last.view + (variant === 'far' ? 1000 : 1);
      broadcast(setup, encodeReport(callCounter(setup, { kind: 'leave', view }) ?? last));
    },
  };
}

/** Proposals for which no correct replica votes. */
function invalidProposals(setup: AttackSetup, sequence: Sequence): Proposal[] {
  const { self, settings } = setup;
  const missing = {
    origin: self,
    incarnation: 1,
    number: 2 ** 40,
    digest: randomDigest(setup),
    count: 1,
    bytes: 99,
  };
  const proposal = { content: 'batches', sequence, time: 0, references: [missing] } as const;
  const ready = [...(setup.getReplica()?.pool.batches.values() ?? [])].slice(-1);
  return [
    proposal,
    { ...proposal, references: [{ ...missing, count: settings.blockEnvelopesMax + 1 }] },
    ...ready.map(({ reference }) => ({ ...proposal, time: 2 ** 50, references: [reference] })),
  ];
}

/**
 * As primary, votes for one more sequence than all others, with a proposal that it withholds or that
 * is invalid. Then it sends only view-changes, each before those of its peers: they have the highest
 * vote, and the next primary must not wait for that chain.
 */
export function withholdHighestVote(setup: AttackSetup): AttackHooks {
  const { random, forger } = setup;
  const isWithheld = random.chance(0.4);
  const fromMs = setup.now() + random.between(300, 900);
  let proposals: WireMessage[] | undefined;
  const voteAhead = ({ view, sequence }: Report): WireMessage[] | undefined => {
    if (isWithheld)
      return callCounter(setup, { kind: 'propose', digests: [randomDigest(setup)] }) && [];
    return forger.propose(setup, view, random.pick(invalidProposals(setup, sequence + 1)));
  };
  return {
    transformSent: (_to, message) => (proposals === undefined ? [message] : []),
    tick() {
      const [replica, last] = [setup.getReplica(), callCounter(setup, { kind: 'report' })];
      if (replica === undefined || last === undefined) return;
      if (setup.now() >= fromMs && isActivePrimary(setup) && last.votedView === replica.view)
        proposals ??= voteAhead(last);
      if (proposals === undefined) return;
      const view = Math.max(
        last.votedView + 1,
        ...otherPeers(setup).map((peer) => replica.peers[peer]!.requestedView),
      );
      const viewChange = callCounter(setup, { kind: 'leave', view }) ?? last;
      broadcast(setup, ...proposals, encodeReport(viewChange));
    },
  };
}

const reportsMax = 64;

/**
 * Makes all kinds of calls with the reports that it has seen, and shows each result to some peers.
 * Most are refused. The checker sees the others, so this finds a counter that allows too much.
 */
export function callCounterAtRandom(setup: AttackSetup): AttackHooks {
  const { random, context, forger } = setup;
  const { quorum } = setup.epoch.config.faultModel;
  const seen: Report[] = [];
  const remember = (report: Report | undefined): void => {
    if (report === undefined || seen.some(({ signature }) => signature === report.signature))
      return;
    if (seen.push(report) > reportsMax) seen.shift();
  };
  const drawCall = (last: Report): VotingCall => {
    const newestView = Math.max(...seen.map(({ view }) => view));
    const kind = random.pick(['newest', 'newest', 'newest', 'any', 'leave', 'lead', 'lead']);
    if (kind === 'newest') return { kind: 'accept', report: seen.toSorted(compareVotes).at(-1)! };
    if (kind === 'any') return { kind: 'accept', report: random.pick(seen) };
    const view = Math.max(newestView, last.view);
    if (kind === 'leave') return { kind, view: view + (random.chance(0.02) ? 1 : 0) };
    const waiting = seen.filter((report) => report.view === view && report.votedView < view);
    const reports = Array.from({ length: quorum }, () => random.pick(waiting) ?? last);
    return { kind: 'lead', view, reports };
  };
  const sendToSome = (messages: readonly WireMessage[]): void => {
    for (const peer of otherPeers(setup).filter(() => random.chance(0.6)))
      for (const message of messages) setup.send(peer, message);
  };
  const fromMs = setup.now() + random.between(200, 600);
  return {
    shouldDeliver(_from, message) {
      remember(decodeReport(setup, message));
      return true;
    },
    tick() {
      const last = callCounter(setup, { kind: 'report' });
      remember(last);
      if (last === undefined || setup.now() < fromMs) return;
      if (
        last.votedView % context.n === setup.self &&
        last.votedView === last.view &&
        random.chance(0.2)
      )
        sendToSome(forger.propose(setup, last.view, nullProposal(last.sequence + 1)));
      const report = callCounter(setup, drawCall(last));
      if (report !== undefined) sendToSome([encodeReport(report)]);
    },
  };
}
