/**
 * What every page knows of the orderer: its chain, its view of the cluster, and the changes that were
 * seen since the page was opened.
 */
import type {
  ChainJson,
  ChannelJson,
  ChannelsJson,
  ClusterJson,
  HealthJson,
} from '../api/formats/json-types.ts';
import type { Tone } from '../api/pages/layout.ts';
import { getJson } from './api.ts';
import { assessOrdering, isChangingView, isInView, type Ordering } from './ordering.ts';

export type Status = {
  readonly chain: ChainJson;
  readonly cluster: ClusterJson;
  readonly ordering: Ordering;
};

export type Change = {
  readonly timeMs: number;
  readonly tone: Tone;
  readonly text: string;
  /** True for a new view, which every page shows for a while. */
  readonly isNewView?: boolean;
};

const changesMax = 50;
/** Polls that are further apart were interrupted. */
const gapMsMax = 10_000;

export class Monitor {
  /** Undefined until the first response. */
  status: Status | undefined;
  updatedAtMs = 0;
  /** Loaded only while the user chooses one. */
  channels: readonly ChannelJson[] | undefined;
  /** Newest first. */
  changes: readonly Change[] = [];
  /** The newest status in which a view was active. */
  #settled: ClusterJson | undefined;
  /** When the present view change was first seen, or the newest block since then. */
  #changingSinceMs: number | undefined;

  async refreshChannels(): Promise<void> {
    this.channels = (await getJson<ChannelsJson>('v1/channels')).channels;
  }

  /** The requests are sent one after the other, so that a tab needs one connection. */
  async refresh(): Promise<void> {
    const chain = await getJson<ChainJson>('v1/chain');
    const cluster = await getJson<ClusterJson>('v1/cluster');
    const isReady = cluster.members.find(({ id }) => id === cluster.self)?.notReady.length === 0;
    const checks = isReady ? {} : (await getJson<HealthJson>('readyz')).checks;
    const before = this.status;
    const nowMs = performance.now();
    // After a pause, the view change may be another one.
    const isContinued =
      before?.chain.height === chain.height && Date.now() - this.updatedAtMs < gapMsMax;
    const sinceMs = (isContinued ? this.#changingSinceMs : undefined) ?? nowMs;
    this.#changingSinceMs = isChangingView(cluster) ? sinceMs : undefined;
    const ordering = assessOrdering(cluster, checks, nowMs - (this.#changingSinceMs ?? nowMs));
    // Behind a load balancer, the previous status may be that of another orderer.
    const isComparable =
      before?.chain.genesis === chain.genesis && before.cluster.self === cluster.self;
    const found = isComparable ? findChanges(before, { chain, cluster, ordering }) : [];
    if (isInView(cluster)) {
      const settled = this.#settled;
      if (
        isComparable &&
        settled &&
        (settled.view !== cluster.view || settled.primary !== cluster.primary)
      )
        found.push(newView(settled, cluster));
      this.#settled = cluster;
    }
    this.updatedAtMs = Date.now();
    const timed = found.map((change) => ({ timeMs: this.updatedAtMs, ...change }));
    this.changes = [...timed.reverse(), ...this.changes].slice(0, changesMax);
    this.status = { chain, cluster, ordering };
  }
}

type Finding = Omit<Change, 'timeMs'>;

function newView(before: ClusterJson, { view, primary }: ClusterJson): Finding {
  const former = primary === before.primary ? '' : `, instead of orderer ${before.primary}`;
  const text = `View ${view} has begun: orderer ${primary} is the primary${former}.`;
  return { tone: 'accent', text, isNewView: true };
}

function findChanges(before: Status, { chain, cluster, ordering }: Status): Finding[] {
  const found: Finding[] = [];
  if (chain.lastConfigBlock !== before.chain.lastConfigBlock) {
    found.push({ tone: 'accent', text: `Block ${chain.lastConfigBlock} has a new config.` });
  }
  for (const { id, connected } of cluster.members) {
    const wasConnected = before.cluster.members.find((member) => member.id === id)?.connected;
    if (wasConnected === undefined || wasConnected === connected) continue;
    found.push(
      connected
        ? { tone: 'good', text: `Orderer ${id} is connected.` }
        : { tone: 'bad', text: `Orderer ${id} is unreachable.` },
    );
  }
  if (cluster.role === 'changing' && before.cluster.role !== 'changing') {
    found.push({ tone: 'warning', text: 'A view change has begun.' });
  }
  const isStopped = ordering.kind === 'stopped';
  if (isStopped !== (before.ordering.kind === 'stopped')) {
    found.push(
      isStopped
        ? { tone: 'bad', text: 'Ordering has stopped.' }
        : { tone: 'accent', text: 'The cause of the stop is gone.' },
    );
  }
  return found;
}
