/** The command `verbatim bench timeline`. `rest/timeline/` has the measurement. */
import { Failure } from '../base/failure.ts';
import { sizeOption } from './harness/common-options.ts';
import { subcommand } from './harness/subcommand.ts';
import {
  conditionsOf,
  type NetworkOptions,
  networkOptions,
  type TimingOptions,
  timingOptions,
  waitOption,
} from './options.ts';
import type { Wait } from './rest/submissions.ts';
import { describeTimeline, measureTimeline } from './rest/timeline/timeline.ts';

type Options = NetworkOptions & TimingOptions & { readonly size: number; readonly wait: Wait };

export const timelineCommand = subcommand('timeline', {
  description:
    'show when each step of a lone transaction happens at the orderers, and estimate its latency with a core for each',
  examples: ['verbatim bench timeline --wait decided', 'verbatim bench timeline --fast-path false'],
  measure(options: Options) {
    const { size, wait, warmup, duration } = options;
    if (options.faultModel !== 'byzantine' || (options.orderers ?? 4) < 4)
      throw new Failure(
        'usage',
        'The time line follows the steps of PBFT. It needs the fault model byzantine, and at least four orderers.',
      );
    const load = { envelopeBytes: size, perRequest: 1, connections: 1, rate: null, wait };
    return measureTimeline(
      // Polling would count as work in the estimate.
      { pollUs: 0, ...conditionsOf(options), ...load },
      { warmupSeconds: warmup, seconds: duration },
    );
  },
  describe: describeTimeline,
});

for (const option of [
  sizeOption('size of one envelope').default(300),
  ...timingOptions({ duration: 5, warmup: 30 }),
  ...networkOptions,
  waitOption,
])
  timelineCommand.addOption(option);
