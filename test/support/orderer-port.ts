/** Presents an orderer of a `TestCluster` to the REST API. */
import type { Port } from '../../api/port.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { ChannelApi } from '../../orderer/api-adapter/api-adapter.ts';
import type { TestOrderer } from './test-cluster.ts';

export function portOf({ epochs, store, metrics }: TestOrderer): Port {
  const channel = new ChannelApi({
    stopped: new AbortController().signal,
    epochs,
    store,
    metrics,
    journal: { waitMs: 0, statistics: () => ({ bytes: 0, syncMicros: 0, groups: 0 }) },
    version: 'test',
    crypto: nodeCrypto,
    readinessMonitor: { lagOf: () => 0 },
    durability: 'memory',
    signForClients: true,
    endpoints: () => ({}),
    scrub: () => Promise.reject(new Error('an orderer in memory has no files')),
    evidence: { list: [] },
    log: () => undefined,
  });
  return {
    version: 'test',
    defaultChannel: channel.channel,
    channel: (name) => (name === channel.channel ? channel : undefined),
    channels: () => [],
    checks: () => [],
  };
}
