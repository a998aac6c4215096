/** Finds the block that a request names: by number, hash or time, or as `latest` or `oldest`. */
import type { BlockNumber } from '../../ledger/types.ts';
import { type Problem, problem, schemaProblem } from '../http/errors.ts';
import type { ChannelPort } from '../port.ts';
import { afterSearch } from './read-waits.ts';

export const isHash = (name: string): boolean => /^[0-9a-f]{64}$/.test(name);
/** Among the names that the schemas accept, only a time has a colon. */
export const isTime = (name: string): boolean => name.includes(':');

/** `name`: valid for the schema `blockName`. A block of the resulting number need not exist. */
export async function resolveBlock(
  port: ChannelPort,
  name: string,
  parameterName = 'block',
): Promise<BlockNumber | Problem> {
  const deny = (missing: string) => problem('no-such-block', `No block has ${missing}.`);
  if (isHash(name))
    return (await port.ledger.numberOf(name)) ?? afterSearch(deny(`the hash ${name}`));
  return (await resolveStart(port, name, parameterName)) ?? deny(`the time ${name} or a later one`);
}

/**
 * `start`: valid for the schema `blockStart`. Undefined for a time that no block has reached yet.
 * Without any blocks, `latest` is 0, which then does not exist.
 */
export async function resolveStart(
  port: ChannelPort,
  start: string,
  parameterName = 'from',
): Promise<BlockNumber | Problem | undefined> {
  if (start === 'latest') return Math.max(0, port.height - 1);
  if (start === 'oldest') return port.chain().oldest;
  return isTime(start) ? findFirstBlock(port, start, parameterName) : Number(start);
}

/**
 * The newest block of a range. `name`: valid for the schema `blockStart`. A time names the last block of
 * that time or an earlier one. Infinity if new blocks may still belong to the range.
 */
export async function resolveNewest(
  port: ChannelPort,
  name: string,
  parameterName: string,
): Promise<BlockNumber | Problem> {
  if (name === 'latest') return Infinity;
  if (name === 'oldest') return port.chain().oldest;
  if (!isTime(name)) return Number(name);
  const later = await findFirstBlock(port, name, parameterName, 1);
  return typeof later === 'object' ? later : (later ?? Infinity) - 1;
}

/** The first block from `laterMs` after this time on. */
async function findFirstBlock(
  port: ChannelPort,
  time: string,
  parameterName: string,
  laterMs = 0,
): Promise<BlockNumber | Problem | undefined> {
  const [timeMs, day] = [Date.parse(time), time.slice(0, 10)];
  // `Date.parse` alone would take 30 February for a day in March.
  if (Number.isNaN(timeMs) || !new Date(day).toISOString().startsWith(day))
    return schemaProblem(parameterName, 'this date or time does not exist');
  const number = await port.ledger.findBlockByTime(timeMs + laterMs);
  const { oldest, height } = port.chain();
  if (number === undefined || number > oldest || oldest === 0) return number;
  // A client that reads from this time on would miss transactions without noticing it.
  const detail = `The first block from ${time} on may have been pruned; the oldest block is ${oldest}.`;
  return problem('pruned', detail, { height: String(height), oldest: String(oldest) });
}
