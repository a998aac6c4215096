/** The lines that prepare another terminal for the commands that a message suggests. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { packageFolder } from '../../base/version.ts';

/**
 * The folder with the command `verbatim` in a checkout, and in an application that has installed the package. A global
 * package has neither, because it is in the `PATH` already. Messages never suggest `npx`: in a folder without this
 * package, that would download and run another project of the same name.
 */
const commandFolders = [join(packageFolder, 'deploy/bin'), join(packageFolder, '../../.bin')];

const quoteForShell = (text: string): string =>
  /^[\w/.@+-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;

/** Indented lines, after which `verbatim` is this program and uses the network in `home`. */
export function otherTerminalLines(home: string): string {
  const folder = commandFolders.find((each) => existsSync(join(each, 'verbatim')));
  const path = folder ? `  export PATH=${quoteForShell(folder)}:$PATH\n` : '';
  return process.env['VERBATIM_HOME']
    ? `${path}  export VERBATIM_HOME=${quoteForShell(home)}\n`
    : path;
}
