/**
 * Creates the folder of an orderer in an empty volume. An empty volume is either new, or replaces one
 * that was lost with the orderer's votes, and only a record outside of it distinguishes the two. The first
 * folder of an orderer gets an empty journal. Each later one gets none, so the orderer does not vote
 * until a new epoch begins (protocol.md §9).
 */
import { chmodSync, existsSync, readFileSync } from 'node:fs';
import { mkdir, readlink, rm, symlink } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { Failure } from '../../base/failure.ts';
import { renameDurably, syncEntry } from '../../base/io/durable-folder.ts';
import { toHex } from '../../base/text.ts';
import { addressesError } from '../../ledger/config/addresses.ts';
import { type Card, signCard } from '../../ledger/consortium/card.ts';
import { parseCounter } from '../../ledger/counters.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import { publicKeyId } from '../../ledger/public-key.ts';
import { readAnchor } from '../../ledger/verify/anchor.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import { keyFilesOf, loadIdentity } from '../../orderer/files/identity.ts';
import { readTextFile } from '../../orderer/files/text-file.ts';
import type { OrdererConfig } from '../../orderer/settings/config.ts';
import { readTrustedGenesis } from '../client/connection.ts';
import {
  createFolderOrVolume,
  finishFolder,
  isBeingMoved,
  isVolumeRoot,
  listContent,
} from '../machine/create-home.ts';
import { provideKey, writeSecret } from '../machine/durable-files.ts';
import { readFolderConfig } from '../machine/orderer-folder.ts';
import { createOrdererFolder } from '../network/create-network.ts';
import { settingsFile } from '../network/orderer-settings.ts';
import { type AddRecord, addRecordFor, seedIdFile } from './seed-records.ts';

type Volume = {
  readonly home: string;
  /** `orderer.json` in the folder becomes a link to this file. */
  readonly settings: string;
  readonly environment: NodeJS.ProcessEnv;
};

export type SeedOptions = Volume & {
  /** Copied to the file that the setting `key` names. */
  readonly key?: string | undefined;
  readonly addRecord: AddRecord;
  readonly onWarning: (message: string) => void;
};

/** `first`: the orderer has never voted. `again`: it may have. `kept`: the folder existed. */
export type SeedResult = { readonly id: number; readonly kind: 'first' | 'again' | 'kept' };

/** Has the key that `seedCard` has made, until the orderer has its folder. */
function newKeyFile(home: string): string {
  const beside = `${home}.key.pem`;
  return isVolumeRoot(home) && !existsSync(beside) ? join(home, newKeyName) : beside;
}

const newKeyName = '.key.pem';

const readSeedConfig = ({ home, settings, environment }: Volume): OrdererConfig =>
  readFolderConfig(home, readTextFile(settings), { environment, isEarlierFolder: false });

export async function seedOrderer(options: SeedOptions): Promise<SeedResult> {
  const { home, settings, key, addRecord, onWarning } = options;
  // All inputs first: a start that fails for one of them must not use up the first folder.
  const config = readSeedConfig(options);
  const genesis = readAnchor(nodeCrypto, readTrustedGenesis(config.genesis)).genesis.bytes;
  const keys = key === undefined ? undefined : readKeys(key);
  const { id } = config;
  const hasNewKey = keys === undefined && existsSync(newKeyFile(home));
  const record = nameRecord(genesis, id, hasNewKey ? loadIdentity(newKeyFile(home)) : undefined);

  let kind: SeedResult['kind'] = 'kept';
  if (isBeingMoved(home)) {
    await finishFolder(home);
    kind = existsSync(join(home, 'journal')) ? 'first' : 'again';
  } else if (listContent(home).some((name) => name !== newKeyName)) {
    // A missing record is only a warning here: the folder may have been moved from elsewhere, and starts without one.
    await addRecord(record).catch(({ message }: Error) => onWarning(message));
  } else {
    kind = await createFolder(config, genesis, settings, (folder) =>
      addRecordFor(folder, addRecord, record),
    );
  }
  if (existsSync(seedIdFile(home))) await rm(seedIdFile(home));
  await linkSettings(home, settings);
  if (keys !== undefined) await writeKeys(config.key, keys);
  if (hasNewKey && !existsSync(config.key)) await writeKeys(config.key, readKeys(newKeyFile(home)));
  if (hasNewKey) await rm(newKeyFile(home));
  return { id, kind };
}

/** A new key that block 0 does not list is a new orderer, which has not cast the votes of the earlier one. */
function nameRecord(genesis: Uint8Array, id: number, newKey: Signer | undefined): string {
  const { hash, consenters } = readGenesis(nodeCrypto, genesis).config;
  const name = `verbatim-${toHex(hash).slice(0, 24)}-orderer${id}`;
  const keyId = newKey && publicKeyId(newKey.publicKeyPem);
  const isListed = consenters.some(({ identity }) => publicKeyId(identity) === keyId);
  return keyId === undefined || isListed ? name : `${name}-${keyId.slice(-24)}`;
}

/** The record is durable before the folder has its name. In Kubernetes, a crash in between counts as a loss. */
async function createFolder(
  { home, id, api, transport }: OrdererConfig,
  genesis: Uint8Array,
  settings: string,
  addRecord: (folder: string) => Promise<boolean>,
): Promise<'first' | 'again'> {
  let isFirst = false;
  async function fill(unfinished: string): Promise<void> {
    if (!existsSync(unfinished)) await mkdir(unfinished, { mode: 0o700 });
    await createOrdererFolder(unfinished, genesis, {
      id,
      api: { access: api.access },
      transport: { provider: transport.provider },
    });
    await linkSettings(unfinished, settings);
  }
  async function onDurable(unfinished: string): Promise<void> {
    isFirst = await addRecord(unfinished);
    if (isFirst) return;
    await rm(join(unfinished, 'journal'), { recursive: true });
    await syncEntry(unfinished);
  }
  const [lastName, kept] = [basename(settingsFile(home)), basename(seedIdFile(home))];
  await createFolderOrVolume(home, fill, () => lastName, { kept, onDurable });
  return isFirst ? 'first' : 'again';
}

async function linkSettings(home: string, target: string): Promise<void> {
  const link = settingsFile(home);
  if (link === target || (await readlink(link).catch(() => undefined)) === target) return;
  await rm(`${link}.new`, { force: true });
  await symlink(target, `${link}.new`);
  await renameDurably(`${link}.new`, link);
}

/** A key, and its successor during `verbatim network rekey`. */
type Keys = { readonly current: string; readonly next: string | undefined };

function readKeys(file: string): Keys {
  const next = `${file}.next`;
  return { current: readTextFile(file), next: existsSync(next) ? readTextFile(next) : undefined };
}

/**
 * Kubernetes lets the group of a pod read the files of a Secret, and an orderer rejects such a key.
 * So it gets a copy that only its user can read.
 */
async function writeKeys(file: string, { current, next }: Keys): Promise<void> {
  const write = async (path: string, pem: string): Promise<void> => {
    if (existsSync(path) && readFileSync(path, 'utf8') === pem) return;
    await writeSecret(path, pem);
  };
  await write(file, current);
  if (next === undefined) await rm(`${file}.next`, { force: true });
  else await write(`${file}.next`, next);
}

/** Makes the key in the volume unless it has one, and its card. `entryFile`: what `verbatim server counter seed` has written, if it exists. */
export async function seedCard(options: Volume, entryFile: string | undefined): Promise<Card> {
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
  return signCard({ name: `orderer${id}`, addresses, counter }, await provideKey(file), nodeCrypto);
}
