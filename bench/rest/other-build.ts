/** Another built checkout of this project, for a comparison of its orderers with ours. */
import { execFile } from 'node:child_process';
import { existsSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import type { NetworkOptions } from '../../cli/network/create-network.ts';
import { type Network, openNetwork } from '../../cli/network/home.ts';
import { Failure } from '../../cli/terminal/failure.ts';

export type OtherBuild = {
  readonly folder: string;
  readonly ordererProgram: string;
  readonly commandLine: string;
};

/** Throws a Failure unless `path` is a folder with compiled orderers. */
export function findBuild(path: string): OtherBuild {
  const fail = (why: string) => new Failure('usage', `--compare ${path}: ${why}.`);
  const stats = statSync(path, { throwIfNoEntry: false });
  if (stats === undefined) throw fail('there is no such folder');
  if (!stats.isDirectory())
    throw fail('this is no folder. Add --fabric to measure an executable `orderer`');
  const folder = resolve(path);
  const [ordererProgram = '', commandLine = ''] = ['orderer/main.js', 'deploy/cli.js'].map((file) =>
    join(folder, 'out', file),
  );
  for (const program of [ordererProgram, commandLine]) {
    if (!existsSync(program))
      throw fail(`this is no built checkout of Verbatim: ${program} is missing`);
  }
  return { folder, ordererProgram, commandLine };
}

/** Creates a network with the commands of that build, because its files may have another format. */
export async function initOtherNetwork(
  { folder, commandLine }: OtherBuild,
  home: string,
  { channel, orderers, basePort, writers, durability, provider }: NetworkOptions,
): Promise<Network> {
  const options = { channel, orderers, writers, durability, provider };
  const args = Object.entries(options).flatMap(([option, value]) =>
    value === undefined ? [] : [`--${option}`, String(value)],
  );
  const env = { ...process.env, VERBATIM_HOME: home, VERBATIM_BASE_PORT: String(basePort) };
  try {
    await promisify(execFile)(process.execPath, [commandLine, 'network', 'init', ...args], { env });
  } catch (error) {
    const { stderr, message } = error as Error & { readonly stderr?: string };
    throw new Failure('failed', `${folder} created no network: ${(stderr || message).trim()}`);
  }
  return openNetwork(home);
}
