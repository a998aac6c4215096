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
  const folder = await makeTempFolder(t);
  await outputOf([join(root, 'test/built/base-images.sh'), folder]);
  const docker = await startSandbox(t, 'dockerd');
  const shell = await openShell(docker, 'root');
  await shell.run(`until docker version; do sleep 1; done
    import() { tar -cC '${folder}'/$1 . | docker import --change "$3" --change "\${4:-USER 0}" - $2; }
    import node $(sed -n 's/^ARG BUILD_IMAGE=//p' Dockerfile) 'ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'
    import prometheus $(grep -o 'docker.io/prom/.*' deploy/compose/compose.yaml) 'ENTRYPOINT ["/usr/bin/prometheus"]' 'USER 65534:65534'
    import idle localhost/idle 'ENTRYPOINT ["/bin/busybox", "sh", "-c", "trap exit TERM; sleep inf & wait"]'
    docker tag localhost/idle $(grep -o 'docker.io/grafana/.*' deploy/compose/compose.yaml)`);
  return docker;
}

/** Builds both targets with the commands at the top of the Dockerfile. */
export async function buildImages(docker: Sandbox): Promise<void> {
  const shell = await openShell(docker, 'root');
  await shell.run(`eval "$(sed -n 's/^# *docker build/docker build/p' Dockerfile)"`);
}
