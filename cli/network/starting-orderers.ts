/** Finds out whether REST orderers are still opening their channels, and how far they have come. */
import type { ChannelJson, HealthJson } from '../../api/formats/json-types.ts';
import {
  type OrdererState,
  readyTimeoutMs,
  StartProgress,
  tasksIn,
} from '../supervisor/orderer-state.ts';
import { Progress } from '../terminal/progress.ts';
import { fetchHealth } from './health.ts';
import { channelUrl } from './home.ts';

type Opening = Required<Pick<OrdererState, 'isOpening' | 'tasks'>>;

/** Limits the requests of one poll. Further channels show progress only once they are open. */
const askedChannelsMax = 16;

/** `name`: of the channel that has this health; undefined for the first one. */
export function openingOf(health: HealthJson | undefined, name?: string): Opening {
  const check = health?.checks['channel'];
  return { isOpening: check?.observed === 'inactive', tasks: check ? tasksIn([check], name) : [] };
}

/** For these channels of the orderer at `url` together. */
export async function fetchOpening(
  url: string,
  channels: readonly ChannelJson[],
): Promise<Opening> {
  const closed = channels.filter(({ status }) => status === 'inactive');
  if (closed.length === 0) return { isOpening: false, tasks: [] };
  const tasks = await Promise.all(
    closed
      .slice(0, askedChannelsMax)
      .map(async ({ name }) => openingOf(await fetchHealth(channelUrl(url, name)), name).tasks),
  );
  const [task, total] = ['opening its channels', channels.length];
  return {
    isOpening: true,
    tasks: [...tasks.flat(), { task, done: total - closed.length, total }],
  };
}

/**
 * Returns a function for each round of a wait, which takes base URLs of a channel. It resolves to true if an orderer is
 * opening the channel there, unless no start has made progress for a minute. It shows the progress.
 */
export function watchStarts(): (urls: readonly string[]) => Promise<boolean> {
  const starts = new StartProgress();
  const progress = new Progress(readyTimeoutMs(1));
  const opening = new Set<string>();
  return async (urls) => {
    const { steps } = starts;
    const observe = async (url: string): Promise<void> => {
      const health = await fetchHealth(url);
      // A busy orderer may miss one request.
      if (health === undefined) return;
      const { isOpening, tasks } = openingOf(health);
      starts.observe(`The orderer at ${url}`, tasks);
      if (isOpening) opening.add(url);
      else opening.delete(url);
    };
    await Promise.all(urls.map(observe));
    if (starts.steps > steps) progress.advance();
    return urls.some((url) => opening.has(url)) && !progress.hasTimedOut;
  };
}
