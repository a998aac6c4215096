/** The trusted counters of a network that `verbatim fabric network` made. */

import { existsSync, readFileSync } from 'node:fs';
import { Failure } from '../../base/failure.ts';
import { createCounter, hasCounter, readCounter } from '../../counter/process/folder.ts';
import { type CounterEntry, formatCounter, parseCounter } from '../../ledger/counters.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { fabricConfigOfBlock } from '../../ledger/fabric/config.ts';
import { hasSameKey, type NamedCounters, waitForCounter } from '../channel/counters.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { provideCounter, toCounterEntry } from '../supervisor/counters.ts';
import { counterFolder, type FabricNetwork, findConsenterOf, ordererFolder } from './home.ts';
import { participationClient } from './orderers.ts';
import { counterSourceOf } from './participation.ts';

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
  const counter = await provideCounter(folder, id, channel, () =>
    prepareCounter(folder, channel, network),
  );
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

/**
 * Creates and starts the counters that these orderers on this machine lack in a `hybrid` channel. Returns
 * all that a command has created, because an earlier run may have ended before its restart.
 */
export async function provideRestartCounters(
  network: FabricNetwork,
  ids: readonly number[],
  channel: string,
): Promise<NamedCounters> {
  const named = new Map<number, CounterEntry>();
  const provide = async (id: number): Promise<void> => {
    const client = participationClient(network, id);
    const state = await client.state(channel);
    if (state?.faultModel?.name !== 'hybrid' || state.consenter === 0) return;
    // The operator runs this counter from another folder, for example under another user.
    const folder = counterFolder(network.home, id);
    if (state.counter?.isReachable && state.counter.problem === undefined && !hasCounter(folder))
      return;
    const { counter, isOwn } = await provideLocalCounter(network, id, channel);
    if (isOwn) named.set(state.consenter, counter);
    // If the counter stays out of reach, the restart reports that.
    await waitForCounter(counterSourceOf(client, channel, state.consenter));
  };
  await Promise.all(ids.map(provide));
  return named;
}

/** Records the named counters of this network's orderers, whose numbers as consenters may be others. */
export async function recordRestartCounters(
  network: FabricNetwork,
  configBlock: Uint8Array,
  named: NamedCounters = new Map(),
): Promise<void> {
  const config = fabricConfigOfBlock(nodeCrypto, configBlock);
  for (const id of network.orderers) {
    const consenter = findConsenterOf(network, id, config);
    const counter = consenter?.counter && named.get(consenter.id);
    if (counter) await recordCounter(network, id, counter);
  }
}
