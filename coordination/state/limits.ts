/**
 * The limits that operators can raise. They decide the results of writes, so that they are part of the
 * state, and an operation in the chain changes them for all gateways at the same place.
 */

import type { JuteReader, JuteWriter } from '../../ledger/coordination/jute.ts';
import { treeBytesMax } from '../../ledger/coordination/kept-blocks.ts';
import { frameBytesMax } from '../wire/protocol.ts';

export type Limits = {
  /** The size of a client's request, as `jute.maxbuffer` in ZooKeeper. */
  readonly requestBytes: number;
  /** The sum of `nodeBytes` of all nodes. */
  readonly treeBytes: number;
  readonly sessions: number;
  readonly ephemeralsPerSession: number;
};

/** Also the lowest values. */
export const defaultLimits: Limits = {
  requestBytes: frameBytesMax,
  treeBytes: 2 ** 30,
  sessions: 100_000,
  ephemeralsPerSession: 100_000,
};

export const highestLimits: Limits = {
  requestBytes: 2 ** 26,
  treeBytes: treeBytesMax,
  sessions: 1_000_000,
  ephemeralsPerSession: 1_000_000,
};

/** In the order of their encoding. */
export const limitNames = [
  'requestBytes',
  'treeBytes',
  'sessions',
  'ephemeralsPerSession',
] as const;

export const areValidLimits = (limits: Limits): boolean =>
  limitNames.every(
    (name) => limits[name] >= defaultLimits[name] && limits[name] <= highestLimits[name],
  );

export const areDefaultLimits = (limits: Limits): boolean =>
  limitNames.every((name) => limits[name] === defaultLimits[name]);

export function writeLimits(writer: JuteWriter, limits: Limits): void {
  for (const name of limitNames) writer.long(limits[name]);
}

export const readLimits = (reader: JuteReader): Limits => ({
  requestBytes: reader.long(),
  treeBytes: reader.long(),
  sessions: reader.long(),
  ephemeralsPerSession: reader.long(),
});
