/** The trusted counters of a network that `verbatim fabric network` made. */
import { createCounter, hasCounter, readCounter } from '../../counter/process/folder.ts';
import type { CounterEntry } from '../../ledger/counters.ts';
import { toCounterEntry } from '../network/counters.ts';
import { Failure } from '../terminal/failure.ts';
import { counterFolder, type FabricNetwork } from './home.ts';

/** What the config of a channel must list for the counter in a folder. Creates one if there is none. */
export async function prepareCounter(
  folder: string,
  channel: string,
  { hosts }: Pick<FabricNetwork, 'hosts'>,
): Promise<CounterEntry> {
  if (!hasCounter(folder)) await createCounter(folder, { isMovable: hosts !== undefined });
  try {
    return toCounterEntry(readCounter(folder, channel));
  } catch (error) {
    throw new Failure('configuration', `A counter cannot be listed: ${(error as Error).message}.`);
  }
}

/** For orderers on other machines: a line that follows the advice to start them, if they have counters. */
export function counterAdvice({ home, orderers }: FabricNetwork): string {
  if (!orderers.some((id) => hasCounter(counterFolder(home, id)))) return '';
  return '\nThe subfolder `counter` of an orderer has its trusted counter. Copy it, too, and start it there with `verbatim counter run --home`, as another user (docs/counter.md). Never start a second copy of it.';
}
