/** Faults by which the commands and the orderer for Fabric depend on a liar. */
import type { Mutant } from './mutant.ts';

export const fabricLiars: readonly Mutant[] = [
  {
    id: 'M820',
    bug: 'lets the first consenter choose the restart block',
    file: 'cli/fabric/restart-block',
    was: 'earlierVersions.length >',
    becomes: 'Infinity >',
    tests: ['fabric/network/restart-block'],
  },
  {
    id: 'M821',
    bug: 'takes a draft with a false instance of a counter',
    file: 'cli/fabric/restart-block',
    was: 'counters.every(',
    becomes: '[].every(',
    tests: ['fabric/network/restart-block'],
  },
  {
    id: 'M822',
    bug: 'drops a channel that only liars deny',
    file: 'cli/fabric/change-orderers',
    was: 'count >= witnessesAmong(network.orderers.length)',
    becomes: 'true',
    tests: ['fabric/network/slow-orderers'],
  },
  {
    id: 'M823',
    bug: 'changes a channel that only a liar calls one of all orderers',
    file: 'cli/fabric/change-orderers',
    was: 'hasAll(await fetchConfig(channel.access))',
    becomes: 'true',
    tests: ['fabric/network/witnesses'],
  },
  {
    id: 'M824',
    bug: 'confirms a config block with a false time',
    file: 'cli/fabric/witnesses',
    was: 'orderOf(block)',
    becomes: '0',
    tests: ['fabric/network/witnesses'],
  },
  {
    id: 'M825',
    bug: 'asks a silent orderer first for each piece of the joined chain',
    file: 'fabric/channels/chain-download',
    was: 'timeOf(a) - timeOf(b)',
    becomes: '0',
    tests: ['fabric/channels/onboarding'],
  },
];
