/** Three servers of etcd on this machine, with the defaults of its executable. */
import { execFile } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { pidFileIn } from '../../cli/machine/launch.ts';
import { findFreeBasePort } from '../../cli/machine/ports.ts';
import { Failure } from '../../cli/terminal/failure.ts';
import {
  environmentWithout,
  findExecutable,
  launchExecutable,
  requirePid,
} from '../harness/servers.ts';
import { createTemporaryHome } from '../harness/temporary-home.ts';

export type EtcdProgram = { readonly file: string; readonly version: string };

const option = '--compare-etcd';
const serverIds = [1, 2, 3];
const peerPortOffset = 100;
const versionTimeoutMs = 10_000;
const startTimeoutMs = 60_000;
const pollIntervalMs = 50;

/** Throws a Failure unless `path` is an executable that reports a version of etcd. */
export async function findEtcd(path: string): Promise<EtcdProgram> {
  const file = findExecutable(option, path);
  const output = await promisify(execFile)(file, ['--version'], { timeout: versionTimeoutMs }).then(
    ({ stdout }) => stdout,
    () => '',
  );
  const [, version] = /^etcd Version: (\S+)/m.exec(output) ?? [];
  if (version === undefined) throw new Failure('usage', `${option} ${path}: this is not etcd.`);
  return { file, version };
}

export type EtcdServers = {
  /** For clients. */
  readonly ports: readonly number[];
  readonly pids: readonly number[];
  /** Kills the servers and removes their data. */
  close(): Promise<void>;
};

/** Starts servers with empty storage. Resolves when all of them can write. */
export async function startEtcd({ file }: EtcdProgram): Promise<EtcdServers> {
  const { home, addPidFile, cleanUp } = await createTemporaryHome(false);
  try {
    const portsOf = (basePort: number, id: number) => [
      basePort + id,
      basePort + id + peerPortOffset,
    ];
    const basePort = await findFreeBasePort(serverIds.length, undefined, portsOf);
    const peerUrl = (id: number): string => `http://127.0.0.1:${basePort + id + peerPortOffset}`;
    const clientUrl = (id: number): string => `http://127.0.0.1:${basePort + id}`;
    const cluster = serverIds.map((id) => `server${id}=${peerUrl(id)}`).join(',');
    const folderOf = (id: number): string => join(home, `server${id}`);
    for (const id of serverIds) {
      mkdirSync(folderOf(id));
      addPidFile(pidFileIn(folderOf(id)));
      const settings = {
        name: `server${id}`,
        'data-dir': join(folderOf(id), 'data'),
        'listen-client-urls': clientUrl(id),
        'advertise-client-urls': clientUrl(id),
        'listen-peer-urls': peerUrl(id),
        'initial-advertise-peer-urls': peerUrl(id),
        'initial-cluster': cluster,
      };
      const args = Object.entries(settings).map(([name, value]) => `--${name}=${value}`);
      const environment = environmentWithout('ETCD_');
      launchExecutable({
        name: 'etcd',
        command: [file, ...args],
        folder: folderOf(id),
        environment,
      });
    }
    const findPids = (): number[] =>
      serverIds.map((id) => requirePid(`Server ${id} of etcd`, folderOf(id)));
    const deadline = performance.now() + startTimeoutMs;
    for (const id of serverIds) {
      while (!(await isHealthy(clientUrl(id)))) {
        if (findPids().length > 0 && performance.now() > deadline)
          throw new Failure('timeout', `Server ${id} of etcd is not ready.`);
        await sleep(pollIntervalMs);
      }
    }
    return { ports: serverIds.map((id) => basePort + id), pids: findPids(), close: cleanUp };
  } catch (error) {
    await cleanUp();
    throw error;
  }
}

/** True if the server has a leader and can write. */
async function isHealthy(url: string): Promise<boolean> {
  try {
    const response = await fetch(`${url}/health`, { signal: AbortSignal.timeout(startTimeoutMs) });
    return ((await response.json()) as { readonly health: string }).health === 'true';
  } catch {
    return false; // it does not listen yet
  }
}
