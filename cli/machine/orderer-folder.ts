/** The folders of the orderers on this machine, whichever program runs them: settings, owner and process. */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Owner } from '../../base/io/durable-write.ts';
import { formatAddress } from '../../base/text.ts';
import { lockFiles } from '../../ledger/store/file-names.ts';
import { formatFileName } from '../../orderer/files/stored-format.ts';
import { readTextFile } from '../../orderer/files/text-file.ts';
import { loadConfig, type OrdererConfig } from '../../orderer/settings/config.ts';
import { readingSettings } from '../terminal/file-errors.ts';
import { reachableHost } from './addresses.ts';
import { readUnitVariables, unitHome, unitName, unitOrdererOf } from './unit.ts';

/** The environment of the orderer in this folder: with the variables of the unit, if that runs it. */
export function environmentOf(folder: string): NodeJS.ProcessEnv {
  const isOfUnit = unitOrdererOf(folder) !== undefined;
  return { ...(isOfUnit && readUnitVariables()), ...process.env };
}

/** The settings as the orderer reads them. `text` stands for the content of its `orderer.json`. */
export function readFolderConfig(
  folder: string,
  text = readTextFile(join(folder, 'orderer.json')),
  {
    environment = environmentOf(folder),
    isEarlierFolder = !existsSync(join(folder, formatFileName)),
  } = {},
): OrdererConfig {
  return readingSettings(`${folder}: `, () =>
    loadConfig({ home: folder, file: text, environment, flags: {}, isEarlierFolder }),
  );
}

/** The settings of an orderer that is installed on this machine, for a `home` without a network. */
export function findInstalledConfig(home: string): OrdererConfig | undefined {
  const [folder] = existsSync(join(home, 'network.json')) ? [] : findInstalledFolders(home);
  return folder === undefined ? undefined : readFolderConfig(folder);
}

/** The URL at which this machine reaches the API of its orderer. */
export function ownApiUrl({ id, api, tls }: OrdererConfig): string {
  const address = formatAddress({ host: reachableHost(api.listen.host), port: api.listen.port });
  // The certificate is valid for the name in `api.endpoints`.
  if (tls.certificateFile === undefined) return `http://${address}`;
  return api.endpoints[id] ?? `https://${address}`;
}

/**
 * The user that runs the orderer of this folder, if this process is root and that user is another
 * one. Files that root creates in the folder must belong to that user.
 */
export function findOtherOwner(folder: string): Owner | undefined {
  return existsSync(join(folder, 'orderer.json')) ? findUser(folder) : undefined;
}

function findUser(folder: string): Owner | undefined {
  if (process.geteuid?.() !== 0) return undefined;
  if (!existsSync(folder)) return findUser(dirname(folder));
  // Each start creates the file `boot`.
  const boot = join(folder, 'boot');
  const { uid, gid } = statSync(existsSync(boot) ? boot : folder);
  return uid === 0 ? undefined : { uid, gid };
}

/**
 * Runs `work` with the rights of the user that runs the orderer of this folder. For a missing folder,
 * that is the owner of the nearest one above it.
 */
export async function asOwner<T>(folder: string, work: () => Promise<T>): Promise<T> {
  const owner = findUser(folder);
  if (owner === undefined) return work();
  const group = process.getegid!();
  process.setegid!(owner.gid);
  process.seteuid!(owner.uid);
  try {
    return await work();
  } finally {
    process.seteuid!(0);
    process.setegid!(group);
  }
}

/** The process that holds the lock of the ledger in this folder, as `/proc/locks` lists it. */
export function findLedgerProcess(folder: string): number | undefined {
  return lockFiles.map((name) => findLockHolder(join(folder, 'ledger', name))).find(Boolean);
}

function findLockHolder(file: string): number | undefined {
  try {
    const { dev, ino } = statSync(file, { bigint: true });
    const hex = (value: bigint): string => value.toString(16).padStart(2, '0');
    const [major, minor] = [(dev >> 8n) & 0xfffn, (dev & 0xffn) | ((dev >> 12n) & 0xfff00n)];
    const lock = new RegExp(` (\\d+) ${hex(major)}:${hex(minor)}:${ino} `);
    const pid = lock.exec(readFileSync('/proc/locks', 'latin1'))?.[1];
    return pid === undefined ? undefined : Number(pid);
  } catch {
    return undefined; // The folder has no ledger.
  }
}

/**
 * The folders of the orderers that are installed on this machine, for a `home` without a network:
 * those in it, or else those of the unit, unless `$VERBATIM_HOME` names another place.
 */
export function findInstalledFolders(home: string): string[] {
  const folders = listOrdererFolders(home);
  return folders.length > 0 || process.env['VERBATIM_HOME']
    ? folders
    : listOrdererFolders(unitHome);
}

/** The folders in `home` that have the settings of an orderer, by ascending number. */
export function listOrdererFolders(home: string): string[] {
  try {
    return readdirSync(home)
      .filter((name) => /^orderer\d+$/.test(name))
      .sort((a, b) => a.length - b.length || (a < b ? -1 : 1))
      .map((name) => join(home, name))
      .filter((folder) => existsSync(join(folder, 'orderer.json')));
  } catch {
    return []; // It is missing, or closed to this user.
  }
}

/** For a command that needs a network: what to use on this machine instead. Undefined if it has no orderer. */
export function describeInstalled(home: string): string | undefined {
  const [folder] = findInstalledFolders(home);
  if (folder === undefined) return undefined;
  if (existsSync(join(dirname(folder), 'card')))
    return `This is the server of a member, with the orderer in ${folder}. \`verbatim consortium join\` starts it, and \`verbatim consortium stop\` stops it.`;
  const id = unitOrdererOf(folder);
  const tools =
    id === undefined
      ? `\`verbatim server start --home ${folder}\` runs it`
      : `\`systemctl\` starts and stops it as ${unitName(id)}, \`journalctl --unit ${unitName(id)}\` shows its log`;
  return `This machine has the orderer in ${folder}: ${tools}, and \`verbatim status\` shows its state. Commands that change the network belong on the administrator's machine.`;
}
