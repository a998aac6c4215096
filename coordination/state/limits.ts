/**
 * The limits that operators can raise. They decide the results of writes, so that they are part of the
 * state, and an operation in the chain changes them for all gateways at the same place.
 */

import type { JuteReader, JuteWriter } from '../../ledger/coordination/jute.ts';
import { treeBytesMax } from '../../ledger/coordination/kept-blocks.ts';
import { frameBytesMax } from '../wire/protocol.ts';

/** Also the lowest values. Their order is that of their encoding. */
export const defaultLimits = {
  /** The size of a client's request, as `jute.maxbuffer` in ZooKeeper. */
  requestBytes: frameBytesMax,
  /** The sum of `nodeBytes` of all nodes. */
  treeBytes: 2 ** 30,
  sessions: 100_000,
  ephemeralsPerSession: 100_000,
};

export type Limits = Readonly<typeof defaultLimits>;

export const highestLimits: Limits = {
  requestBytes: 2 ** 26,
  treeBytes: treeBytesMax,
  sessions: 1_000_000,
  ephemeralsPerSession: 1_000_000,
};

export const limitNames = Object.keys(defaultLimits) as readonly (keyof Limits)[];

export const areValidLimits = (limits: Limits): boolean =>
  limitNames.every(
    (name) => limits[name] >= defaultLimits[name] && limits[name] <= highestLimits[name],
  );

export const areDefaultLimits = (limits: Limits): boolean =>
  limitNames.every((name) => limits[name] === defaultLimits[name]);

export function writeLimits(writer: JuteWriter, limits: Limits): void {
  for (const name of limitNames) writer.long(limits[name]);
}

export const readLimits = (reader: JuteReader): Limits =>
  Object.fromEntries(limitNames.map((name) => [name, reader.long()])) as Limits;
