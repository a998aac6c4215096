/** Docker's engine in a sandbox, with the images that it would otherwise pull. */
import { join } from 'node:path';
import type { Test } from 'tap';
import { outputOf } from '../support/programs.ts';
import { root } from '../support/sources.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { type Sandbox, Shell, startSandbox } from './sandbox.ts';

const diagnosis = `docker ps --all; tail -n 5 /var/log/sandbox.log
  for name in $(docker ps --all --format '{{.Names}}'); do echo "$name:"; docker logs --tail 5 $name; done`;

/** A shell in the checkout, whose `docker` has Compose. */
export async function openShell(docker: Sandbox, user: string): Promise<Shell> {
  const shell = new Shell(docker, user, diagnosis);
  await shell.paste(`mkdir -p .docker/cli-plugins
    ln -sf "$(command -v docker-compose)" .docker/cli-plugins/
    cd '${root}'`);
  return shell;
}

export async function startDocker(t: Test): Promise<Sandbox> {
  const docker = await startSandbox(t, 'dockerd');
  const shell = await openShell(docker, 'root');
  await shell.run('for _ in {1..120}; do docker version && exit; sleep 1; done; false');
  const makeImages = [join(root, 'test/built/base-images.sh'), await makeTempFolder(t)];
  await outputOf(['unshare', '--mount', ...makeImages, ...docker.commandPrefix, 'docker']);
  return docker;
}

/** Builds both targets with the commands at the top of the Dockerfile. */
export async function buildImages(docker: Sandbox): Promise<void> {
  const shell = await openShell(docker, 'root');
  await shell.run(`eval "$(sed -n 's/^# *docker build/docker build/p' Dockerfile)"`);
}
