/**
 * One round of a schedule. Messages are delivered only within a group of processes, and the others
 * are lost. In a `votes` round pending messages are delivered once; in a `change` round the view
 * timeouts expire, and views change. In a `restart` round the processes of group `b` restart.
 */
import type { Tagged } from '../../orderer/consensus/interface.ts';
import { applyInput, type Cluster, certify, restart, syncJournals } from './cluster.ts';

/** `groups`: a letter per process. Processes with the same letter are connected. */
export type Round = { readonly kind: 'votes' | 'change' | 'restart'; readonly groups: string };

/** One tick to suspect the primary, and one to request lost data again. */
const ticksPerChange = 2;
/** More than any timeout. */
const pastTimeoutTicks = 1e9;

/** Changes the cluster by one round. */
export function playRound(cluster: Cluster, { kind, groups }: Round): void {
  if (kind === 'votes') {
    deliver(cluster, groups, () => true);
    return;
  }
  if (kind === 'restart') {
    for (const process of cluster.cores.keys())
      if (groups[process] === 'b') restart(cluster, process);
    return;
  }
  // Pending messages are lost, and have to be sent again.
  cluster.pending = [];
  for (const { timers, pool } of cluster.cores) {
    for (const batch of pool.batches.values()) batch.dueTicks = pastTimeoutTicks;
    timers.undecided = pastTimeoutTicks;
    timers.viewChange = pastTimeoutTicks;
    timers.behindCheckpoint = pastTimeoutTicks;
  }
  for (let tick = 0; tick < ticksPerChange; tick++) {
    certify(cluster);
    const connected = cluster.cores.map(() => true);
    for (const process of cluster.cores.keys())
      applyInput(cluster, process, { kind: 'tick', clock: 0, missedTicks: 0, connected });
    const isControl = (message: Tagged): boolean => !cluster.protocol.isOrderMessage(message);
    const isWriting = (): boolean =>
      cluster.journals?.some(({ waiting }) => waiting.length > 0) === true;
    while (isWriting() || cluster.pending.some(({ message }) => isControl(message)))
      deliver(cluster, groups, isControl);
  }
}

/** Which of the pending messages a `votes` round delivers: 1 or 0 for each. */
export function deliveryPattern({ pending, journals }: Cluster, groups: string): string {
  // The round begins by releasing further messages.
  if (journals !== undefined) return groups;
  return pending.map(({ from, to }) => (groups[from] === groups[to] ? 1 : 0)).join('');
}

/** Delivers pending messages within the groups. The answers become pending. */
function deliver(
  cluster: Cluster,
  groups: string,
  isDelivered: (message: Tagged) => boolean,
): void {
  syncJournals(cluster);
  const { pending, identities } = cluster;
  cluster.pending = pending.filter(({ message }) => !isDelivered(message));
  for (const { from, to, message } of pending) {
    if (!isDelivered(message) || groups[from] !== groups[to]) continue;
    applyInput(cluster, to, { kind: 'message', from: identities[from] as number, message });
  }
}
