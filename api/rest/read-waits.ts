/** What a read waits for: a height, the newest block of the channel, or blocks that it would deny. */
import { isProblem, type Problem, problem } from '../http/errors.ts';
import { pollUntil } from './height-waiters.ts';
import type { ChannelRequest, ChannelRoute, readParameters } from './route.ts';
import { formatNumber, type ParameterValues, type QueryParameters } from './schemas/parameters.ts';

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
  const isCaughtUp = (): boolean => !port.isCatchingUp;
  if (isCaughtUp() || (await pollUntil(isCaughtUp, timeout * 1000, getSignal()))) return undefined;
  return problem('catching-up', `This orderer has ${port.height} blocks, and fetches newer ones.`);
}

/** Blocks that are under way take milliseconds. After this time the client may ask another orderer. */
const denialWaitMs = 1_000;

/**
 * Runs `read`. An application takes 404 for a block or a transaction as "submit it again". So if this
 * orderer may lack certified blocks, it waits for them and reads again, or responds with 503.
 */
export async function readWithoutFalseDenial<Result extends object | undefined>(
  { channel: { port }, getSignal }: Request,
  read: () => Result | Promise<Result>,
): Promise<Result | Problem> {
  const { height } = port;
  const result = await read();
  if (result === undefined || !isProblem(result)) return result;
  if (result.code !== 'no-such-block' && result.code !== 'no-such-transaction') return result;
  const hasNewestBlocks = port.watchNewestBlocks();
  if (hasNewestBlocks() || (await pollUntil(hasNewestBlocks, denialWaitMs, getSignal())))
    return port.height === height ? result : read();
  const detail = `This orderer has ${port.height} blocks, and cannot rule out that more are certified.`;
  return problem('catching-up', detail);
}
