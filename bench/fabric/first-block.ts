/** The config block with which the orderers of a benchmark join a channel. */
import { randomBytes } from 'node:crypto';
import { encodeFirstBlock } from '../../ledger/config/genesis.ts';
import type { CounterEntry } from '../../ledger/counters.ts';
import type { FabricConfig } from '../../ledger/fabric/config.ts';
import { encodeConfig } from '../../ledger/fabric/config-tree.ts';
import { metaPolicy } from '../../ledger/fabric/encode-policy.ts';
import { faultModelPolicy, faultModelPolicyName } from '../../ledger/fabric/fault-model-policy.ts';
import { encodeMessage } from '../../ledger/protobuf-messages.ts';

/**
 * `config` for this channel, with these counters in the fault model `hybrid`. A channel of type etcdraft
 * gets the policy that `configtxgen` writes: Fabric's Raft orderers sign each block alone.
 */
export function createFirstBlock(
  { channelGroup, consensus }: FabricConfig,
  channel: string,
  counters: readonly CounterEntry[],
  raftBatchTimeout?: string,
): Uint8Array {
  const orderer = channelGroup.groups.get('Orderer')!;
  const [values, policies] = [new Map(orderer.values), new Map(orderer.policies)];
  const element = { version: 0, modPolicy: 'Admins' };
  if (consensus.type === 'etcdraft') {
    policies.set('BlockValidation', { ...element, policy: metaPolicy('ANY', 'Writers') });
  }
  if (consensus.type === 'etcdraft' && raftBatchTimeout !== undefined) {
    const value = encodeMessage('BatchTimeout', { timeout: raftBatchTimeout });
    values.set('BatchTimeout', { ...element, value });
  }
  if (counters.length > 0) {
    const policy = faultModelPolicy({ name: 'hybrid', counters });
    policies.set(faultModelPolicyName, { ...element, policy });
  }
  const groups = new Map(channelGroup.groups).set('Orderer', { ...orderer, values, policies });
  const config = encodeConfig({ sequence: 0, channelGroup: { ...channelGroup, groups } });
  return encodeFirstBlock({ channel, timestampMs: Date.now(), nonce: randomBytes(24) }, config, 1);
}
