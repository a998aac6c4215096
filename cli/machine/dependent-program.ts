/** Starts programs that use this command's terminal, and that end with the command, even if it is killed. */
import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { Failure } from '../../base/failure.ts';
import { nodeOptions } from './launch.ts';

type ChildOptions = Pick<SpawnOptions, 'env' | 'uid' | 'gid'>;

/**
 * The watchdog reads two lines from this command: the pid of the program, and then that the program has ended by
 * itself. `read` fails when the command is killed, and the watchdog then kills the program and its descendants. Each
 * process is stopped first, so that it starts no further one. If the command was killed before it could send the pid,
 * the program is found by the text `$1` in its environment.
 */
const watchdogScript = `
  trap '' TERM
  pids_with() { grep -ls "$1" /proc/[0-9]*/$2 | cut -d/ -f3; }
  end() {
    kill -STOP $1
    for child in $(pids_with "^PPid:.$1$" status); do end $child; done
    kill -KILL $1
  }
  read -r pids || pids=$(pids_with "$1" environ)
  read -r line || for pid in $pids; do end $pid; done`;

/** No shell starts the program, because a shell drops variables with names such as `log.level`. */
export function spawnDependent(
  [program = '', ...args]: readonly string[],
  { env = process.env, ...owner }: ChildOptions,
): ChildProcess {
  const startId = randomUUID();
  // In a session of its own, so that the signals of the terminal do not end it.
  const watchdog = spawn('/bin/sh', ['-c', watchdogScript, 'sh', startId], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  watchdog.unref();
  watchdog.stdin.on('error', () => {}); // The watchdog may have been killed.
  const child = spawn(program, args, {
    ...owner,
    env: { ...env, STARTED_BY_VERBATIM: startId },
    stdio: 'inherit',
  });
  watchdog.stdin.write(`${child.pid ?? ''}\n`);
  watchdog.on('error', (error) => {
    console.error(`${program} is ended, because its watchdog was not started: ${error.message}.`);
    child.kill('SIGKILL');
  });
  return child.on('exit', () => watchdog.stdin.end('\n'));
}

/**
 * Runs a JavaScript file with this command's terminal and signals, and takes over its exit code. SIGKILL ends both,
 * because a process manager knows only the pid of the command.
 */
export async function runInForeground(
  args: readonly string[],
  options: ChildOptions,
): Promise<void> {
  const child = spawnDependent([process.execPath, ...nodeOptions, ...args], options);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.on(signal, () => child.kill(signal));
  const [code] = await once(child, 'close').catch(({ message }: Error) => {
    throw new Failure('failed', `${process.execPath} was not started: ${message}.`);
  });
  process.exitCode = code ?? 1;
}
