/** What a read waits for: a height, the newest block of the channel, or blocks that it would deny. */

import type { FastifyRequest } from 'fastify';
import { pollUntil } from '../../base/waits.ts';
import type { ValueOf } from '../formats/json-schema.ts';
import { isProblem, type Problem, problem } from '../http/errors.ts';
import type { HandlerResult } from '../http/responses.ts';
import type { CancelSignal, ChannelPort } from '../port.ts';
import { confirmNewestBlocks, denialWaitMs, doubtAbsence } from '../waits.ts';
import type { ChannelContext } from './channel-contexts.ts';
import type { App } from './context.ts';
import { parameter, query, timeoutParameter, uint64Text } from './route-schemas.ts';
import { formatNumber } from './text.ts';

const waitParameters = query({
  minHeight: parameter('Wait until this orderer has at least this number of blocks', uint64Text),
  timeout: timeoutParameter,
});
type Waits = ValueOf<typeof waitParameters>;

/** Gives the GET routes of a channel the parameters `minHeight` and `timeout`, and their waits. */
export function addReadWaits(app: App): void {
  app.addHook('onRoute', (route) => {
    if (route.method === 'POST') return;
    const { readsNewest, isLarge } = route.config ?? {};
    const { properties } = (route.schema as { querystring: typeof waitParameters }).querystring;
    const querystring = query({ ...waitParameters.properties, ...properties });
    route.schema = { ...route.schema, querystring };
    route.preValidation = async (request: FastifyRequest) => {
      const parameters = { ...(request.params as object), ...(request.query as Waits) };
      const reason = await waitForBlocks(request, parameters, readsNewest?.(parameters));
      if (reason !== undefined) throw reason;
    };
    const handler = route.handler as (request: FastifyRequest) => Promise<HandlerResult>;
    route.handler = (request) => {
      const read = () => (request.response.destroyed ? undefined : handler(request));
      return readWithoutFalseDenial(request, isLarge ? () => app.api.largeResponses(read) : read);
    };
  });
}

/** A client reads what it was told is certified, although the ledger may get that block a moment later. */
export async function waitForCertifiedBlocks(
  { port, heightWaiters }: ChannelContext,
  getSignal: () => CancelSignal,
): Promise<void> {
  const { certifiedHeight = 0, height } = port;
  if (height < certifiedHeight)
    await heightWaiters.waitFor(certifiedHeight, denialWaitMs, getSignal());
}

/** Deferred signatures arrive one round trip after the demand. After this time a read does without them. */
const heldBackWaitMs = 100;

/** Undefined if the orderer has the blocks that this read needs. */
async function waitForBlocks(
  { server, channel, getSignal }: FastifyRequest,
  { timeout, minHeight: text = '0' }: Waits,
  isOfNewest = false,
): Promise<Problem | undefined> {
  const { port, heightWaiters } = channel;
  await waitForCertifiedBlocks(channel, getSignal);
  // Another orderer may have told this client that one of these blocks is certified.
  const { heldBackHeight = 0 } = port;
  if (port.height < heldBackHeight)
    await heightWaiters.waitFor(heldBackHeight, heldBackWaitMs, getSignal());

  const minHeight = Number(text);
  if (port.height < minHeight) {
    const { waitersMax } = server.api.limits;
    if (heightWaiters.count >= waitersMax)
      return problem('too-many-waiters', `${waitersMax} requests are waiting.`);
    const hasTimedOut = !(await heightWaiters.waitFor(minHeight, timeout * 1000, getSignal()));
    const isConfirmed =
      hasTimedOut && !port.isCatchingUp && (await confirmNewestBlocks(port, getSignal()));
    const detail = `The height is ${port.height}, not yet ${formatNumber(minHeight)}.`;
    if (port.height < minHeight)
      return problem(isConfirmed ? 'no-such-block' : 'catching-up', detail);
  }

  const { certifiedHeight = 0 } = port;
  const isCaughtUp = (): boolean => !port.isCatchingUp && port.height >= certifiedHeight;
  if (!isOfNewest || isCaughtUp() || (await pollUntil(isCaughtUp, timeout * 1000, getSignal())))
    return undefined;
  return problem('catching-up', `This orderer has ${port.height} blocks, and fetches newer ones.`);
}

/** The results that `atEndOfChain` has marked. */
const lastPages = new WeakSet<object>();

/**
 * Marks the response to a list that has reached the newest block of this orderer, while
 * `request.hasNewestBlocks` is false. It is sent only if this orderer cannot rule out newer blocks, so it
 * must not say that the list is complete.
 */
export function atEndOfChain<Result extends HandlerResult>(result: Result): Result {
  lastPages.add(result);
  return result;
}

export function unconfirmedProblem({ height }: Pick<ChannelPort, 'height'>): Problem {
  const detail = `This orderer has ${height} blocks, and cannot rule out that more are certified. Ask again when it has heard from a quorum of orderers.`;
  return problem('catching-up', detail);
}

const denials: readonly string[] = ['no-such-block', 'no-such-transaction', 'no-such-tile'];
const isDenial = (result: object): boolean => isProblem(result) && denials.includes(result.code);

/** The denials that `afterSearch` has marked. */
const searches = new WeakSet<Problem>();

/** Marks a denial that rests on a search of all blocks, as that of a transaction always does. */
export function afterSearch(denial: Problem): Problem {
  searches.add(denial);
  return denial;
}

/**
 * Runs `read`. An application takes 404 for a block or a transaction as "submit it again", and the end of
 * a list as "there are no others". So this orderer first confirms that it has all certified blocks, and
 * reads again. A search cannot speak for damaged and pruned blocks, and its answer says so.
 */
async function readWithoutFalseDenial<Result extends object | undefined>(
  request: FastifyRequest,
  read: () => Result | Promise<Result>,
): Promise<Result | Problem> {
  const { port } = request.channel;
  const first = await read();
  if (first === undefined || !(isDenial(first) || lastPages.has(first))) return first;
  const doubt = await doubtAbsence(port, request.getSignal());
  if (doubt === 'lagging') return isDenial(first) ? unconfirmedProblem(port) : first;
  request.hasNewestBlocks = true;
  const result = await read();
  if (!isProblem(result) || !(result.code === 'no-such-transaction' || searches.has(result)))
    return result;
  const { code, detail, extensions } = result;
  if (doubt !== undefined)
    return problem(
      'damaged-block',
      `${detail} But block ${doubt.damagedBlock} is damaged, and was not searched.`,
    );
  const { oldest } = port.chain();
  if (oldest === 0) return result;
  const caveat = `The blocks before ${oldest} were pruned, and were not searched.`;
  return problem(code, `${detail} ${caveat}`, { ...extensions, oldest: String(oldest) });
}
