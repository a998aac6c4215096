/** The trusted counters of a network that `verbatim fabric network` made. */

import { existsSync, readFileSync } from 'node:fs';
import { Failure } from '../../base/failure.ts';
import { createCounter, hasCounter, readCounter } from '../../counter/process/folder.ts';
import { type CounterEntry, formatCounter, parseCounter } from '../../ledger/counters.ts';
import { hasSameKey } from '../channel/counters.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { provideCounter, toCounterEntry } from '../network/counters.ts';
import { stopCounter } from '../supervisor/counters.ts';
import { counterFolder, type FabricNetwork, ordererFolder } from './home.ts';

/** The file with the `<key>:<instance>` of a counter that a command created or was given. It stays here when the counter is moved. */
const entryFile = (folder: string): string => `${folder}.entry`;

const writeEntry = (folder: string, counter: CounterEntry): Promise<void> =>
  writeDurably(entryFile(folder), `${formatCounter(counter)}\n`);

/** Keeps a counter that the operator has named for later commands, unless the orderer's folder was moved. */
export async function recordCounter(
  { home }: FabricNetwork,
  id: number,
  counter: CounterEntry,
): Promise<void> {
  if (existsSync(ordererFolder(home, id))) await writeEntry(counterFolder(home, id), counter);
}

function readEntry(folder: string): CounterEntry | undefined {
  const file = entryFile(folder);
  if (!existsSync(file)) return undefined;
  const entry = parseCounter(readFileSync(file, 'utf8').trim());
  if (entry !== undefined) return entry;
  throw new Failure(
    'configuration',
    `${file} is damaged. Write into it what \`verbatim server counter show\` prints for that counter.`,
  );
}

/**
 * What the config of a channel must list for the counter in a folder. Creates one, unless it is there or
 * was moved to its machine.
 */
export async function prepareCounter(
  folder: string,
  channel: string,
  { hosts }: Pick<FabricNetwork, 'hosts'>,
): Promise<CounterEntry> {
  const isNew = !hasCounter(folder);
  if (isNew) {
    const moved = hosts && readEntry(folder);
    if (moved) return moved;
    await createCounter(folder, { isMovable: hosts !== undefined });
  }
  if (isNew || hosts) await writeEntry(folder, readFolder(folder));
  return readFolder(folder, channel);
}

/** As `provideCounter`. `isOwn`: true if a command created it, so that no operator needs to name it. */
export async function provideLocalCounter(network: FabricNetwork, id: number, channel: string) {
  const folder = counterFolder(network.home, id);
  if (!hasCounter(folder)) {
    await stopCounter(folder);
    await prepareCounter(folder, channel, network);
    console.error(`Created counter ${id} in ${folder}.`);
  }
  const counter = await provideCounter(folder, id, channel);
  return { counter, isOwn: hasSameKey(counter, readEntry(folder)) };
}

function readFolder(folder: string, channel?: string): CounterEntry {
  try {
    return toCounterEntry(readCounter(folder, channel));
  } catch (error) {
    throw new Failure('configuration', `A counter cannot be listed: ${(error as Error).message}.`);
  }
}

/** For orderers on other machines: a line that follows the advice to start them, if they have counters. */
export function counterAdvice({ home, orderers }: FabricNetwork, ids = orderers): string {
  if (!ids.some((id) => hasCounter(counterFolder(home, id)))) return '';
  return '\nThe subfolder `counter` of an orderer has its trusted counter. Move it to that machine, so that no copy stays here, and start it there with `verbatim server counter run --home`, as another user (docs/fault-models.md). Never start a second copy of it.';
}
