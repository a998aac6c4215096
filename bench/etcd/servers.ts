/** Three servers of etcd on this machine, with the defaults of its executable. */
import { join } from 'node:path';
import { findFreeBasePort, restPorts } from '../../cli/machine/addresses.ts';
import {
  environmentWithout,
  findProgram,
  isHealthy,
  type Program,
  type RunningService,
  type Server,
  startServers,
} from '../harness/servers.ts';
import { startInHome } from '../harness/temporary-home.ts';

const ids = [1, 2, 3];
const environment = environmentWithout(/^ETCD_/);

/** Throws a Failure unless `path` is an executable that reports a version of etcd. */
export function findEtcd(option: string, path: string): Promise<Program> {
  const pattern = /^etcd Version: (\S+)/m;
  return findProgram(option, path, { name: 'etcd', argument: '--version', pattern, environment });
}

export function startEtcd({ file }: Program): Promise<RunningService> {
  return startInHome(async (home) => {
    const basePort = await findFreeBasePort(ids.length);
    const ports = ids.map((id) => restPorts(basePort, id)[0]!);
    const urlsOf = (id: number) =>
      restPorts(basePort, id).map((port) => `http://127.0.0.1:${port}`);
    const servers = ids.map((id): Server => {
      const [clientUrl, peerUrl] = urlsOf(id);
      const settings = {
        name: `server${id}`,
        'data-dir': 'data',
        'listen-client-urls': clientUrl,
        'advertise-client-urls': clientUrl,
        'listen-peer-urls': peerUrl,
        'initial-advertise-peer-urls': peerUrl,
        'initial-cluster': ids.map((other) => `server${other}=${urlsOf(other)[1]}`).join(','),
      };
      return {
        name: `Server ${id} of etcd`,
        folder: join(home.path, `server${id}`),
        executable: file,
        args: Object.entries(settings).map(([name, value]) => `--${name}=${value}`),
        environment,
        // Until the server has a leader and can write, the status is 503.
        isReady: () => isHealthy(ports[id - 1]!, '/health'),
      };
    });
    return { ports, pids: await startServers(home, servers), close: home.close };
  });
}
