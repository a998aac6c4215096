/** Runs a command while a lock is held, and ends it with all its descendants when the lock is lost or its holder is killed. */
import { once } from 'node:events';
import { accessSync, constants as fileConstants, readdirSync, statSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { attempt, succeeds } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import type { Lock } from '../../coordination/client/types.ts';
import { spawnDependent } from '../machine/dependent-program.ts';
import { readProcessStat, signalPid } from '../machine/processes.ts';

/**
 * Resolves to the exit code of the command; undefined if the lock was lost. It then got SIGTERM, and
 * after `graceMs` SIGKILL. `interrupted`: its reason is a signal, which the command gets, too.
 */
export async function runUnderLock(
  [program = '', ...args]: readonly string[],
  { token, path, lost }: Lock,
  interrupted: AbortSignal,
  graceMs: number,
): Promise<number | undefined> {
  if (lost.aborted) return undefined;
  const env = { ...process.env, VERBATIM_FENCING_TOKEN: String(token), VERBATIM_LOCK_PATH: path };
  requireProgram(program);
  // In this process group, so that it keeps the terminal.
  const child = spawnDependent([program, ...args], { env });
  const exit = once(child, 'exit').catch(({ message }) => {
    throw new Failure('failed', `${program} was not started: ${message}.`);
  }) as Promise<[number | null, NodeJS.Signals]>;
  const forward = (): void => void child.kill(interrupted.reason);
  if (interrupted.aborted) forward();
  interrupted.addEventListener('abort', forward);
  const ended = await Promise.race([exit, once(lost, 'abort').then(() => undefined)]);
  if (ended !== undefined) return ended[0] ?? 128 + constants.signals[ended[1]];
  const pids = withDescendants([child.pid!]);
  for (const pid of pids) signalPid(pid, 'SIGTERM');
  await sleep(graceMs);
  for (const pid of withDescendants(pids)) signalPid(pid, 'SIGKILL');
  await exit;
  return undefined;
}

/** Names the cause in words, where Node would give only a code such as ENOENT. */
function requireProgram(program: string): void {
  const folders = (process.env['PATH'] ?? '/usr/bin:/bin').split(':');
  const places = program.includes('/') ? [program] : folders.map((each) => join(each, program));
  const files = places.filter((file) => attempt(() => statSync(file).isFile()));
  if (files.some((file) => succeeds(() => accessSync(file, fileConstants.X_OK)))) return;
  const reason = files.length === 0 ? 'there is no such program' : 'this user may not execute it';
  throw new Failure('failed', `${program} was not started: ${reason}.`);
}

function withDescendants(roots: readonly number[]): number[] {
  const parents = readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .flatMap((name) => {
      const parent = attempt(() => readProcessStat(name)[1]); // It may have exited.
      return parent === undefined ? [] : [[Number(name), Number(parent)] as const];
    });
  const pids = new Set(roots);
  for (const pid of pids)
    for (const [child, parent] of parents) if (parent === pid) pids.add(child);
  return [...pids];
}
