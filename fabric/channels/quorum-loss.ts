/**
 * Refuses a change of the consenters or of the fault model after which too few of them run. Only the orderer that receives
 * the update checks that, because each one has other connections.
 */

import { connect } from 'node:net';
import {
  type ConsenterChange,
  compareConsenters,
  losesQuorum,
} from '../../ledger/fabric/availability.ts';
import type { FabricConfig } from '../../ledger/fabric/config.ts';
import { hasConsenterIdentities } from '../../ledger/fabric/raft.ts';
import type { FabricConsenter } from '../../ledger/fabric/values.ts';
import { publicKeyId } from '../../ledger/public-key.ts';
import type { OrdererIdentity } from '../settings/local-msp.ts';
import { type Channel, isRaft } from './channel.ts';

const connectTimeoutMs = 2_000;

export type IsListening = (consenter: Pick<FabricConsenter, 'host' | 'port'>) => Promise<boolean>;

/** Undefined if a quorum of the next consenters runs. */
export async function findQuorumLoss(
  channel: Pick<Channel, 'config' | 'consenters'>,
  next: FabricConfig,
  isListening: IsListening = acceptsConnections,
): Promise<string | undefined> {
  const { config, consenters } = channel;
  const changes = compareConsenters(config, next);
  const activeCount = consenters.active.filter(Boolean).length;
  // Without a quorum now, this orderer has just started, or the update waits for the others.
  const isKnown = activeCount >= config.faultModel.quorum;
  const available = new Set<ConsenterChange>(
    changes.filter(
      (change) => change.kind === 'kept' && (!isKnown || consenters.active[change.position]),
    ),
  );
  const lacksCounter = (change: ConsenterChange): boolean =>
    next.faultModel.name === 'hybrid' &&
    change.kind === 'kept' &&
    consenters.withoutCounter?.includes(change.position) === true;
  const isLost = (): boolean =>
    losesQuorum(
      changes,
      next.faultModel,
      (change) => available.has(change) && !lacksCounter(change),
    );
  if (!isLost()) return undefined;
  // Fabric's BFT orderers accept several new consenters at once. Its Raft orderers do not count one.
  const candidates = changes.filter(
    ({ kind }) => kind === 'moved' || (kind === 'added' && !isRaft(channel)),
  );
  await Promise.all(
    candidates.map(
      async (change) => (await isListening(change.consenter)) && available.add(change),
    ),
  );
  if (!isLost()) return undefined;
  const alive = `${activeCount} out of ${config.consenters.length} nodes are alive`;
  const fabricText = `consensus metadata update for channel config update is invalid: ${alive}, configuration will result in quorum loss`;
  // Fabric's Raft orderers refuse the loss of a majority, with this text.
  if (isRaft(channel) && 2 * available.size <= changes.length) return fabricText;
  const describe = (cause: string, hasCause: (change: ConsenterChange) => boolean): string => {
    const found = changes
      .filter(hasCause)
      .map(({ consenter: { host, port } }) => `${host}:${port}`);
    return found.length === 0 ? '' : `, and these ${cause}: ${found.join(', ')}`;
  };
  const missing = describe('are down, new or changed', (change) => !available.has(change));
  const needed = `${next.faultModel.quorum} of the ${changes.length} consenters must vote`;
  return `${fabricText}: ${needed}${missing}${describe('cannot use their counters', lacksCounter)}`;
}

/**
 * When a channel first lists the identities of its consenters, nothing in the config ties them to the
 * TLS certificates. Each orderer can check its own, which reveals a list in the wrong order.
 */
export function findIdentityMismatch(
  { config, consenters }: Pick<Channel, 'config' | 'consenters'>,
  next: FabricConfig,
  { certificate }: OrdererIdentity,
): string | undefined {
  if (hasConsenterIdentities(config) || !hasConsenterIdentities(next)) return undefined;
  const own = compareConsenters(config, next).find(
    (change) => change.kind === 'kept' && change.position === consenters.position,
  );
  if (own === undefined || publicKeyId(own.consenter.identity) === publicKeyId(certificate))
    return undefined;
  const { host, port } = own.consenter;
  return `the identity of consenter ${host}:${port} is not the certificate in its signcerts`;
}

function acceptsConnections({
  host,
  port,
}: Pick<FabricConsenter, 'host' | 'port'>): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, signal: AbortSignal.timeout(connectTimeoutMs) });
    socket.on('error', () => resolve(false));
    socket.on('connect', () => {
      socket.destroy();
      resolve(true);
    });
  });
}
