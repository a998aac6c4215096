/** The blocks that a list covers, in either order, and the link to its next page. */

import type { BlockNumber } from '../../ledger/types.ts';
import type { Problem } from '../http/errors.ts';
import type { ChannelPort } from '../port.ts';
import { resolveNewest, resolveStart } from './block-names.ts';
import { blockEnd, enumParameter, parameter } from './route-schemas.ts';

export type Order = 'asc' | 'desc';
/** What is added to a block number or an index to get the next one of a list. */
export type Step = 1 | -1;

export const stepOf = (order: Order): Step => (order === 'asc' ? 1 : -1);

export const listParameters = {
  until: parameter(
    'Last block, by number or time. The list has no block beyond that time. Default: the end of the chain',
    blockEnd,
  ),
  order: enumParameter('From the oldest to the newest, or the reverse', ['asc', 'desc'], 'asc'),
};

/** True if the parameters of a read name the newest block, or a list that begins with it. */
export const beginsWithNewest = ({
  block,
  from,
  order,
}: Readonly<Record<string, unknown>>): boolean =>
  (block ?? from) === 'latest' || (from === undefined && order === 'desc');

/**
 * The last block of a list. In ascending order, it may be one that does not exist yet, and is Infinity if
 * each new block could belong to the list. In descending order, it may be a pruned one.
 */
export async function resolveLast(
  port: ChannelPort,
  { until, order }: { readonly until: string | undefined; readonly order: Order },
  first: BlockNumber,
): Promise<BlockNumber | Problem> {
  if (order === 'asc') return until === undefined ? Infinity : resolveNewest(port, until, 'until');
  const { height } = port;
  if (until !== undefined) return (await resolveStart(port, until, 'until')) ?? height;
  // A list that begins with a pruned block reports that, and is not empty.
  return Math.max(0, Math.min(first, port.chain().oldest));
}

export const isBeyond = (number: BlockNumber, last: BlockNumber, step: Step): boolean =>
  step > 0 ? number > last : number < last;

/** The header `Link` to the next page. Parameters without a value are left out. */
export function nextLink(
  path: string,
  parameters: Readonly<Record<string, string | number | undefined>>,
): { readonly link: string } {
  const pairs = Object.entries(parameters)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]): [string, string] => [name, String(value)]);
  return { link: `<${path}?${new URLSearchParams(pairs)}>; rel="next"` };
}
