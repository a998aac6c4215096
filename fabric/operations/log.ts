/** The log of the executable `orderer`, with the levels and formats of Fabric. */

import type { MetricRegistry } from '../../orderer/host/operations/metric-registry.ts';
import { createLog, type Log } from '../../orderer/observability/log.ts';
import type { LogFormat } from './log-format.ts';
import type { LogLevels } from './log-levels.ts';

type LogOptions = {
  readonly levels: LogLevels;
  readonly format: LogFormat;
  readonly write: (line: string) => void;
  readonly metrics: MetricRegistry;
  readonly clock?: () => number;
};

/** Returns the log of a component, such as `orderer.common.server`. */
export function createLogs({
  levels,
  format,
  write,
  metrics,
  clock,
}: LogOptions): (component: string) => Log {
  const written = metrics.counter('logging_entries_written', 'Log entries written.', ['level']);
  const checked = metrics.counter('logging_entries_checked', 'Log entries checked.', ['level']);
  let id = 0;
  return (component) =>
    createLog({
      isEnabled: (level) => levels.isEnabled(component, level),
      onEntry: (level) => checked.with(level).add(),
      write({ level, message, ...details }, time) {
        written.with(level).add();
        write(`${format({ time, id: ++id, level, component, message, details })}\n`);
      },
      clock,
    });
}
