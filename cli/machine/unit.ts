/** The layout of `systemd/verbatim-orderer@.service`. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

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

/** The variables that the unit gives to its orderers: lines of `NAME=value`, with or without quotes. */
export function readUnitVariables(): Record<string, string> {
  const lines = existsSync(unitVariablesFile) ? readFileSync(unitVariablesFile, 'utf8') : '';
  const assignments = lines.split('\n').flatMap((line) => {
    const [, name, value] = /^(\w+) ?=(.*)$/.exec(line.trim()) ?? [];
    return name === undefined ? [] : [[name, value!.trim().replace(/^(["'])(.*)\1$/, '$2')]];
  });
  return Object.fromEntries(assignments);
}
