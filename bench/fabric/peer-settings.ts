/** Writes the files that Fabric's program `peer` needs for the benchmark. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * The values of Fabric's sample `core.yaml`, where a peer has no default or another one. The sample itself
 * is not used, because it names a Docker socket and listens beyond loopback. `peerEnvironment` has the addresses.
 */
const coreSettings = (builderFolder: string) => ({
  peer: {
    networkId: 'bench',
    BCCSP: { Default: 'SW', SW: { Hash: 'SHA2', Security: 256 } },
    gateway: { enabled: true },
    discovery: {
      enabled: true,
      authCacheEnabled: true,
      authCacheMaxSize: 1000,
      authCachePurgeRetentionRatio: 0.75,
    },
    gossip: {
      orgLeader: true,
      useLeaderElection: false,
      state: { enabled: false, blockBufferSize: 20 },
      pvtData: { pullRetryThreshold: '60s', transientstoreMaxBlockRetention: 20_000 },
    },
    deliveryclient: { blockGossipEnabled: false, policy: 'cluster' },
    handlers: {
      authFilters: [{ name: 'DefaultAuth' }, { name: 'ExpirationCheck' }],
      endorsers: { escc: { name: 'DefaultEndorsement' } },
      validators: { vscc: { name: 'DefaultValidation' } },
    },
  },
  chaincode: {
    externalBuilders: [{ name: 'bench', path: builderFolder }],
    installTimeout: '300s',
    startuptimeout: '300s',
    system: { _lifecycle: 'enable', cscc: 'enable', lscc: 'enable', qscc: 'enable' },
  },
  ledger: { state: { stateDatabase: 'goleveldb' }, history: { enableHistoryDatabase: true } },
  metrics: { provider: 'disabled' },
});

/**
 * Writes `core.yaml`, and an external builder that tells the peer the address of the chaincode. Returns the
 * folder from which the package of the chaincode is made.
 */
export function writePeerFiles(folder: string, chaincodePort: number): string {
  const [builder, source] = [join(folder, 'builder'), join(folder, 'source')];
  for (const each of [join(builder, 'bin'), source]) mkdirSync(each, { recursive: true });
  // JSON is a form of YAML.
  writeFileSync(join(folder, 'core.yaml'), JSON.stringify(coreSettings(builder), undefined, 2));
  writeFileSync(join(source, 'package.json'), '{}');
  const connection = JSON.stringify({ address: `127.0.0.1:${chaincodePort}`, dial_timeout: '30s' });
  const release = `mkdir -p "$2/chaincode/server" && echo '${connection}' > "$2/chaincode/server/connection.json"`;
  for (const [step, command] of Object.entries({ detect: 'true', build: 'true', release }))
    writeFileSync(join(builder, 'bin', step), `#!/bin/sh\n${command}\n`, { mode: 0o755 });
  return source;
}
