/** The strategies of Byzantine replicas in PBFT. */
import type { Message, NewView, ViewChange } from '../../../orderer/consensus/pbft/message.ts';
import type { Proposal } from '../../../orderer/consensus/types.ts';
import { type ByzantineStrategy, silent, stale, stopping, twin } from './byzantine-strategy.ts';
import type { SimulatedCoreCluster } from './core-cluster.ts';
import { PbftDriver } from './pbft-driver.ts';
import type { Variant } from './variant.ts';

type Strategy = ByzantineStrategy<PbftDriver, Message>;
type Cluster = SimulatedCoreCluster<PbftDriver>;

/** As primary, proposes batches that no other replica has, or only one. */
const withholding: Strategy = {
  name: 'withholding',
  rewrite({ driver: { crypto }, replicas }, from, _to, message) {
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
const equivocating: Strategy = {
  name: 'equivocating',
  rewrite({ driver: { crypto } }, _from, to, message) {
    if (to % 2 === 0) return [message];
    if (message.kind === 'pre-prepare') {
      const proposal = conflictingProposal(message.proposal);
      return [{ ...message, proposal, digest: crypto.proposal(proposal) }];
    }
    return [message];
  },
};

/** Votes for random known proposals, and claims to have decided them. */
const doubleVoting: Strategy = {
  name: 'double-voting',
  rewrite(cluster, from, to, message) {
    const rewritten = equivocating.rewrite(cluster, from, to, message, 0)[0] ?? message;
    if (rewritten.kind !== 'prepare' && rewritten.kind !== 'commit') return [rewritten];
    const digests = cluster.driver.proposedDigests.get(rewritten.sequence) ?? [];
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
const forgingViewChanges: Strategy = {
  name: 'forging view changes',
  rewrite(cluster, from, to, message) {
    const {
      random,
      driver: { crypto },
    } = cluster;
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
  { random, driver: { proposedDigests } }: Cluster,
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

function forgeNewView({ random, driver }: Cluster, message: NewView): NewView {
  const { proposedDigests, crypto } = driver;
  const isAllNull = random.chance(0.5);
  const choices = message.choices.map(({ sequence, digest }) => {
    const nullRequest = crypto.proposal({ content: 'null', sequence, time: 0, references: [] });
    driver.recordProposal(sequence, nullRequest);
    const others = [digest, nullRequest, ...(proposedDigests.get(sequence) ?? [])];
    return { sequence, digest: isAllNull ? nullRequest : random.pick(others) };
  });
  return { ...message, choices: random.chance(0.2) ? choices.slice(0, -1) : choices };
}

/** Gives its PREPARE to one replica only, which may decide fast, and denies the vote afterwards. */
const favouring: Strategy = {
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

function pbftVariant(fastPath: boolean): Variant {
  const forFastPath = fastPath ? [favouring, favouring] : [];
  const conflicting = [equivocating, doubleVoting, forgingViewChanges, ...forFastPath];
  return {
    name: fastPath ? 'PBFT with the fast path' : 'PBFT',
    model: 'byzantine',
    fastPath,
    sizes: [4, 4, 5, 6, 7],
    strategies: [silent, stopping, withholding, stale, ...conflicting],
    viewChangeStrategies: [twin, forgingViewChanges, ...conflicting],
    orderKinds: ['pre-prepare', 'prepare', 'commit', 'decided'],
    otherKinds: ['view-change', 'new-view'],
    createDriver: (model, checker) => new PbftDriver(model, checker, fastPath),
  };
}

export const slowPbft = pbftVariant(false);
export const fastPbft = pbftVariant(true);
