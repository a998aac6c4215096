/**
 * Runs commands as the containers of the image would, without a container engine: with the user,
 * environment and paths of the Dockerfile, a read-only root, no capabilities, and namespaces of their
 * own. The system is that of this machine.
 */
import { spawn } from 'node:child_process';
import { chownSync, mkdirSync, readFileSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import type { Host } from '../support/network-namespaces.ts';
import { readProjectFile, run } from '../support/programs.ts';
import { root } from '../support/sources.ts';

/** The instructions of a stage of the Dockerfile, with those of the stage `system` that it extends. */
function readImage(target: string) {
  const stages = readProjectFile('Dockerfile')
    .replaceAll('\\\n', '')
    .split(/^FROM \S+ AS /m);
  const text = ['system', target].map((name) => stages.find((one) => one.startsWith(`${name}\n`)));
  const all = (name: string): string[] =>
    text.join('').match(new RegExp(`(?<=^${name} ).*`, 'gm')) ?? [];
  const variables = all('ENV').join(' ').split(/\s+/);
  return {
    environment: Object.fromEntries(variables.map((item) => item.split('='))) as Variables,
    user: Number(all('USER')[0]?.split(':')[0] ?? 0),
    command: JSON.parse(all('CMD')[0]!) as string[],
    healthCheck: JSON.parse(all('HEALTHCHECK')[0]?.split(' CMD ')[1] ?? '[]') as string[],
    /** By mount point: its user and its group. */
    owners: new Map(
      [
        ...all('RUN')
          .join('&')
          .matchAll(/chown (\d+):(\d+) ([^&]*)/g),
      ].flatMap(([, user, group, folders]) =>
        folders!
          .trim()
          .split(' ')
          .map((folder) => [folder, [Number(user), Number(group)]] as const),
      ),
    ),
    /** The files that are copied from the checkout. */
    files: all('COPY')
      .filter((line) => !line.startsWith('--from'))
      .map((line) => line.split(' '))
      .map(
        ([source, target]): Mount => ({
          source: join(root, source!),
          target: target!,
          isReadOnly: true,
        }),
      ),
  };
}

export const image = readImage('verbatim');
export const fabricImage = readImage('fabric-orderer');

export type Variables = Readonly<Record<string, string>>;
export type Mount = {
  readonly source: string;
  readonly target: string;
  readonly isReadOnly?: boolean | undefined;
};

export type Container = {
  /** Undefined: no network. */
  readonly host?: Host | undefined;
  readonly command: readonly string[];
  readonly environment?: Variables | undefined;
  readonly mounts: readonly Mount[];
  /** The files of /opt/verbatim. Default: this checkout. */
  readonly application?: string;
  /** Default: that of the image. */
  readonly user?: number | undefined;
  /** Default: the number of the user. */
  readonly group?: number | undefined;
  /** Default: `image`. */
  readonly image?: typeof image;
};

function toCommand(container: Container): string[] {
  const { environment: imageVariables, user: imageUser, files } = container.image ?? image;
  const { host, command, environment, mounts, user = imageUser, application = root } = container;
  // An engine lets root read and write the files of other users.
  const capabilities = user === 0 ? '-all,+dac_override' : '-all';
  const system = ['/usr', '/bin', '/lib', '/lib64', '/etc/ld.so.cache'];
  const all: Mount[] = [
    { source: realpathSync(process.execPath), target: '/usr/local/bin/node', isReadOnly: true },
    { source: application, target: '/opt/verbatim', isReadOnly: true },
    ...files,
    ...mounts.toSorted((a, b) => a.target.length - b.target.length),
  ];
  return [
    ...(host?.commandPrefix ?? ['unshare', '--net']),
    ...'bwrap --unshare-pid --unshare-ipc --unshare-uts --as-pid-1 --clearenv'.split(' '),
    ...system.flatMap((path) => ['--ro-bind-try', path, path]),
    ...'--proc /proc --dev /dev --tmpfs /usr/local'.split(' '),
    // Folders that bwrap creates by itself are for root only.
    ...all.flatMap(({ source, target, isReadOnly }) => [
      ...parentsOf(target).flatMap((folder) => ['--dir', folder]),
      ...[isReadOnly ? '--ro-bind' : '--bind', source, target],
    ]),
    ...'--chmod 755 /etc --remount-ro / --chdir /'.split(' '),
    ...['verbatim', 'orderer'].flatMap((name) => [
      '--symlink',
      `/opt/verbatim/deploy/container/${name}.sh`,
      `/usr/local/bin/${name}`,
    ]),
    ...Object.entries({ ...imageVariables, ...environment }).flatMap((pair) => [
      '--setenv',
      ...pair,
    ]),
    ...[
      'setpriv',
      `--reuid=${user}`,
      `--regid=${container.group ?? user}`,
      '--clear-groups',
      '--no-new-privs',
    ],
    ...['--inh-caps=-all', `--bounding-set=${capabilities}`, ...command],
  ];
}

/** `/a/b/c` → `/a`, `/a/b` */
function parentsOf(path: string): string[] {
  const names = path.split('/').slice(1, -1);
  return names.map((_, index) => `/${names.slice(0, index + 1).join('/')}`);
}

export const runContainer = (container: Container, input?: string) =>
  run(toCommand(container), input);

/** Runs it with a redirection of the shell, such as `> file`: a backup is not text. */
export const runRedirected = (container: Container, redirection: '<' | '>', file: string) =>
  run(['sh', '-c', `exec "$@" ${redirection} "$0"`, file, ...toCommand(container)]);

export type RunningContainer = {
  log(): string;
  /** Sends SIGTERM to its first process, and returns the exit code. */
  stop(): Promise<number | null>;
};

export function startContainer(t: Test, container: Container): RunningContainer {
  const [program, ...args] = toCommand(container);
  const child = spawn(program!, args, { stdio: ['ignore', 'pipe', 'pipe'] });
  let log = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (data) => (log += data));
  const exit = new Promise<number | null>((resolve) => child.on('close', resolve));
  let isStopped = false;
  const signal = (name: NodeJS.Signals): Promise<number | null> => {
    isStopped = true;
    if (child.exitCode !== null) return exit;
    const first = readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, 'utf8');
    if (first === '') child.kill(name);
    else process.kill(Number(first), name);
    return exit;
  };
  void exit.then((code) => isStopped || t.fail(`a container exited with ${code}: ${log}`));
  t.teardown(() => signal('SIGKILL'));
  return { log: () => log, stop: () => signal('SIGTERM') };
}

export function makeVolume(parent: string, name: string, owner: number, group = owner): string {
  const folder = join(parent, name);
  if (mkdirSync(folder, { recursive: true }) !== undefined) chownSync(folder, owner, group);
  return folder;
}
