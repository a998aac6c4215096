/** Servers of ZooKeeper on the loopback address, with the defaults of its start script. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { findFreeBasePort } from '../../cli/machine/addresses.ts';
import { idsUpTo } from '../../cli/machine/network-file.ts';
import {
  environmentWithout,
  findProgram,
  type Program,
  type RunningService,
  type Server,
  startServers,
} from '../harness/servers.ts';
import { startInHome } from '../harness/temporary-home.ts';

type ZooKeeperOptions = {
  readonly servers: 1 | 3;
  /** More lines of zoo.cfg. */
  readonly settings?: Readonly<Record<string, string>>;
  /** Java's system properties. Values must not contain spaces: the script splits them. */
  readonly properties?: Readonly<Record<string, string>>;
  /** Default: that of the script, which is 1,000 in Apache's distribution. */
  readonly heapMebibytesMax?: number;
};

/** Each data folder has the snapshots and the transaction logs in `version-2`. */
export type ZooKeeperServers = RunningService & { readonly dataFolders: string[] };

const host = '127.0.0.1';
const wordTimeoutMs = 2000;
/** Without the variables that the script reads, and without JMX. */
const environment = { ...environmentWithout(/^(ZOO|ZK_|JMX)|JVMFLAGS$/), JMXDISABLE: 'true' };

/** The ports of a server for clients, for its quorum and for elections. */
const portsOf = (basePort: number, id: number) => [0, 100, 200].map((step) => basePort + id + step);

/** Throws a Failure unless `path` is a `zkServer.sh` that reports a version of ZooKeeper. */
export function findZooKeeper(option: string, path: string): Promise<Program> {
  const name = 'the zkServer.sh of ZooKeeper 3.6 or later, or Java is missing';
  const pattern = /^Apache ZooKeeper, version (\S+)/m;
  return findProgram(option, path, { name, argument: 'version', pattern, environment });
}

export function startZooKeeper(
  { file }: Program,
  options: ZooKeeperOptions,
): Promise<ZooKeeperServers> {
  const { properties = {}, heapMebibytesMax } = options;
  const flags = [
    // Otherwise a killed JVM leaves a file in /tmp.
    '-XX:+PerfDisableSharedMem',
    ...(heapMebibytesMax === undefined ? [] : [`-Xmx${heapMebibytesMax}m`]),
    ...Object.entries(properties).map(([name, value]) => `-D${name}=${value}`),
  ];
  return startInHome(async (home) => {
    const basePort = await findFreeBasePort(options.servers, undefined, portsOf);
    const ports = idsUpTo(options.servers).map((id) => basePort + id);
    const servers = idsUpTo(options.servers).map((id): Server => {
      const folder = join(home.path, `server${id}`);
      return {
        name: `Server ${id} of ZooKeeper`,
        folder,
        // The script replaces itself with the JVM, so the pid file names the JVM.
        executable: file,
        args: ['start-foreground', writeConfiguration(folder, basePort, id, options)],
        environment: { ...environment, ZOO_LOG_DIR: folder, JVMFLAGS: flags.join(' ') },
        isReady: () => isServing(basePort + id),
      };
    });
    const dataFolders = servers.map(({ folder }) => join(folder, 'data'));
    return { ports, pids: await startServers(home, servers), dataFolders, close: home.close };
  });
}

/** Returns the path of zoo.cfg. */
function writeConfiguration(
  folder: string,
  basePort: number,
  id: number,
  options: ZooKeeperOptions,
): string {
  const members = idsUpTo(options.servers).map((other) => [
    `server.${other}`,
    [host, ...portsOf(basePort, other).slice(1)].join(':'),
  ]);
  const settings = {
    // These three have no default. The values are those of zoo_sample.cfg.
    tickTime: 2000,
    initLimit: 10,
    syncLimit: 5,
    dataDir: join(folder, 'data'),
    clientPort: basePort + id,
    clientPortAddress: host,
    maxClientCnxns: 0,
    'admin.enableServer': false,
    '4lw.commands.whitelist': '*',
    ...(members.length > 1 && Object.fromEntries(members)),
    ...options.settings,
  };
  mkdirSync(settings.dataDir, { recursive: true });
  writeFileSync(join(settings.dataDir, 'myid'), `${id}\n`);
  const lines = Object.entries(settings).map(([name, value]) => `${name}=${value}\n`);
  writeFileSync(join(folder, 'zoo.cfg'), lines.join(''));
  return join(folder, 'zoo.cfg');
}

/** True if the server is standalone, leads or follows. A gateway answers as a standalone one once it is ready. */
export async function isServing(port: number): Promise<boolean> {
  const socket = connect({ host, port, signal: AbortSignal.timeout(wordTimeoutMs) });
  socket.write('srvr');
  return /^Mode: /m.test(await text(socket));
}
