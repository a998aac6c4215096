/** Builds the images of the Dockerfile, and runs their containers with Buildah, which needs no daemon. */
import { spawn } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import type { Mount, RunningContainer, Variables } from '../deployment/containers.ts';
import type { Host } from '../support/network-namespaces.ts';
import { outputOf, run } from '../support/programs.ts';

export type Target = 'verbatim' | 'fabric-orderer';

/** User, variables and working folder are those of the image. */
export type ImageContainer = {
  readonly target: Target;
  readonly host: Host;
  /** Default: that of the image. */
  readonly command?: readonly string[];
  readonly environment?: Variables;
  readonly mounts?: readonly Mount[];
  /** Further options of `buildah run`. */
  readonly options?: readonly string[];
};

type ImageConfig = { readonly Cmd: string[]; readonly Healthcheck?: { readonly Test: string[] } };

/** In a mount namespace of its own, Buildah leaves no mounts behind, even if it is killed. */
const withOwnMounts = ['unshare', '--mount'];

/** `folder` gets the storage of Buildah, about 2 GB. */
export async function buildImages(folder: string) {
  await outputOf([...withOwnMounts, 'test/built/build-images.sh', folder]);
  const storage = ['--root', join(folder, 'storage'), '--runroot', join(folder, 'state')];
  const buildah = [...withOwnMounts, 'buildah', ...storage];

  const configOf = async (target: Target): Promise<ImageConfig> =>
    JSON.parse(await outputOf([...buildah, 'inspect', '--type=image', target])).Docker.config;

  async function toCommand(container: ImageContainer): Promise<string[]> {
    const { target, host, environment = {}, mounts = [], options = [] } = container;
    const name = (await outputOf([...buildah, 'from', '--pull-never', target])).trim();
    return [
      ...[...host.commandPrefix, ...buildah, 'run', '--isolation=chroot', ...options],
      ...Object.entries(environment).map(([key, value]) => `--env=${key}=${value}`),
      ...mounts.map(
        ({ source, target, isReadOnly }) =>
          `--volume=${source}:${target}:${isReadOnly ? 'ro' : 'rw'}`,
      ),
      ...[name, '--', ...(container.command ?? (await configOf(target)).Cmd)],
    ];
  }

  async function start(t: Test, container: ImageContainer): Promise<RunningContainer> {
    const [program, ...args] = await toCommand(container);
    const child = spawn(program!, args, { stdio: ['ignore', 'pipe', 'pipe'] });
    let log = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (data) => (log += data));
    const exit = new Promise<number | null>((resolve) => child.on('close', resolve));
    let isStopped = false;
    void exit.then((code) => isStopped || t.fail(`a container exited with ${code}: ${log}`));
    const stop = (): Promise<number | null> => {
      isStopped = true;
      // Buildah would end at the signal, without the exit code of the container.
      if (child.exitCode === null) process.kill(lastDescendantOf(child.pid!), 'SIGTERM');
      return exit;
    };
    t.teardown(stop);
    return { log: () => log, stop };
  }

  return {
    configOf,
    start,
    run: async (container: ImageContainer, input?: string) =>
      run(await toCommand(container), input),
  };
}

export type Images = Awaited<ReturnType<typeof buildImages>>;

/** Follows the newest child of each process. A command starts its watchdog before its program. */
function lastDescendantOf(pid: number): number {
  const children = readdirSync(`/proc/${pid}/task`).map((thread) =>
    readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8'),
  );
  const child = Number.parseInt(children.join('').trim().split(' ').at(-1)!, 10);
  return Number.isNaN(child) ? pid : lastDescendantOf(child);
}
