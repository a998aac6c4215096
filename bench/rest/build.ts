/** A built checkout of this project: this one, or another one whose orderers are compared with ours. */

import { existsSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { Failure } from '../../base/failure.ts';
import { packageFolder } from '../../base/version.ts';
import type { Network } from '../../cli/network/home.ts';
import { runProgram } from '../harness/servers.ts';

export type Build = ReturnType<typeof buildIn>;

const buildIn = (folder: string) => ({
  folder,
  orderer: join(folder, 'out/orderer/main.js'),
  commandLine: join(folder, 'out/deploy/cli.js'),
  library: join(folder, 'out/package/node.js'),
});

export const ownBuild = buildIn(packageFolder);

/** The same executable with single modules, which a profile can name and a probe can import. */
export function findUnbundled(executable: string): string {
  const file = executable.replace(/\.js$/, '.unbundled.js');
  return existsSync(file) ? file : executable;
}

/** Throws a Failure unless `path` is a folder with compiled orderers. */
export function findBuild(path: string): Build {
  const fail = (why: string) => new Failure('usage', `--compare ${path}: ${why}.`);
  const stats = statSync(path, { throwIfNoEntry: false });
  if (stats === undefined) throw fail('there is no such folder');
  if (!stats.isDirectory())
    throw fail('this is no folder. Add --fabric to measure an executable `orderer`');
  const build = buildIn(resolve(path));
  const missing = [build.orderer, build.commandLine].find((program) => !existsSync(program));
  if (missing !== undefined)
    throw fail(`this is no built checkout of Verbatim: ${missing} is missing`);
  return build;
}

/** Runs `verbatim network …` of a build, for the network in this place, and returns its output. */
export async function runNetworkCommand(
  { folder, commandLine }: Build,
  args: readonly string[],
  place?: Pick<Network, 'home' | 'basePort'>,
): Promise<string> {
  const variables = place && { VERBATIM_HOME: place.home, VERBATIM_BASE_PORT: `${place.basePort}` };
  const env = { ...process.env, ...variables };
  const command = [commandLine, 'network', ...args];
  try {
    return (await runProgram(process.execPath, command, { env })).stdout;
  } catch (error) {
    const { stderr, message } = error as Error & { readonly stderr?: string };
    throw new Failure(
      'failed',
      `\`network ${args[0]}\` of ${folder} failed: ${(stderr || message).trim()}`,
    );
  }
}

/** True if the build has other fault models than `byzantine`. */
export const hasFaultModels = async (build: Build): Promise<boolean> =>
  (await runNetworkCommand(build, ['init', '--help'])).includes('--fault-model');
