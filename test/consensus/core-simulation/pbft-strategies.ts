/**
 * Strategies of Byzantine replicas. Such a replica runs a real core, and its strategy rewrites the
 * messages that leave. It can sign any message as itself, and none as another replica.
 */
import type { Message, NewView, ViewChange } from '../../../orderer/consensus/pbft/message.ts';
import type { Proposal, ReplicaId } from '../../../orderer/consensus/types.ts';
import type { SimulatedCoreCluster } from './core-cluster.ts';

export type ByzantineStrategy = {
  readonly name: string;
  /** The messages to send instead of `message`. `side`: which of two twin processes sends. */
  rewrite(
    cluster: SimulatedCoreCluster,
    from: ReplicaId,
    to: ReplicaId,
    message: Message,
    side: 0 | 1,
  ): readonly Message[];
};

export const silent: ByzantineStrategy = { name: 'silent', rewrite: () => [] };

/**
 * Two correct processes with one identity: each receives everything and sends to half the replicas.
 */
export const twin: ByzantineStrategy = {
  name: 'twins',
  rewrite: (_cluster, _from, to, message, side) => (to % 2 === side ? [message] : []),
};

/** As primary, proposes batches that no other replica has, or only one. */
const withholding: ByzantineStrategy = {
  name: 'withholding',
  rewrite({ crypto, replicas }, from, _to, message) {
    if (message.kind !== 'pre-prepare' || message.proposal.sequence % 3 !== 0) return [message];
    const { proposal } = message;
    // Its next batch will have the same number.
    const number = (replicas[from]?.point.tops.get(from) ?? 0) + 1;
    const digest = `withheld by ${from} for ${proposal.sequence}`;
    const withheld = { origin: from, incarnation: 1, number, digest, count: 1, bytes: 1 };
    if (proposal.sequence % 2 === 0) replicas[(from + 1) % replicas.length]?.addPayload(withheld);
    const changed = { ...proposal, references: [...proposal.references.slice(1), withheld] };
    return [{ ...message, proposal: changed, digest: crypto.proposal(changed) }];
  },
};

/** Another proposal for the same sequence. */
function conflictingProposal(proposal: Proposal): Proposal {
  return proposal.content === 'null'
    ? proposal
    : { ...proposal, time: proposal.time + 1, references: [...proposal.references].reverse() };
}

/** As primary, sends different proposals to the two halves of the replicas. */
export const equivocating: ByzantineStrategy = {
  name: 'equivocating',
  rewrite({ crypto }, _from, to, message) {
    if (to % 2 === 0) return [message];
    if (message.kind === 'pre-prepare') {
      const proposal = conflictingProposal(message.proposal);
      return [{ ...message, proposal, digest: crypto.proposal(proposal) }];
    }
    return [message];
  },
};

/** Votes for random known proposals, and claims to have decided them. */
export const doubleVoting: ByzantineStrategy = {
  name: 'double-voting',
  rewrite(cluster, from, to, message) {
    const rewritten = equivocating.rewrite(cluster, from, to, message, 0)[0] ?? message;
    if (rewritten.kind !== 'prepare' && rewritten.kind !== 'commit') return [rewritten];
    const digests = cluster.proposedDigests.get(rewritten.sequence) ?? [];
    const digest = cluster.random.pick([rewritten.digest, ...digests]);
    const { view, sequence } = rewritten;
    return [
      { ...rewritten, digest },
      { kind: 'commit', view, sequence, digest },
      { kind: 'decided', sequence, digest },
    ];
  },
};

/** Forges P and Q in its view-changes, and the choices in its new-views. */
export const forgingViewChanges: ByzantineStrategy = {
  name: 'forging view changes',
  rewrite(cluster, from, to, message) {
    const { random, crypto } = cluster;
    if (message.kind === 'view-change' && message.from === from) {
      return [crypto.sign(from, forgeViewChange(cluster, message))];
    }
    if (message.kind === 'new-view' && message.view % cluster.replicas.length === from) {
      return random.chance(0.5) ? [message] : [crypto.sign(from, forgeNewView(cluster, message))];
    }
    return doubleVoting.rewrite(cluster, from, to, message, 0);
  },
};

function forgeViewChange(
  { random, proposedDigests }: SimulatedCoreCluster,
  message: ViewChange,
): ViewChange {
  const hidden = {
    ...message,
    prepared: [],
    prePrepared: random.chance(0.5) ? [] : message.prePrepared,
  };
  if (random.chance(0.4)) return hidden;
  const low = message.checkpoint.sequence;
  const entries = [...proposedDigests]
    .filter(([sequence]) => sequence > low && sequence <= low + 8)
    .sort(([a], [b]) => a - b)
    .map(([sequence, digests]) => ({
      sequence,
      digest: random.pick(digests),
      view: random.below(message.view),
    }));
  return { ...message, prepared: entries, prePrepared: entries };
}

function forgeNewView(cluster: SimulatedCoreCluster, message: NewView): NewView {
  const { random, proposedDigests, crypto } = cluster;
  const isAllNull = random.chance(0.5);
  const choices = message.choices.map(({ sequence, digest }) => {
    const nullRequest = crypto.proposal({ content: 'null', sequence, time: 0, references: [] });
    cluster.recordProposal(sequence, nullRequest);
    const others = [digest, nullRequest, ...(proposedDigests.get(sequence) ?? [])];
    return { sequence, digest: isAllNull ? nullRequest : random.pick(others) };
  });
  return { ...message, choices: random.chance(0.2) ? choices.slice(0, -1) : choices };
}

/** Sends old messages again, and sometimes nothing. */
export const stale: ByzantineStrategy = {
  name: 'stale',
  rewrite(cluster, from, to, message) {
    const { random } = cluster;
    const sent = cluster.sentBy(from);
    if (sent.length < 200) sent.push(message);
    else sent[random.below(200)] = message;
    if (random.chance(0.2)) return [];
    const status = message.kind === 'status' && {
      ...message,
      decided: random.below(message.decided + 1),
    };
    return [...(to % 2 === 0 ? [message] : []), ...(status ? [status] : []), random.pick(sent)];
  },
};

/** Gives its PREPARE to one replica only, which may decide fast, and denies the vote afterwards. */
export const favouring: ByzantineStrategy = {
  name: 'favouring',
  rewrite(cluster, from, to, message) {
    if (message.kind === 'commit' || message.kind === 'decided') return [];
    if (message.kind === 'view-change')
      return forgingViewChanges.rewrite(cluster, from, to, message, 0);
    if (message.kind !== 'prepare') return [message];
    // Every other vote goes to all, so that the replicas hold their next COMMIT.
    const { sequence } = message;
    return sequence % 2 === 1 || to === (sequence / 2) % cluster.replicas.length ? [message] : [];
  },
};

export const strategies: readonly ByzantineStrategy[] = [
  silent,
  withholding,
  equivocating,
  doubleVoting,
  forgingViewChanges,
  stale,
];
