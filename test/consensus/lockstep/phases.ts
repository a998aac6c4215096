/**
 * The phases of a lockstep run. Each phase calls `pick` wherever the network or a Byzantine replica
 * has a choice, so the same code serves enumeration and random runs.
 */
import { byzantineFaultModel } from '../../../ledger/fault-model.ts';
import type { Entry, NewView, ViewChange } from '../../../orderer/consensus/pbft/message.ts';
import { computeViewStart } from '../../../orderer/consensus/pbft/view-start.ts';
import type { Digest, ReplicaId } from '../../../orderer/consensus/types.ts';
import { digests } from '../readable-digests.ts';
import { configOf, type Lockstep, proposalBy } from './lockstep.ts';

export type ChooseOption = <T>(options: readonly T[]) => T;
export type Phase = (cluster: Lockstep, pick: ChooseOption) => void;

const nullRequest: Digest = '1 null';
const genesis = { sequence: 0, height: 1, tip: 'genesis', state: 'genesis', signatures: [] };

function chooseSubset(pick: ChooseOption, all: readonly ReplicaId[]): ReplicaId[] {
  return all.filter(() => pick([true, false]));
}

/** All sublists with this number of elements. */
function combinations<T>(list: readonly T[], size: number): T[][] {
  const [first, ...rest] = list;
  if (size === 0 || first === undefined) return size === 0 ? [[]] : [];
  return [
    ...combinations(rest, size - 1).map((combination) => [first, ...combination]),
    ...combinations(rest, size),
  ];
}

/**
 * The proposal of a correct primary reaches some replicas. A Byzantine one proposes a known digest,
 * a new one, or nothing to each of them.
 */
export const proposalPhase: Phase = (cluster, pick) => {
  const { primary, replicasInView } = cluster;
  const isCorrect = replicasInView.includes(primary);
  let number = 1;
  for (const replica of replicasInView) {
    if (cluster.acceptedBy(replica) !== undefined) continue;
    const proposed = cluster.messagesOf('pre-prepare').map(({ digest }) => digest);
    while (cluster.proposals.includes(proposalBy(primary, number))) number++;
    const digest = pick([
      undefined,
      ...(isCorrect ? proposed : [...cluster.proposals, proposalBy(primary, number)]),
    ]);
    if (digest === undefined) continue;
    cluster.log(`${primary} proposes ${digest} to ${replica}`);
    cluster.propose(replica, digest);
  }
};

/** Some replicas receive all votes of the view. */
export const votingPhase: Phase = (cluster, pick) => {
  const receivers = chooseSubset(pick, cluster.replicasInView);
  cluster.log(`votes reach ${receivers}`);
  cluster.deliverVotes(receivers);
  cluster.castByzantineVotes(receivers);
};

/** All replicas request the next view. */
export const leavingPhase: Phase = (cluster) => cluster.changeView();

/** View-changes of Byzantine replicas: empty, or with a forged P or Q. */
function forgedViewChanges({ byzantine, view, proposals, fastPath }: Lockstep): ViewChange[][] {
  const all = [...new Set([...proposals, nullRequest])].sort();
  const entry = (digest: Digest, view: number): Entry => ({ sequence: 1, digest, view });
  const claims = all.flatMap((digest) =>
    Array.from({ length: view }, (_, v) => [entry(digest, v)]),
  );
  const prePrepared = all.map((digest) => entry(digest, view - 1));
  const contents = [
    { prepared: [], prePrepared: [] },
    ...[[], ...claims].map((prepared) => ({ prepared, prePrepared })),
    // Rule B compares the views of single votes.
    ...(fastPath ? claims.map((claim) => ({ prepared: [], prePrepared: claim })) : []),
  ];
  return contents.map((content) =>
    byzantine.map((from) => ({
      ...content,
      kind: 'view-change',
      view,
      from,
      checkpoint: genesis,
      proof: 'signed',
    })),
  );
}

/** Sets of view-changes with which the next view could begin: one for each possible result. */
function viewChangeSets(cluster: Lockstep): ViewChange[][] {
  const { n, primary, correct } = cluster;
  const config = configOf(n, primary, cluster.fastPath);
  const correctViewChanges = cluster.messagesOf('view-change');
  const sets = new Map<string, ViewChange[]>();
  for (const forged of forgedViewChanges(cluster)) {
    for (const first of combinations(
      [...correctViewChanges, ...forged],
      byzantineFaultModel(n).quorum,
    )) {
      // A correct primary includes its own view-change, and waits for more if these do not suffice.
      if (correct.includes(primary) && !first.some(({ from }) => from === primary)) continue;
      const others = correctViewChanges.filter((message) => !first.includes(message));
      const set = computeViewStart(config, first) === undefined ? [...first, ...others] : first;
      const start = computeViewStart(config, set);
      if (start !== undefined) sets.set(JSON.stringify(start.choices), set);
    }
  }
  return [...sets.values()];
}

