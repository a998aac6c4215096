/** Makes the key of an orderer in its volume, and the card from which `verbatim network init` makes block 0. */
import { chmodSync, existsSync } from 'node:fs';
import { Failure } from '../../base/failure.ts';
import { addressesError } from '../../ledger/config/addresses.ts';
import { type Card, signCard } from '../../ledger/consortium/card.ts';
import { parseCounter } from '../../ledger/counters.ts';
import { keyFilesOf } from '../../orderer/files/identity.ts';
import { readTextFile } from '../../orderer/files/text-file.ts';
import { provideKey } from '../machine/durable-files.ts';
import { newKeyFile, readSeedConfig, type SeedOptions } from './seed.ts';

/** Keeps a key that exists. `entryFile`: what `verbatim server counter seed` has written, if it exists. */
export async function seedCard(
  options: Pick<SeedOptions, 'home' | 'settings' | 'environment'>,
  entryFile: string | undefined,
): Promise<Card> {
  const { id, home, key, api, transport } = readSeedConfig(options);
  const addresses = {
    api: api.endpoints[id] ?? '',
    transport: transport.fallback[id] ?? transport.addresses[id] ?? '',
  };
  const error = addressesError(addresses);
  if (error !== undefined)
    throw new Failure(
      'configuration',
      `api.endpoints and transport.addresses in ${options.settings} must have orderer ${id}: ${error}.`,
    );
  const entry = entryFile && existsSync(entryFile) ? readTextFile(entryFile).trim() : undefined;
  const counter = entry === undefined ? undefined : parseCounter(entry);
  if (entry !== undefined && counter === undefined)
    throw new Failure('configuration', `${entryFile} is not the entry of a counter.`);
  const file = existsSync(key) ? key : newKeyFile(home);

  // Kubernetes may open the files of a volume to the group of the pod, and an orderer rejects such a key.
  for (const each of keyFilesOf(file).filter(existsSync)) chmodSync(each, 0o600);
  return signCard({ name: `orderer${id}`, addresses, counter }, await provideKey(file));
}
