/** What both kinds of network have: a JSON file that describes them, and numbered orderers, of which they need enough. */

import { dirname } from 'node:path';
import { Failure } from '../../base/failure.ts';
import { consentersMax } from '../../ledger/config/membership.ts';
import {
  type FaultModel,
  type FaultModelName,
  faultModelNames,
  faultModelOf,
} from '../../ledger/fault-model.ts';
import { readTextFile } from '../../orderer/files/text-file.ts';
import { errorCode, fileFailure } from '../terminal/file-errors.ts';

/** What both kinds have. */
export type NetworkBase = {
  readonly home: string;
  /** The name of the first channel. */
  readonly channel: string;
  /** Orderer i has the port basePort + i − 1, or basePort where each has a machine of its own. */
  readonly basePort: number;
  /** Consenter ids of the orderers. */
  readonly orderers: readonly number[];
  /** The machine of each orderer, by id from 1. Undefined if all run on this one. */
  readonly hosts?: readonly string[];
  /** That of the first channel, for commands that must know its quorum while nothing runs. Default: `byzantine`. */
  readonly faultModel?: FaultModelName;
};

/** The fault model of the first channel, or that of `count` of its orderers. */
export const faultModelIn = (
  { faultModel = 'byzantine', orderers }: Pick<NetworkBase, 'faultModel' | 'orderers'>,
  count = orderers.length,
): FaultModel => faultModelOf(faultModel, count);

/**
 * Undefined if the file does not exist. `readRest` returns the members of this kind, and throws if they
 * are invalid. `remedy`: how to repair the file.
 */
export function readNetworkFile<Rest>(
  file: string,
  remedy: string,
  readRest: (json: ReturnType<typeof JSON.parse>) => Rest,
): (NetworkBase & Rest) | undefined {
  let text: string;
  try {
    text = readTextFile(file, remedy);
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes(errorCode(error) ?? '')) return undefined;
    throw fileFailure(error);
  }
  try {
    const { channel, basePort, orderers, hosts, faultModel, ...rest } = JSON.parse(text);
    if (typeof channel === 'string' && [basePort, ...orderers].every(Number.isInteger)) {
      const home = dirname(file);
      return {
        home,
        channel,
        basePort,
        orderers,
        ...(Array.isArray(hosts) && { hosts }),
        ...(faultModelNames.includes(faultModel) && { faultModel }),
        ...readRest(rest),
      };
    }
  } catch {
    // Reported below, like any other invalid content.
  }
  throw new Failure(
    'configuration',
    `${file} is damaged: channel, basePort, orderers or another field is missing or invalid. To repair it, ${remedy}.`,
  );
}

/** Maximum number of orderers. It must stay below 100, the distance between two kinds of ports. */
export const orderersMax = consentersMax;

export const idsUpTo = (count: number): number[] =>
  Array.from({ length: count }, (_, index) => index + 1);

/**
 * The number of orderers of a new network. Throws a Failure if several would tolerate no fault, unless the fault model
 * was chosen. Both arguments are as they were typed.
 */
export function chooseOrdererCount(
  count: number | undefined,
  faultModel: FaultModelName | undefined,
): number {
  if (count === undefined) return (faultModel ?? 'byzantine') === 'byzantine' ? 4 : 3;
  if (faultModel !== undefined || count === 1 || faultModelOf('byzantine', count).f > 0)
    return count;
  throw new Failure(
    'usage',
    `${count} orderers tolerate no fault in the default fault model, byzantine, which needs 4. With --fault-model crash, 3 tolerate one that crashes. With --fault-model hybrid, 3 and their trusted counters tolerate a Byzantine one. docs/fault-models.md helps to choose.`,
  );
}

/** Throws a Failure if a channel would no longer tolerate a fault without one of its orderers. */
export function requireRemovable(
  { name, n, f }: FaultModel,
  advice: string,
  kind: 'failed' | 'rejected' = 'failed',
): void {
  if (n === 1) throw new Failure(kind, 'The only orderer of a channel cannot be removed.');
  if (f === 0 || faultModelOf(name, n - 1).f > 0) return;
  throw new Failure(
    kind,
    `Fewer than ${n} orderers tolerate no fault in the fault model ${name}. ${advice}`,
  );
}

/** Throws a Failure if a channel with `count` orderers cannot take another one. */
export function requireRoom(count: number, kind: 'failed' | 'rejected' = 'failed'): void {
  if (count < orderersMax) return;
  throw new Failure(kind, `A channel has at most ${orderersMax} orderers. Remove one first.`);
}

export function requireMember(
  { orderers }: { readonly orderers: readonly number[] },
  id: number,
): number {
  if (orderers.includes(id)) return id;
  throw new Failure('usage', `Orderers of this network: ${orderers.join(', ')}.`);
}
