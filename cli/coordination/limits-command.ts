/** `verbatim coordination limits`: shows or changes the limits that all gateways share. */

import { Failure } from '../../base/failure.ts';
import { changeLimits } from '../../coordination/chain/change-limits.ts';
import { OperatorError } from '../../coordination/chain/operator-error.ts';
import {
  defaultLimits,
  highestLimits,
  type Limits,
  limitNames,
} from '../../coordination/state/limits.ts';
import { exampleHelp, integerParser, printJson, printTable } from '../terminal/output.ts';
import { type ChainFlags, chainCommand, followerOptions } from './chain-options.ts';

/** Commander makes the name of each limit of its flag. */
const options: Readonly<Record<keyof Limits, readonly [flag: string, description: string]>> = {
  requestBytes: ['--request-bytes', 'size of a request, as jute.maxbuffer'],
  treeBytes: ['--tree-bytes', 'size of all nodes'],
  sessions: ['--sessions', 'sessions at a time'],
  ephemeralsPerSession: ['--ephemerals-per-session', 'ephemeral nodes of one session'],
};

type LimitsFlags = ChainFlags & Partial<Limits> & { readonly json?: boolean };

async function runLimits(flags: LimitsFlags): Promise<void> {
  const given = limitNames.filter((name) => flags[name] !== undefined);
  const changes = Object.fromEntries(given.map((name) => [name, flags[name]]));
  const limits = await changeLimits(await followerOptions(flags), changes).catch((error) => {
    if (!(error instanceof OperatorError)) throw error;
    const action = given.length > 0 ? 'changed' : 'read';
    throw new Failure('failed', `The limits cannot be ${action}: ${error.message}.`);
  });
  if (flags.json) printJson(limits);
  else printTable(limitNames.map((name) => ({ limit: options[name][0], value: limits[name] })));
}

export const limitsCommand = chainCommand('limits')
  .description('show the limits of the service, or change them for all gateways at once')
  .option('--json', 'print JSON')
  .addHelpText('after', exampleHelp('verbatim coordination limits --request-bytes 8388608'))
  .action(runLimits);

for (const name of limitNames) {
  const [[flag, description], min, max] = [options[name], defaultLimits[name], highestLimits[name]];
  limitsCommand.option(
    `${flag} <number>`,
    `${description}: ${min} (at first) to ${max}`,
    integerParser(min, max),
  );
}
