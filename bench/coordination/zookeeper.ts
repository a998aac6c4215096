/** Servers of ZooKeeper on the loopback address, with the defaults of its start script. */
import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { pidFileIn } from '../../cli/machine/launch.ts';
import { findFreeBasePort } from '../../cli/machine/ports.ts';
import { signalProcess, stopProcess } from '../../cli/machine/processes.ts';
import { Failure } from '../../cli/terminal/failure.ts';
import { findExecutable, launchExecutable, requirePid } from '../harness/servers.ts';
import { createTemporaryHome } from '../harness/temporary-home.ts';

export type ZooKeeperProgram = { readonly file: string; readonly version: string };

export type ZooKeeperOptions = {
  readonly servers: 1 | 3;
  /** More lines of zoo.cfg. */
  readonly settings?: Readonly<Record<string, string>>;
  /** Java's system properties. Values must not contain spaces: the script splits them. */
  readonly properties?: Readonly<Record<string, string>>;
  /** Default: that of the script, which is 1,000 in Apache's distribution. */
  readonly heapMebibytesMax?: number;
};

export type ZooKeeperServers = {
  readonly version: string;
  /** For clients. */
  readonly ports: number[];
  /** Of the JVMs. `restart` changes them. */
  readonly pids: number[];
  /** Each has the snapshots and the transaction logs in `version-2`. */
  readonly dataFolders: string[];
  /** Kills the servers and starts them on the same data and ports. Resolves when they serve. */
  restart(): Promise<void>;
  /** Kills the servers and removes their data. */
  close(): Promise<void>;
};

type Server = { readonly id: number; readonly port: number; readonly folder: string };

const host = '127.0.0.1';
const quorumPortOffset = 100;
const electionPortOffset = 200;
const versionTimeoutMs = 30_000;
const startTimeoutMs = 120_000;
const wordTimeoutMs = 2000;
const pollIntervalMs = 100;

/** The environment of this process without the variables that the script reads, and without JMX. */
function scriptEnvironment(): NodeJS.ProcessEnv {
  const isSetting = (name: string): boolean => /^(ZOO|ZK_|JMX)|JVMFLAGS$/.test(name);
  const kept = Object.entries(process.env).filter(([name]) => !isSetting(name));
  return { ...Object.fromEntries(kept), JMXDISABLE: 'true' };
}

/** Throws a Failure unless `path` is a `zkServer.sh` that reports a version of ZooKeeper. */
export async function findZooKeeper(option: string, path: string): Promise<ZooKeeperProgram> {
  const file = findExecutable(option, path);
  const options = { timeout: versionTimeoutMs, env: scriptEnvironment() };
  const output = await promisify(execFile)(file, ['version'], options).then(
    ({ stdout }) => stdout,
    () => '',
  );
  const [, version] = /^Apache ZooKeeper, version (\S+)/m.exec(output) ?? [];
  if (version === undefined) {
    const expected = 'the zkServer.sh of ZooKeeper 3.6 or later, or Java is missing';
    throw new Failure('usage', `${option} ${path}: this is not ${expected}.`);
  }
  return { file, version };
}

/** Starts servers with empty storage. Resolves when all of them serve clients. */
export async function startZooKeeper(
  program: ZooKeeperProgram,
  options: ZooKeeperOptions,
): Promise<ZooKeeperServers> {
  const { home, addPidFile, cleanUp } = await createTemporaryHome(false);
  try {
    const basePort = await findFreeBasePort(options.servers, undefined, (base, id) =>
      [0, quorumPortOffset, electionPortOffset].map((offset) => base + id + offset),
    );
    const servers = Array.from({ length: options.servers }, (_, index) => {
      const id = index + 1;
      return { id, port: basePort + id, folder: join(home, `server${id}`) };
    });
    for (const server of servers) {
      writeConfiguration(server, servers, options);
      addPidFile(pidFileIn(server.folder));
    }
    const pids: number[] = [];
    const start = async (): Promise<void> => {
      for (const server of servers) launch(program, server, options);
      await waitUntilServing(servers);
      pids.splice(0, pids.length, ...servers.map(pidOf));
    };
    const restart = async (): Promise<void> => {
      const pidFiles = servers.map(({ folder }) => pidFileIn(folder));
      for (const file of pidFiles) signalProcess(file, 'SIGKILL');
      await Promise.all(pidFiles.map((file) => stopProcess(file, 0)));
      await start();
    };
    await start();
    const ports = servers.map(({ port }) => port);
    const dataFolders = servers.map(dataFolderOf);
    return { version: program.version, ports, pids, dataFolders, restart, close: cleanUp };
  } catch (error) {
    await cleanUp();
    throw error;
  }
}

const dataFolderOf = ({ folder }: Server): string => join(folder, 'data');
const configurationFileOf = ({ folder }: Server): string => join(folder, 'zoo.cfg');
const pidOf = ({ id, folder }: Server): number => requirePid(`Server ${id} of ZooKeeper`, folder);

function writeConfiguration(
  server: Server,
  servers: readonly Server[],
  options: ZooKeeperOptions,
): void {
  const members = servers.map(({ id, port }) => [
    `server.${id}`,
    `${host}:${port + quorumPortOffset}:${port + electionPortOffset}`,
  ]);
  const settings = {
    // These three have no default. The values are those of zoo_sample.cfg.
    tickTime: 2000,
    initLimit: 10,
    syncLimit: 5,
    dataDir: dataFolderOf(server),
    clientPort: server.port,
    clientPortAddress: host,
    maxClientCnxns: 0,
    'admin.enableServer': false,
    '4lw.commands.whitelist': '*',
    ...(servers.length > 1 && Object.fromEntries(members)),
    ...options.settings,
  };
  mkdirSync(dataFolderOf(server), { recursive: true });
  writeFileSync(join(dataFolderOf(server), 'myid'), `${server.id}\n`);
  const lines = Object.entries(settings).map(([name, value]) => `${name}=${value}\n`);
  writeFileSync(configurationFileOf(server), lines.join(''));
}

/** The script replaces itself with the JVM, so the pid file names the JVM. */
function launch({ file }: ZooKeeperProgram, server: Server, options: ZooKeeperOptions): void {
  const { properties = {}, heapMebibytesMax } = options;
  const flags = [
    // Otherwise a killed JVM leaves a file in /tmp.
    '-XX:+PerfDisableSharedMem',
    ...(heapMebibytesMax === undefined ? [] : [`-Xmx${heapMebibytesMax}m`]),
    ...Object.entries(properties).map(([name, value]) => `-D${name}=${value}`),
  ];
  launchExecutable({
    name: 'ZooKeeper',
    command: [file, 'start-foreground', configurationFileOf(server)],
    folder: server.folder,
    environment: { ...scriptEnvironment(), ZOO_LOG_DIR: server.folder, JVMFLAGS: flags.join(' ') },
  });
}

async function waitUntilServing(servers: readonly Server[]): Promise<void> {
  const deadline = performance.now() + startTimeoutMs;
  for (const { id, port } of servers) {
    while (!(await isServing(port))) {
      for (const server of servers) pidOf(server); // throws if one has exited
      if (performance.now() > deadline)
        throw new Failure('timeout', `Server ${id} of ZooKeeper is not ready.`);
      await sleep(pollIntervalMs);
    }
  }
}

/** True if the server is standalone, leads or follows. */
async function isServing(port: number): Promise<boolean> {
  const socket = connect({ host, port, signal: AbortSignal.timeout(wordTimeoutMs) });
  socket.write('srvr');
  try {
    return /^Mode: /m.test(await text(socket));
  } catch {
    return false; // it does not listen yet
  }
}
