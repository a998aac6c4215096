/** Each mutant lets an orderer or a writer mislead a gateway, or lets correct gateways accuse each other. */
import type { Mutant } from './mutant.ts';

export const gatewayTrust: readonly Mutant[] = [
  {
    id: 'M390',
    bug: 'G1: compares snapshots together with the certificates of their config blocks',
    file: 'coordination/chain/snapshot-digests',
    was: 'this.#compared.copy()',
    becomes: 'this.#signed.copy()',
    tests: ['coordination/snapshots'],
  },
  {
    id: 'M391',
    bug: 'counts the size of certificates towards the next snapshot',
    file: 'coordination/chain/applied-chain',
    was: 'audited.data.length',
    becomes: 'bytes.length',
    tests: ['coordination/snapshots'],
  },
  {
    id: 'M392',
    bug: 'ends the search for snapshots before the duplicate window',
    file: 'coordination/chain/fetch-snapshot',
    was: 'envelopeCount >= duplicateWindow',
    becomes: 'true',
    tests: ['coordination/fetch-snapshot'],
  },
  {
    id: 'M393',
    bug: 'takes the config of a fetched snapshot instead of that of the chain',
    file: 'coordination/chain/snapshot-file',
    was: 'position ?? readPosition',
    becomes: 'readPosition',
    tests: ['coordination/fetch-snapshot'],
  },
  {
    id: 'M394',
    bug: 'gives the turn to publish to a replayed bundle',
    file: 'coordination/chain/publisher',
    was: 'bundles.find(hasSnapshotStart)',
    becomes: 'content.bundles.find(hasSnapshotStart)',
    tests: ['coordination/published-snapshots'],
  },
];
