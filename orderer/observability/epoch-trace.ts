/**
 * The debug log of the stages of one epoch. They know orderers by their positions; the log shows
 * consenter ids. A sequence that waits is tried again in every tick, so a line that only repeats
 * the last one about the same sequence, view or block is left out.
 */
import type { Consenter } from '../../ledger/config/membership.ts';
import type { Trace } from '../consensus/types.ts';
import type { Log } from './log.ts';

/** Sequences, views and blocks of which the last line is remembered. */
const lastLinesMax = 1000;

/** Undefined unless the log level is debug. */
export function createTrace(
  consenters: readonly Pick<Consenter, 'id'>[],
  { debug }: Log,
): Trace | undefined {
  if (debug === undefined) return undefined;
  const lastLines = new Map<string, string>();
  return (message, { reason, replica, origin, ...others }) => {
    const details = {
      reason,
      ...(replica !== undefined && { orderer: consenters[replica]?.id }),
      ...(origin !== undefined && { origin: consenters[origin]?.id }),
      ...others,
    };
    const position = others['sequence'] ?? others['view'] ?? others['block'];
    if (position !== undefined) {
      const subject = `${message} ${position}`;
      const line = JSON.stringify(details);
      if (lastLines.get(subject) === line) return;
      // The newest ones are at the end of the map.
      lastLines.delete(subject);
      lastLines.set(subject, line);
      if (lastLines.size > lastLinesMax) lastLines.delete(lastLines.keys().next().value ?? '');
    }
    debug(message, details);
  };
}
