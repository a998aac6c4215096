/** Finds and starts servers that are no orderers: those of etcd and ZooKeeper, and gateways. */
import { execFile } from 'node:child_process';
import { accessSync, constants, mkdirSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Failure } from '../../base/failure.ts';
import {
  exitReasonIn,
  type LaunchedProgram,
  launchProgram,
  pidFileIn,
} from '../../cli/machine/launch.ts';
import { findRunningPid } from '../../cli/machine/processes.ts';
import type { TemporaryHome } from './temporary-home.ts';

/** A service with empty storage, which is ready for clients. */
export type RunningService = {
  readonly ports: readonly number[];
  /** Of all its processes. */
  readonly pids: readonly number[];
  /** Kills the processes and removes their data. */
  close(): Promise<void>;
};

export type Program = { readonly file: string; readonly version: string };

/** `isReady` may reject while the server does not listen yet. */
export type Server = Omit<LaunchedProgram, 'detached'> & { isReady(): Promise<boolean> };

export const runProgram = promisify(execFile);

const versionTimeoutMs = 30_000;
/** A gateway that loads millions of nodes takes minutes. */
const waitTimeoutMs = 600_000;

/** Returns the absolute path. Throws a Failure unless it is an executable file. */
export function findExecutable(option: string, path: string): string {
  const fail = (why: string) => new Failure('usage', `${option} ${path}: ${why}.`);
  try {
    accessSync(path, constants.X_OK);
  } catch {
    throw fail('there is no such file, or it is not executable');
  }
  if (!statSync(path).isFile()) throw fail('this is no file');
  return resolve(path);
}

/** Runs the executable with `argument`. Throws a Failure unless `pattern` finds a version in its output. */
export async function findProgram(
  option: string,
  path: string,
  expected: { name: string; argument: string; pattern: RegExp; environment: NodeJS.ProcessEnv },
): Promise<Program> {
  const file = findExecutable(option, path);
  const options = { timeout: versionTimeoutMs, env: expected.environment };
  const output = await runProgram(file, [expected.argument], options).catch(() => {});
  const [, version] = expected.pattern.exec(output?.stdout ?? '') ?? [];
  if (version !== undefined) return { file, version };
  throw new Failure('usage', `${option} ${path}: this is not ${expected.name}.`);
}

/** Resolves with their process IDs when all servers are ready. */
export async function startServers(
  home: TemporaryHome,
  servers: readonly Server[],
): Promise<number[]> {
  for (const server of servers) {
    mkdirSync(server.folder, { recursive: true });
    home.addPidFile(pidFileIn(server.folder));
    launchProgram({ ...server, detached: false });
  }
  const findPids = () => servers.map(({ name, folder }) => requirePid(name, folder));
  for (const { name, isReady } of servers)
    await waitUntil(`${name} is not ready`, () => findPids() && isReady().catch(() => false));
  return findPids();
}

const healthTimeoutMs = 60_000;

/** True if the server on this port of this machine answers a request for this path with success. */
export async function isHealthy(port: number, path: string): Promise<boolean> {
  const signal = AbortSignal.timeout(healthTimeoutMs);
  const response = await fetch(`http://127.0.0.1:${port}${path}`, { signal }).catch(() => {});
  await response?.body?.cancel();
  return response?.ok === true;
}

/** The process of a launched program. Throws a Failure with the end of its log if it has exited. */
export function requirePid(name: string, folder: string): number {
  const pid = findRunningPid(pidFileIn(folder));
  if (pid !== undefined) return pid;
  throw new Failure('failed', `${name} has exited:\n${exitReasonIn(folder)}`);
}

/** Polls `isDone`. `problem` is the message of the Failure after the timeout. */
export async function waitUntil(
  problem: string | (() => string),
  isDone: () => boolean | Promise<boolean>,
  timeoutMs = waitTimeoutMs,
): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  while (!(await isDone())) {
    if (performance.now() > deadline)
      throw new Failure(
        'timeout',
        `${typeof problem === 'string' ? problem : problem()} after ${timeoutMs / 1000} s.`,
      );
    await sleep(20);
  }
}

/** The environment of this process without the variables whose names match. */
export const environmentWithout = (pattern: RegExp): NodeJS.ProcessEnv =>
  Object.fromEntries(Object.entries(process.env).filter(([name]) => !pattern.test(name)));
