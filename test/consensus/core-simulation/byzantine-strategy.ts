/**
 * A Byzantine replica runs a real core, and its strategy rewrites the messages that leave. It can sign
 * any message as itself, and none as another replica. These strategies apply to every protocol.
 */
import type { Tagged } from '../../../orderer/consensus/interface.ts';
import type { Status } from '../../../orderer/consensus/shared/message.ts';
import type { ReplicaId } from '../../../orderer/consensus/types.ts';
import type { SimulatedCoreCluster } from './core-cluster.ts';
import type { CoreDriver } from './variant.ts';

export interface ByzantineStrategy<Driver extends CoreDriver = CoreDriver, Message = Tagged> {
  readonly name: string;
  /** If present, it decides whether the others get this replica's signatures of blocks. */
  isSigningBlocks?(): boolean;
  /** The messages to send instead of `message`. `side`: which of two twin processes sends. */
  rewrite(
    cluster: SimulatedCoreCluster<Driver>,
    from: ReplicaId,
    to: ReplicaId,
    message: Message,
    side: 0 | 1,
  ): readonly Message[];
}

export const silent: ByzantineStrategy = { name: 'silent', rewrite: () => [] };

/** Works until the other faults end, and then no more: the others must finish what it began. */
export const stopping: ByzantineStrategy = {
  name: 'stopping',
  rewrite: ({ isHealed }, _from, _to, message) => (isHealed ? [] : [message]),
};

/**
 * Two correct processes with one identity: each receives everything and sends to half the replicas.
 */
export const twin: ByzantineStrategy = {
  name: 'twins',
  rewrite: (_cluster, _from, to, message, side) => (to % 2 === side ? [message] : []),
};

/** Sends old messages again, and sometimes nothing. */
export const stale: ByzantineStrategy = {
  name: 'stale',
  rewrite(cluster, from, to, message) {
    const { random } = cluster;
    const sent = cluster.sentBy(from);
    if (sent.length < 200) sent.push(message);
    else sent[random.below(200)] = message;
    if (random.chance(0.2)) return [];
    const status = isStatus(message) && { ...message, decided: random.below(message.decided + 1) };
    return [...(to % 2 === 0 ? [message] : []), ...(status ? [status] : []), random.pick(sent)];
  },
};

const isStatus = (message: Tagged): message is Status => message.kind === 'status';
