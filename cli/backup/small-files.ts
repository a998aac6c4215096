/**
 * The settings and keys in a backup. Links are left out: in containers they lead to files that the
 * platform provides, and their targets do not belong to the orderer.
 */
import { createPublicKey } from 'node:crypto';
import { existsSync, lstatSync, readFileSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { basename, dirname, isAbsolute, join, relative } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { makeDurable } from '../../base/io/durable-folder.ts';
import { keptKeysFile } from '../../fabric/channels/kept-keys.ts';
import { parseBlock } from '../../ledger/block.ts';
import { parseCertificate } from '../../ledger/certificate.ts';
import { channelConfig } from '../../ledger/config/config.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { publicKeyId } from '../../ledger/public-key.ts';
import type { LedgerReader } from '../../ledger/store/ledger-reader.ts';
import { introductionFile } from '../../orderer/files/introduction.ts';
import { listNames, volumeEntry } from '../machine/create-home.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { findOwnCard } from '../network/card-file.ts';
import { ownCardFile } from '../network/home.ts';
import { type Contents, type FileEntry, type SavedFile, serverFolders } from './archive.ts';
import { type BackupSource, readLedgerFolder, settingsNames } from './location.ts';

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

export function basesOf({ kind, home, network }: BackupSource): Bases {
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
  files: readonly SavedFile[],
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

type SmallFile = { readonly path: string; readonly bytes: Buffer };

const publicNames =
  /(^|\/)(format|card|(orderer|clients|introduction|network|fabric-network)\.json|(orderer|config|core)\.yaml)$/;
const publicPem = /-----BEGIN (CERTIFICATE|PUBLIC KEY|X509 CRL)-----/;
/** The keys of the orderer, of its client and of TLS, and the tokens. */
const serverSecrets =
  /^((client\/|orderer\d+\/)?key\.pem(\.next|\.earlier)?|client\/token|orderers\.token|tls\/(ca|tls)\.key)$/;

/**
 * Chooses the small files of a backup: never a member's key, and on request no secret at all. `withheld`: the paths of
 * the files that are left out only because they may be a member's key.
 */
export function chooseFiles(
  source: BackupSource,
  listedKeys: readonly string[],
  withoutKeys: boolean,
) {
  const { kind, home } = source;
  const bases = basesOf(source);
  const folders = { ...bases, ...(kind === 'fabric' && { parent: readLedgerFolder(home) }) };
  const files = [...listSmallFiles(kind, bases), ...listKeptKeys(source)]
    .map((entry) => ({ ...entry, file: join(folders[entry.base]!, entry.path) }))
    .map((entry) => ({ ...entry, bytes: readFileSync(entry.file) }))
    .filter((entry) => !(withoutKeys && isSecret(entry)));
  const memberKeys = listedKeys.concat(attempt(() => findOwnCard(dirname(home)))?.memberKey ?? []);
  const withheld = files.filter((entry) => mayBeMemberKey(entry, memberKeys));
  return {
    taken: files.filter((entry) => !withheld.includes(entry)),
    withheld: [...new Set(withheld.map(({ file }) => file))],
  };
}

/** A file counts as secret unless it is known not to be, because keys and tokens have many forms. */
function isSecret({ path, bytes }: SmallFile): boolean {
  if (/\.(block|anchor)$/.test(path)) return false;
  const text = bytes.toString('latin1');
  return text.includes('PRIVATE KEY') || !(publicNames.test(path) || publicPem.test(text));
}

/** Any secret that a member's server does not need may be a former or future key of the member. */
function mayBeMemberKey(file: SmallFile, memberKeys: readonly string[]): boolean {
  if (!isSecret(file)) return false;
  if (memberKeys.length === 0) return /(^|\/)member\.pem$/.test(file.path);
  const pem = attempt(() => createPublicKey(file.bytes).export({ format: 'pem', type: 'spki' }));
  const isListed = memberKeys.some((key) => publicKeyId(key) === publicKeyId(String(pem)));
  return isListed || !serverSecrets.test(file.path);
}

/** The public keys of the members in the newest config of this ledger. */
export async function readMemberKeys({ block, height }: LedgerReader): Promise<string[]> {
  const { metadata = [] } = parseBlock(await block(height - 1)) ?? {};
  const configBlock = await block(parseCertificate(metadata)?.lastConfig ?? 0);
  return channelConfig(nodeCrypto, configBlock).consortium?.members.map(({ key }) => key) ?? [];
}

/**
 * The files with earlier TLS keys (`fabric/channels/kept-keys.ts`) of this Fabric orderer, and of all orderers of its local
 * network. A restored config may list a key that exists nowhere else, and a chain restart needs a quorum of the listed keys.
 */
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
