/** `verbatim coordination lock | elect | sessions | locks` */
import { once } from 'node:events';
import { accessSync, constants as fileConstants, readdirSync, statSync } from 'node:fs';
import { constants, hostname } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { attempt, succeeds } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import type { CoordinationClient } from '../../coordination/client/client.ts';
import { contendersAmong } from '../../coordination/client/recipes.ts';
import { ignoring, type Lock } from '../../coordination/client/types.ts';
import { childPath, parentOf, sequenceOf } from '../../coordination/wire/paths.ts';
import { formatId } from '../../coordination/wire/protocol.ts';
import { spawnDependent } from '../machine/dependent-program.ts';
import { interruption, readProcessStat, signalPid } from '../machine/processes.ts';
import { integerParser, printJson, printTable } from '../terminal/output.ts';
import { clientCommand, quoteData, type SessionFlags, withSession } from './session.ts';

type WaitFlags = SessionFlags & { readonly timeout?: number };
const timeoutOption = [
  '--timeout <seconds>',
  'give up after this time (default: never)',
  integerParser(1, 2_000_000),
] as const;

/** Gets the lock, and keeps it while `work` runs. */
function withLock(
  path: string,
  name: string,
  flags: WaitFlags,
  work: (lock: Lock, client: CoordinationClient, interrupted: AbortSignal) => Promise<void>,
): Promise<void> {
  const interrupted = interruption();
  const waiting = new AbortController();
  interrupted.addEventListener('abort', () => waiting.abort());
  const lockAndWork = async (client: CoordinationClient): Promise<void> => {
    const failure = new Failure('timeout', `${path} is still held by another client.`);
    if (flags.timeout !== undefined) setTimeout(() => waiting.abort(failure), 1000 * flags.timeout);
    const lock = await client.elect(path, name, { signal: waiting.signal }).catch((error) => {
      if (!interrupted.aborted) throw error;
      process.exitCode = 130;
    });
    if (lock) await work(lock, client, interrupted);
  };
  return withSession(flags, lockAndWork, Number.POSITIVE_INFINITY);
}

const lostFailure = ({ lost }: Lock, what: string): Failure =>
  new Failure('failed', `${what}: ${(lost.reason as Error).message}.`);

async function runCommand(
  command: readonly string[],
  lock: Lock,
  client: CoordinationClient,
  interrupted: AbortSignal,
) {
  // `lost` aborts a twelfth of the timeout before another client can get the lock.
  const code = await runUnderLock(command, lock, interrupted, client.sessionTimeoutMs / 16);
  if (code === undefined) throw lostFailure(lock, 'The lock is lost, and the command was ended');
  process.exitCode = code;
}

const ownName = `${hostname()}:${process.pid}`;

const lock = clientCommand(
  'lock',
  'run a command under a lock, and end it if the lock is lost',
  '/locks/backup -- ./backup.sh',
)
  .argument('<path>', 'the node of the lock; it is created if it is missing')
  .argument(
    '<command...>',
    'gets the fencing token in VERBATIM_FENCING_TOKEN; its exit code is passed on',
  )
  .option(...timeoutOption)
  .action((path, command, flags) =>
    withLock(path, ownName, flags, (...held) => runCommand(command, ...held)),
  );

const elect = clientCommand(
  'elect',
  'become the leader, and stay it until Ctrl-C or the end of a command',
  '/leaders/api --name host1:8080',
)
  .argument('<path>', 'the node of the election; it is created if it is missing')
  .argument('[command...]', 'runs while this process leads, as with `lock`')
  .option('--name <text>', 'describes this candidate (default: host and process ID)')
  .option('--show', 'only print the name and the token of the leader')
  .option(...timeoutOption)
  .action((path, command, flags) => {
    if (flags.show) return withSession(flags, (client) => printLeader(client, path));
    return withLock(path, flags.name ?? ownName, flags, async (lock, client, interrupted) => {
      if (command.length > 0) return runCommand(command, lock, client, interrupted);
      console.log(`Elected, with the token ${lock.token}. Ctrl-C resigns.`);
      const ends = [lock.lost, interrupted];
      if (!ends.some(({ aborted }) => aborted))
        await Promise.race(ends.map((end) => once(end, 'abort')));
      if (!interrupted.aborted) throw lostFailure(lock, 'The leadership is lost');
    });
  });

const printable = (data: Uint8Array): string => quoteData(data).slice(1, -1);

async function printLeader(client: CoordinationClient, path: string): Promise<void> {
  const leader = await client.leader(path);
  if (leader === undefined) throw new Failure('failed', `${path} has no leader.`);
  console.log(`${printable(leader.data)} ${leader.token}`);
}

function printRows(rows: readonly object[], none: string): void {
  if (rows.length > 0) printTable(rows);
  else console.log(none);
}

const sessions = clientCommand('sessions', 'list the sessions of all gateways', '--json')
  .option('--json', 'print JSON, with the paths of their ephemeral nodes')
  .action((flags) =>
    withSession(flags, async (client) => {
      const others = (await client.sessions()).filter(({ id }) => id !== client.sessionId);
      if (flags.json) return printJson(others);
      const rows = others.map(({ id, gateway, timeoutMs, ephemeralCount }) => ({
        session: formatId(id),
        gateway: formatId(gateway),
        timeout: `${timeoutMs} ms`,
        ephemerals: ephemeralCount,
      }));
      printRows(rows, 'No other sessions.');
    }),
  );

/** A lock is a node with ephemeral, sequential children: those of Curator and kazoo are, too. */
async function findLocks(client: CoordinationClient) {
  const contenders = (await client.sessions()).flatMap(({ ephemerals }) => ephemerals);
  const paths = new Set(contenders.filter((path) => sequenceOf(path) !== undefined).map(parentOf));
  const locks = [...paths].sort().map(async (path) => {
    const ignore = ignoring('no-node', 'no-auth');
    const [first, ...waiting] = contendersAmong((await client.children(path).catch(ignore)) ?? []);
    const holder =
      first === undefined ? undefined : await client.get(childPath(path, first)).catch(ignore);
    if (holder === undefined) return [];
    const { czxid: token, ephemeralOwner: session, ctime } = holder.stat;
    return [
      {
        path,
        token,
        session,
        holder: printable(holder.data),
        requested: new Date(ctime).toISOString(),
        waiting: waiting.length,
      },
    ];
  });
  return (await Promise.all(locks)).flat();
}

const locks = clientCommand('locks', 'list locks and elections with their holders', '')
  .option('--json', 'print JSON')
  .action((flags) =>
    withSession(flags, async (client) => {
      const found = await findLocks(client);
      if (flags.json) printJson(found);
      else
        printRows(
          found.map((each) => ({ ...each, session: formatId(each.session) })),
          'No locks are held.',
        );
    }),
  );

export const lockCommands = [lock, elect, sessions, locks];

/**
 * Runs a command while a lock is held, and ends it with all its descendants when the lock is lost or its holder is killed.
 * Resolves to the exit code of the command; undefined if the lock was lost. It then got SIGTERM, and
 * after `graceMs` SIGKILL. `interrupted`: its reason is a signal, which the command gets, too.
 */
async function runUnderLock(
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
