/** Each mutant loses a removed channel, lets its orderer vote twice, or puts a key into a backup. */
import type { Mutant } from './mutant.ts';

const tests = ['cli/orderer/participation'];
const [participation, listed] = [
  'orderer/host/rest/participation',
  'orderer/host/rest/listed-channels',
];

export const keptDataBugs: readonly Mutant[] = [
  {
    id: 'M1070',
    bug: 'deletes a channel for any signature',
    file: participation,
    was: 'tally.count >= tally.quorum',
    becomes: 'true',
    tests,
  },
  {
    id: 'M1071',
    bug: 'accepts an approval of a deletion again',
    file: participation,
    was: "randomBytes(32).toString('hex')",
    becomes: "''",
    tests,
  },
  {
    id: 'M1072',
    bug: 'deletes a removed channel before its week is over',
    file: participation,
    was: 'Date.now() + keptForMs',
    becomes: 'Date.now()',
    tests,
  },
  {
    id: 'M1073',
    bug: 'lets a token change the channels of a consortium',
    file: participation,
    was: 'readFirstConfig()?.consortium === undefined',
    becomes: 'true',
    tests,
  },
  {
    id: 'M1074',
    bug: 'lets a restored orderer vote in a listed channel as if it were new',
    file: listed,
    was: 'return isRecovering',
    becomes: 'return false',
    tests,
  },
  {
    id: 'M1075',
    bug: 'forgets a loss of votes once the first channel has readmitted the orderer',
    file: listed,
    was: "kind === 'new-epoch' && isOwn",
    becomes: 'false',
    tests,
  },
  {
    id: 'M1076',
    bug: 'joins a listed channel with the block 0 of a liar',
    file: listed,
    was: 'isBlock0Of(chain, claimed)',
    becomes: 'true',
    tests,
  },
  {
    id: 'M1077',
    bug: "puts a member's key into a backup",
    file: 'cli/backup/secrets',
    was: 'return isListed ||',
    becomes: 'return',
    tests: ['backup/small-files'],
  },
];