/** Throws if the next view could begin with anything but the decision. */
export const checkingPhase: Phase = (cluster) => {
  if (cluster.decided === undefined) return;
  for (const set of viewChangeSets(cluster)) {
    const digest = newView(cluster, set).choices[0]?.digest;
    if (digest !== cluster.decided) throw new Error(`${digest} is chosen, not ${cluster.decided}`);
  }
};

function newView(cluster: Lockstep, set: readonly ViewChange[]): NewView {
  const { n, primary, view } = cluster;
  const sorted = [...set].sort((a, b) => a.from - b.from);
  const viewChanges = sorted.map((message) => ({
    replica: message.from,
    digest: digests.viewChange(message),
  }));
  const choices = computeViewStart(configOf(n, primary, cluster.fastPath), sorted)?.choices ?? [];
  return { kind: 'new-view', view, viewChanges, choices, proof: 'signed' };
}

/** The new-view for this set: of the core if the primary is correct, otherwise forged. */
function startView(cluster: Lockstep, set: readonly ViewChange[]): NewView | undefined {
  const { primary, correct } = cluster;
  if (!correct.includes(primary)) return newView(cluster, set);
  for (const message of set) cluster.deliver(primary, message.from, message);
  return cluster.messagesOf('new-view')[0];
}

/** Delivers a new-view and the view-changes that it refers to. */
function deliverNewView(
  cluster: Lockstep,
  to: ReplicaId,
  message: NewView,
  set: readonly ViewChange[],
): void {
  for (const part of [message, ...set]) cluster.deliver(to, cluster.primary, part);
}

/**
 * Some replicas enter the next view. A Byzantine primary may send each of them another new-view, or
 * one that does not follow from its view-changes.
 */
export const newViewPhase: Phase = (cluster, pick) => {
  const { primary, correct, view } = cluster;
  const isCorrect = correct.includes(primary);
  const options = viewChangeSets(cluster);
  if (options.length === 0) return;
  const commonSet = isCorrect ? pick(options) : undefined;
  const newViewMessage = commonSet && startView(cluster, commonSet);
  for (const replica of correct) {
    if (replica === primary) continue;
    const set = pick(commonSet ? [undefined, commonSet] : [undefined, ...options]);
    const message = set && (newViewMessage ?? startView(cluster, set));
    cluster.log(`view ${view} begins with ${message?.choices[0]?.digest} for ${replica}`);
    if (message !== undefined && set !== undefined) deliverNewView(cluster, replica, message, set);
    else if (!isCorrect) deliverForgedNewViews(cluster, replica, options[0] as ViewChange[]);
  }
};

function deliverForgedNewViews(cluster: Lockstep, to: ReplicaId, set: readonly ViewChange[]): void {
  const message = newView(cluster, set);
  for (const digest of [nullRequest, ...cluster.proposals]) {
    if (digest === message.choices[0]?.digest) continue;
    deliverNewView(cluster, to, { ...message, choices: [{ sequence: 1, digest }] }, set);
  }
}

/**
 * A fault-free view with a correct primary: all messages arrive, and Byzantine replicas are silent.
 */
export const settlingPhase: Phase = (cluster) => {
  const { correct } = cluster;
  while (!correct.includes(cluster.primary)) cluster.changeView();
  const set = cluster.messagesOf('view-change');
  const message = startView(cluster, set);
  cluster.log(`view ${cluster.view} begins with ${message?.choices[0]?.digest} for all`);
  if (message === undefined) return;
  for (const replica of correct)
    if (replica !== cluster.primary) deliverNewView(cluster, replica, message, set);
  const [prePrepare] = cluster.messagesOf('pre-prepare');
  for (const replica of correct)
    if (prePrepare !== undefined && replica !== cluster.primary)
      cluster.propose(replica, prePrepare.digest);
  for (let round = 0; round < 3; round++) cluster.deliverVotes(correct);
  const decisions = new Set(correct.map((replica) => cluster.decidedBy(replica)));
  if (decisions.size !== 1 || decisions.has(undefined))
    throw new Error(`no common decision: ${[...decisions].join(', ')}`);
};
