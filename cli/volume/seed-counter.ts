/**
 * Creates a counter in an empty volume. If its key was made elsewhere, then as for an orderer (`seed.ts`),
 * only a record outside of the volume shows whether the counter has had another one. The first volume gets
 * the instance that block 0 lists. Each later one gets a new instance, because the votes of the first are lost.
 */
import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { syncEntry } from '../../base/io/durable-folder.ts';
import { toHex } from '../../base/text.ts';
import {
  createCounter,
  hasCounter,
  readCounter,
  readCounterKey,
  readKeyFile,
} from '../../counter/process/folder.ts';
import { platformOf } from '../../counter/process/platform.ts';
import { parseCounter } from '../../ledger/counters.ts';
import { readTextFile } from '../../orderer/files/text-file.ts';
import { writeDurably } from '../machine/durable-files.ts';
import type { SeedOptions, SeedResult } from './seed.ts';
import { addRecordFor, seedIdFile } from './seed-records.ts';

type CounterSeedOptions = Pick<SeedOptions, 'home' | 'addRecord' | 'onWarning'> & {
  /** The files with its private key, and with the line that `verbatim server counter show` has printed. */
  readonly key: string;
  readonly entry: string;
};

export async function seedCounter(options: CounterSeedOptions): Promise<SeedResult['kind']> {
  const { home, addRecord, onWarning } = options;
  // All inputs first: a start that fails for one of them must not use up the first instance.
  const privateKey = readKeyFile(options.key);
  const { key } = platformOf(privateKey);
  const entry = parseCounter(readTextFile(options.entry).trim());
  if (entry === undefined || toHex(entry.key) !== key) {
    throw new Failure(
      'configuration',
      `${options.entry} must have what \`verbatim server counter show\` prints for the key in ${options.key}.`,
    );
  }
  const record = `verbatim-counter-${key.slice(0, 24)}`;
  if (!hasCounter(home)) {
    mkdirSync(home, { recursive: true, mode: 0o700 });
    const isFirst = await addRecordFor(home, addRecord, record);
    await createCounter(home, { privateKey, ...(isFirst && { instance: toHex(entry.instance) }) });
    await removeSeedId(home);
    return isFirst ? 'first' : 'again';
  }
  if (readCounterKey(home) !== key) {
    throw new Failure(
      'configuration',
      `The counter in ${home} has another key than ${options.key}. Check that this is the right key and the right volume. A new counter needs an empty volume: keep this one until no channel lists its key.`,
    );
  }
  await removeSeedId(home);
  await addRecord(record).catch(({ message }: Error) => onWarning(message));
  return 'kept';
}

/** It must be gone before the counter runs: with it, a folder that has lost its key would get the first instance again. */
async function removeSeedId(home: string): Promise<void> {
  if (!existsSync(seedIdFile(home))) return;
  rmSync(seedIdFile(home));
  await syncEntry(home);
}

/** Makes the key in the volume, so no record is needed. `entry` gets the line for the orderer's card. */
export async function seedOwnCounter(home: string, entry: string): Promise<SeedResult['kind']> {
  const isNew = !hasCounter(home);
  if (isNew) {
    mkdirSync(home, { recursive: true, mode: 0o700 });
    await createCounter(home);
  }
  // A counter whose state is lost must start, and has no instance until then.
  const member = attempt(() => readCounter(home));
  if (member === undefined) rmSync(entry, { force: true });
  else await writeDurably(entry, `${member.key}:${member.instance}\n`);
  return isNew ? 'first' : 'kept';
}
