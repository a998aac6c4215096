/** Finds Fabric's own programs. They are no part of this project, and the user names their place. */
import { join } from 'node:path';
import { findProgram, type Program } from '../harness/servers.ts';

export type FabricPrograms = { readonly peer: Program; readonly orderer: Program };

const descriptions = { peer: 'a `peer` of Fabric', orderer: 'an `orderer` of Fabric' };

/** Throws a Failure unless `path` is this program. */
export function findFabricProgram(
  option: string,
  path: string,
  name: keyof FabricPrograms,
): Promise<Program> {
  const expected = { name: descriptions[name], argument: 'version', environment: process.env };
  return findProgram(option, path, { ...expected, pattern: /^ Version: (\S+)/m });
}

/** Throws a Failure unless the folder has both. */
export async function findFabricPrograms(option: string, folder: string): Promise<FabricPrograms> {
  const find = (name: keyof FabricPrograms) => findFabricProgram(option, join(folder, name), name);
  return { peer: await find('peer'), orderer: await find('orderer') };
}
