/** The layout of `systemd/verbatim-orderer@.service`, and the orderers that this machine has in it. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** Has the folder of each orderer, and the files of the network. */
export const unitHome = '/var/lib/verbatim';
const unitVariablesFile = '/etc/default/verbatim';

export const unitFolder = (id: number): string => join(unitHome, `orderer${id}`);
export const unitName = (id: number | '<i>'): string => `verbatim-orderer@${id}`;

/** The number of the orderer that the unit runs in this folder; undefined for other folders. */
export function unitOrdererOf(folder: string): number | undefined {
  const id = Number(/\d+$/.exec(folder)?.[0]);
  return folder === unitFolder(id) ? id : undefined;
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

/** The variables that the unit gives to its orderers: lines of `NAME=value`, with or without quotes. */
export function readUnitVariables(): Record<string, string> {
  const lines = existsSync(unitVariablesFile) ? readFileSync(unitVariablesFile, 'utf8') : '';
  const assignments = lines.split('\n').flatMap((line) => {
    const [, name, value] = /^(\w+) ?=(.*)$/.exec(line.trim()) ?? [];
    return name === undefined ? [] : [[name, value!.trim().replace(/^(["'])(.*)\1$/, '$2')]];
  });
  return Object.fromEntries(assignments);
}
