/**
 * The settings and keys in a backup. Links are left out: in containers they lead to files that the
 * platform provides, and their targets do not belong to the orderer.
 */
import { existsSync, lstatSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { makeDurable } from '../../base/io/durable-folder.ts';
import { introductionFile } from '../../orderer/files/introduction.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { volumeEntry } from '../machine/volume-root.ts';
import { ownCardFile } from '../network/home.ts';
import { type Contents, type FileEntry, serverFolders } from './archive.ts';
import { type LocalNetwork, listNames, type OrdererLocation, settingsNames } from './location.ts';

/** The folder of each base; undefined if the files of that base are not wanted. */
export type Bases = Readonly<Partial<Record<FileEntry['base'], string | undefined>>> & {
  /** Only the files in this folder are wanted. */
  readonly within?: string;
};

const shared = 'genesis\\.block|clients\\.json|orderers\\.token|ca\\.pem';
/** By kind and base: the names that are taken, with everything in them if they are folders. */
const wanted: Readonly<Record<Contents['kind'], Partial<Record<FileEntry['base'], RegExp>>>> = {
  rest: {
    orderer: /^((orderer|introduction)\.json|format|key\.pem\.(next|earlier))$|\.(pem|crt|key)$/,
    parent: new RegExp(`^(${shared})$`),
    network: new RegExp(`^(${shared}|network\\.json|admin|client|channels|orderer\\d+)$`),
  },
  fabric: {
    orderer: /^(orderer\.yaml|msp|tls)$/,
    network: /^(fabric-network\.json|organizations)$|\.block$/,
  },
};
/** What running orderers, counters and peers write into those folders. It must not come back with a restore. */
const state =
  /^(counter|ledger|journal|channels|mark|tip|boot|evidence|production|pid|log|joining|restart\.block|replaced-\d+|\..*)$|\.(old|new|aside|unfinished)$/;
/** Larger files are no settings or keys. */
const fileBytesMax = 16 << 20;

export function basesOf(
  { kind, home }: OrdererLocation,
  network?: Pick<LocalNetwork, 'home'>,
): Bases {
  return {
    orderer: home,
    parent: kind === 'rest' ? dirname(home) : undefined,
    network: network?.home,
  };
}

export function listSmallFiles(kind: Contents['kind'], bases: Bases): FileEntry[] {
  return (['orderer', 'parent', 'network'] as const).flatMap((base) => {
    const folder = bases[base];
    if (folder === undefined) return [];
    // A server that was installed by ssh keeps no card.
    const isServer =
      base === 'parent' && [ownCardFile(folder), introductionFile(bases.orderer!)].some(existsSync);
    const own = isServer ? ['card', ...serverFolders] : [];
    const names = listNames(folder).filter(
      (name) => wanted[kind][base]?.test(name) || own.includes(name),
    );
    return names.flatMap((name) => listBelow(folder, name)).map((path) => ({ base, path }));
  });
}

function listBelow(folder: string, path: string): string[] {
  const entry = lstatSync(join(folder, path));
  if (!entry.isDirectory()) return entry.isFile() && entry.size <= fileBytesMax ? [path] : [];
  const names = listNames(join(folder, path)).filter(
    (name) => !state.test(name) && name !== volumeEntry,
  );
  return names.flatMap((name) => listBelow(folder, `${path}/${name}`));
}

/**
 * When a restore writes this file. The settings of an orderer follow its keys and ledgers, and the file of a network
 * follows all orderers. So nothing can be started, or looks complete to a repeated restore, before it is.
 */
export function findWritingStage({ base, path }: FileEntry): 'keys' | 'settings' | 'network' {
  if (base === 'network' && /^(fabric-)?network\.json$/.test(path)) return 'network';
  return Object.values<string>(settingsNames).includes(basename(path)) ? 'settings' : 'keys';
}

/**
 * Writes the files that are missing, and returns their paths. An existing file is newer than the backup:
 * it may have a new key, or lack a token that was revoked.
 */
export async function writeMissingFiles(
  files: readonly (FileEntry & { readonly bytes: Uint8Array })[],
  bases: Bases,
): Promise<string[]> {
  const written: string[] = [];
  for (const { base, path, bytes } of files) {
    const file = bases[base] && join(bases[base], path);
    if (!file?.startsWith(`${bases.within ?? ''}/`)) continue;
    if (lstatSync(file, { throwIfNoEntry: false }) !== undefined) continue;
    const created = await mkdir(dirname(file), { recursive: true, mode: 0o700 });
    await writeDurably(file, bytes, { mode: 0o600 });
    if (created !== undefined) await makeDurable(created);
    written.push(file);
  }
  return written;
}
