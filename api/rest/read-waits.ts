/** What a read waits for before its handler runs: a height, or the newest block of the channel. */
import { type Problem, problem } from './errors.ts';
import { waitUntilCaughtUp } from './height-waiters.ts';
import { formatNumber, type ParameterValues, type QueryParameters } from './parameters.ts';
import type { ChannelRequest, ChannelRoute, readParameters } from './route.ts';

type Request = ChannelRequest<QueryParameters>;

/** Returns a problem if a wait does not end before the timeout. */
export async function waitBeforeRead(
  route: ChannelRoute,
  request: Request,
): Promise<Problem | undefined> {
  return (
    (await waitForMinHeight(request)) ??
    (route.readsNewest?.(request) === true ? waitForNewest(request) : undefined)
  );
}

async function waitForMinHeight({
  channel: { port, heightWaiters },
  limits: { waitersMax },
  query,
  getSignal,
}: Request): Promise<Problem | undefined> {
  const { minHeight, timeout } = query as ParameterValues<typeof readParameters>;
  if (minHeight === undefined || port.height >= minHeight) return undefined;
  if (heightWaiters.count >= waitersMax) {
    return problem('too-many-waiters', `${waitersMax} requests are waiting.`);
  }
  if (await heightWaiters.waitFor(minHeight, timeout * 1000, getSignal())) return undefined;
  const detail = `The height is ${port.height}, not yet ${formatNumber(minHeight)}.`;
  return problem(port.isCatchingUp ? 'catching-up' : 'no-such-block', detail);
}

async function waitForNewest({
  channel: { port },
  query,
  getSignal,
}: Request): Promise<Problem | undefined> {
  const { timeout } = query as ParameterValues<typeof readParameters>;
  if (!port.isCatchingUp || (await waitUntilCaughtUp(port, timeout * 1000, getSignal()))) {
    return undefined;
  }
  return problem('catching-up', `This orderer has ${port.height} blocks, and fetches newer ones.`);
}
