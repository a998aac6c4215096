/**
 * The earlier TLS keys of Fabric orderers in a backup (`fabric/channels/kept-keys.ts`). A restored config may
 * list a key that exists nowhere else, and without a quorum of the listed keys a channel cannot be restarted.
 */
import { existsSync, readFileSync } from 'node:fs';
import { isAbsolute, join, relative } from 'node:path';
import { keptKeysFile } from '../../fabric/channels/kept-keys.ts';
import { writeDurably } from '../machine/durable-files.ts';
import type { FileEntry, SavedFile } from './archive.ts';
import { type BackupSource, readLedgerFolder } from './location.ts';
import type { RestorePlan, RestoreTarget } from './targets.ts';

/** Each entry is a certificate, followed by its key. */
const splitKeptKeys = (text: string): string[] => text.split(/(?=-----BEGIN CERTIFICATE-----)/);

/** The file of this orderer, and those of all orderers of its local network. */
export function listKeptKeys({ kind, home, network }: BackupSource): FileEntry[] {
  if (kind !== 'fabric') return [];
  const filesOf = (orderer: string): string[] => {
    const folder = readLedgerFolder(orderer);
    return folder === undefined ? [] : [join(folder, keptKeysFile)].filter(existsSync);
  };
  const ofNetwork = [...(network?.orderers.values() ?? [])]
    .flatMap(filesOf)
    .map((file) => relative(network!.home, file))
    .filter((path) => !path.startsWith('..') && !isAbsolute(path));
  return [
    ...filesOf(home).map(() => ({ base: 'parent', path: keptKeysFile }) as const),
    ...ofNetwork.map((path) => ({ base: 'network', path }) as const),
  ];
}

/**
 * Adds the keys of the backup to the target's file, and returns its path if it has changed. Unlike other
 * files, an existing one does not suffice: the orderer drops a key once the newest config no longer lists it.
 */
export async function restoreKeptKeys(
  files: readonly SavedFile[],
  { networkHome, bases }: RestorePlan,
  { home, dataFolder }: RestoreTarget,
): Promise<string[]> {
  const file = join(dataFolder, keptKeysFile);
  // The plan gives the files of the backed-up orderer only to that orderer.
  const takesOwnFiles = bases.some(({ orderer }) => orderer === home);
  const saved = files.find(({ base, path }) =>
    base === 'network'
      ? networkHome !== undefined && join(networkHome, path) === file
      : base === 'parent' && path === keptKeysFile && takesOwnFiles,
  );
  if (saved === undefined) return [];
  const present = existsSync(file) ? splitKeptKeys(readFileSync(file, 'utf8')) : [];
  const certificateOf = (entry: string) => entry.split('-----END CERTIFICATE-----')[0];
  const missing = splitKeptKeys(Buffer.from(saved.bytes).toString()).filter(
    (entry) => !present.some((each) => certificateOf(each) === certificateOf(entry)),
  );
  if (missing.length === 0) return [];
  await writeDurably(file, [...missing, ...present].join(''), { mode: 0o600 });
  return [file];
}
