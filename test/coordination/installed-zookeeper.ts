/** The ZooKeeper of Debian's package, as the reference for tests. */
import { existsSync } from 'node:fs';
import type { Test } from 'tap';
import {
  findZooKeeper,
  startZooKeeper,
  type ZooKeeperServers,
} from '../../bench/coordination/zookeeper.ts';

export const serverScript = '/usr/share/zookeeper/bin/zkServer.sh';

/** The password is `test`. */
export const superDigest = 'super:D/InIHSb7yEEbrWz8b9l71RjZJU=';

/** False if all these files exist. */
export function skipReason(...files: readonly string[]): string | false {
  const missing = files.find((file) => !existsSync(file));
  return missing !== undefined && `${missing} is not installed`;
}

/** With these, a server deletes no containers or nodes with a TTL. */
export const referenceProperties = {
  'zookeeper.extendedTypesEnabled': 'true',
  'zookeeper.enforceQuota': 'true',
  'zookeeper.authProvider.1': 'org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
  'zookeeper.DigestAuthenticationProvider.superDigest': superDigest,
  // The cache returns old statistics of quotas, because their Stat does not change.
  'zookeeper.maxResponseCacheSize': '0',
  'znode.container.checkIntervalMs': String(24 * 3_600_000),
};

/** A standalone server. It ends after the test. */
export async function startReference(t: Test): Promise<ZooKeeperServers> {
  const servers = await startZooKeeper(await findZooKeeper('ZooKeeper', serverScript), {
    servers: 1,
    settings: { forceSync: 'no', preAllocSize: '8' },
    properties: referenceProperties,
  });
  t.teardown(() => servers.close());
  return servers;
}
