/** The version of this program, for `GET /version` and `orderer version`. */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { packageFolder, version } from '../../base/version.ts';

export type Version = {
  readonly version: string;
  /** `unknown` outside of a checkout. */
  readonly commit: string;
};

export const readVersion = (): Version => ({ version, commit: readCommit(packageFolder) });

function readCommit(root: string): string {
  // An installed package may be inside the repository of another project.
  if (!existsSync(join(root, '.git'))) return 'unknown';
  try {
    return execFileSync('git', ['-C', root, 'rev-parse', 'HEAD'], {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
    }).trim();
  } catch {
    return 'unknown';
  }
}

/** The text of `orderer version`, in the lines of Fabric's programs. */
export function describeVersion({ version, commit }: Version): string {
  return [
    'orderer:',
    ` Version: ${version}`,
    ` Commit SHA: ${commit}`,
    ` Node.js version: ${process.version}`,
    ` OS/Arch: ${process.platform}/${process.arch}`,
    '',
  ].join('\n');
}
