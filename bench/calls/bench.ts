/** `verbatim bench calls`: measures what applications call, through each interface, with small and large inputs. */
import { Option } from 'commander';
import {
  type Flags,
  integerOption,
  rejectOtherOptions,
  roundsOption,
  subcommand,
  timingOf,
  timingOptions,
} from '../harness/subcommand.ts';
import { warnIfInMemory } from '../harness/temporary-home.ts';
import { findBuild } from '../rest/build.ts';
import { measureRows } from './measure.ts';
import { compareResults, describeCalls, type Report } from './report.ts';
import { groupNames, selectRows } from './rows.ts';
import { findEtcdWithClient } from './services.ts';

const callsOptions = [
  new Option(
    '--compare <path>',
    'measure the library, sidecar, commands, gateway and orderers of another built checkout in turns with ours',
  ),
  new Option(
    '--compare-etcd <path>',
    'measure three servers of this executable `etcd` in the same turns, through the package etcd3',
  ),
  new Option(
    '--only <words...>',
    `measure only the rows that have all words of one argument in their title, interface or group (${groupNames.join(', ')})`,
  ),
  integerOption(
    '--events <number>',
    'length of the long chain; the other parts that are read grow with it',
  ).default(20_000),
  ...timingOptions({ duration: 1, warmup: 3 }),
  roundsOption().default(3),
] as const;

async function measure(options: Flags<typeof callsOptions>): Promise<Report> {
  const { compare, compareEtcd, events, rounds } = options;
  const rows = selectRows(options.only);
  const other = compare === undefined ? undefined : findBuild(compare);
  const etcd =
    compareEtcd === undefined ? undefined : await findEtcdWithClient('--compare-etcd', compareEtcd);
  warnIfInMemory();
  const timing = { ...timingOf(options), rounds };
  const results = await measureRows(rows, { other, etcd, events, ...timing });
  return { other: other?.folder, etcd: etcd?.version, ...timing, ...compareResults(rows, results) };
}

export const callsCommand = subcommand(
  'calls',
  {
    description:
      'measure what applications call: the library, the sidecar, commands and gateways, with small and large inputs',
    examples: [
      'verbatim bench calls --compare-etcd /usr/bin/etcd',
      'verbatim bench calls --only manual --compare ../verbatim-before',
      "verbatim bench calls --only 'write 256 library' 'follow thousands'",
    ],
    options: callsOptions,
  },
  measure,
  describeCalls,
).hook('preAction', rejectOtherOptions);
