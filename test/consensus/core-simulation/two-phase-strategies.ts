/** The strategies of Byzantine replicas in the fault model `hybrid`. Each has a sound counter. */
import type { CounterCall, Report } from '../../../counter/interface.ts';
import type { Message } from '../../../orderer/consensus/two-phase/message.ts';
import { linkOf } from '../../../orderer/consensus/two-phase/wire/fields.ts';
import type { Proposal, ReplicaId } from '../../../orderer/consensus/types.ts';
import { type ByzantineStrategy, silent, stale, stopping, twin } from './byzantine-strategy.ts';
import type { SimulatedCoreCluster } from './core-cluster.ts';
import { digestOfText } from './simulated-chain.ts';
import { contextOf } from './simulated-counters.ts';
import { TwoPhaseDriver } from './two-phase-driver.ts';
import type { Variant } from './variant.ts';

type Strategy = ByzantineStrategy<TwoPhaseDriver, Message>;
type Cluster = SimulatedCoreCluster<TwoPhaseDriver>;

const contextIn = ({ replicas }: Cluster) => contextOf(replicas[0]!.config);

/** Falls silent when the other faults end. */
const thenSilent = ({ name, rewrite }: Strategy): Strategy => ({
  name: `${name}, then silent`,
  rewrite: (cluster, ...rest) => (cluster.isHealed ? [] : rewrite(cluster, ...rest)),
});

/** Gives its proposals and votes to the next replica only, which may then decide alone. */
const favouring: Strategy = {
  name: 'favouring',
  rewrite({ model }, from, to, message) {
    const isSecret = ['proposal', 'link', 'report', 'proof'].includes(message.kind);
    return !isSecret || to === (from + 1) % model.n ? [message] : [];
  },
};

/** As primary, sends half of the replicas other proposals than its counter votes for. */
const equivocating: Strategy = {
  name: 'equivocating',
  rewrite(cluster, _from, to, message) {
    if (message.kind !== 'proposal' || to % 2 === 0) return [message];
    const { previous, proposal } = message.link;
    const other = { ...proposal, time: proposal.content === 'null' ? 0 : proposal.time + 1 };
    return [{ ...message, link: linkOf(contextIn(cluster), previous, other) }];
  },
};

/** Tells one replica that it suspects every primary, so that this one may leave a view alone. */
const luring: Strategy = {
  name: 'luring',
  rewrite({ model }, from, to, message) {
    if (message.kind === 'report' && message.report.view > message.report.votedView) return [];
    if (message.kind !== 'status') return [message];
    const { view } = message;
    const suspectedView = to === (from + 1) % model.n ? view : -1;
    return [{ ...message, requestedView: view, suspectedView }];
  },
};

/**
 * Ignores the rules of the core. Along with each status it makes any call that its counter may allow,
 * and tells only the receiver of that status.
 */
const arbitrary: Strategy = {
  name: 'arbitrary',
  rewrite(cluster, from, _to, message) {
    if (message.kind !== 'status') return [message];
    const { random, driver } = cluster;
    const messages: Message[] = [message];
    const call = (call: CounterCall): Report | undefined => {
      const answer = driver.callCounter(from, call);
      return answer.kind === 'report' ? answer.report : undefined;
    };
    const own = call({ kind: 'report' })!;
    const recent = [own, ...driver.reports.slice(-12)];
    const other = random.pick(recent);
    const waiting = new Map(
      recent.filter(({ view }) => view === own.view).map((each) => [each.replica, each]),
    );
    const next =
      call({ kind: 'lead', view: own.view, reports: [...waiting.values()] }) ??
      (other.view > own.view || random.chance(0.02)
        ? call({ kind: 'leave', view: Math.max(other.view, own.view + 1) })
        : undefined) ??
      call({ kind: 'accept', report: other });
    const link = linkOf(contextIn(cluster), own.head, anyProposal(cluster, from, own.sequence + 1));
    const proposed =
      next === undefined ? call({ kind: 'propose', digests: [link.digest] }) : undefined;
    if (proposed !== undefined) {
      driver.links.set(link.head, link);
      if (random.chance(0.8)) messages.push({ kind: 'proposal', view: own.view, link });
    }
    if (random.chance(0.8)) messages.push({ kind: 'report', report: next ?? proposed ?? own });
    if (random.chance(0.3)) messages.push(forgery(cluster, recent));
    return messages;
  },
};

/** Mostly valid. Otherwise its batch does not exist, or its time is far ahead. */
function anyProposal(cluster: Cluster, from: ReplicaId, sequence: number): Proposal {
  const { random, batches, configs } = cluster;
  const invented = {
    origin: from,
    incarnation: 1,
    number: 1,
    digest: digestOfText('none'),
    count: 1,
    bytes: 1,
  };
  const reference =
    batches.length > 0 && random.chance(0.9) ? random.pick(batches.slice(-4)) : invented;
  const content = configs.has(reference.digest) ? 'config' : 'batches';
  return { content, sequence, time: random.chance(0.05) ? 2 ** 50 : 0, references: [reference] };
}

/** A report with a changed field, or a proof of any reports, which may be of several views. */
function forgery({ random, model }: Cluster, recent: readonly Report[]): Message {
  const report = random.pick(recent);
  if (random.chance(0.5)) {
    const change = random.pick([
      { sequence: report.sequence + 1 },
      { view: report.view + 1 },
      { replica: random.below(model.n) },
    ]);
    return { kind: 'report', report: { ...report, ...change } };
  }
  const byReplica = new Map(
    recent.filter(() => random.chance(0.6)).map((each) => [each.replica, each]),
  );
  return { kind: 'proof', reports: [...byReplica.values()].sort((a, b) => a.replica - b.replica) };
}

const common = {
  fastPath: false,
  sizes: [3, 3, 3, 4, 5],
  orderKinds: ['proposal', 'report', 'proof'],
  otherKinds: ['link', 'status'],
  createDriver: (model, checker) => new TwoPhaseDriver(model, checker),
} as const satisfies Partial<Variant>;

/** Its faulty replicas only stop. */
export const crash: Variant = {
  ...common,
  name: 'crash',
  model: 'crash',
  strategies: [silent, stopping, stopping],
  viewChangeStrategies: [stopping],
};

const active = [favouring, equivocating, luring, arbitrary, arbitrary];

export const hybrid: Variant = {
  ...common,
  name: 'hybrid',
  model: 'hybrid',
  strategies: [silent, stopping, stale, ...active, ...active.map(thenSilent)],
  viewChangeStrategies: [twin, ...active, ...active.map(thenSilent)],
};
