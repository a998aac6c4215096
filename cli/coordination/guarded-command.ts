/** Runs a command while a lock is held, and ends it with all its descendants when the lock is lost. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { constants } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { attempt } from '../../base/attempt.ts';
import type { Lock } from '../../coordination/client/types.ts';
import { readProcessStat, signalPid } from '../machine/processes.ts';
import { errorCode, Failure } from '../terminal/failure.ts';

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
  // In this process group, so that it keeps the terminal.
  const child = spawn(program, args, { stdio: 'inherit', env });
  const exit = once(child, 'exit').catch((error) => {
    const reason = errorCode(error) === 'ENOENT' ? 'there is no such program' : error.message;
    throw new Failure('failed', `${program} was not started: ${reason}.`);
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
