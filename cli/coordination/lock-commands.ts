/** `verbatim coordination lock | elect | sessions | locks` */
import { once } from 'node:events';
import { hostname } from 'node:os';
import { Failure } from '../../base/failure.ts';
import type { CoordinationClient } from '../../coordination/client/client.ts';
import { contendersAmong } from '../../coordination/client/recipes.ts';
import { ignoring, type Lock } from '../../coordination/client/types.ts';
import { childPath, parentOf, sequenceOf } from '../../coordination/wire/paths.ts';
import { formatId } from '../../coordination/wire/protocol.ts';
import { interruption } from '../machine/processes.ts';
import { integerParser, printJson, printTable } from '../terminal/output.ts';
import { runUnderLock } from './guarded-command.ts';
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
