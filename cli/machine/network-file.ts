/** Reads the JSON file that describes a network of either kind. */

import { dirname } from 'node:path';
import { Failure } from '../../base/failure.ts';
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
