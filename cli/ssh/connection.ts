/** Sends a request to another machine with the system's `ssh`, so that the user's keys, known hosts and jump hosts apply. */
import { execFile } from 'node:child_process';
import { isatty } from 'node:tty';
import { Failure, throwFailures } from '../../base/failure.ts';
import { version } from '../../base/version.ts';
import { requireHosts } from '../machine/addresses.ts';
import { type Answer, chainOf, type Message, parseAnswer, type Request } from './requests.ts';

const outputBytesMax = 64 << 10;
const quotedCharactersMax = 1_000;
/** An orderer may take 90 s to stop, and a package builds its addons at the first use. */
const answerTimeoutMs = 300_000;

/** The shell of the other machine sees only this text. The request goes to standard input. */
const remoteCommand = `sh -c '${[
  '[ "$(id -u)" = 0 ] && exec verbatim host',
  // A rule of sudo may allow only this command.
  'sudo -n -l verbatim host >/dev/null 2>&1 && exec sudo -n verbatim host',
  // The path of sudo lacks /usr/local/bin on some systems, such as RHEL.
  'exec sudo -n env PATH=/usr/local/bin:/usr/bin:/bin verbatim host',
].join('; ')}'`;

const sshOptions = [
  'ClearAllForwardings=yes',
  'ConnectTimeout=10',
  'ForwardAgent=no',
  'ForwardX11=no',
  'RemoteCommand=none',
  'RequestTTY=no',
  'ServerAliveInterval=10',
].flatMap((option) => ['-o', option]);

/** At a terminal, `ssh` may ask for a passphrase, or about the key of a new host. */
const mayPrompt = (): boolean => isatty(0);

/** `ssh` passes user and host to the shell of a ProxyCommand, so neither may have a character that a shell knows. */
export function requireDestination(text: string): void {
  const form = /^(\w[\w.-]*@)?(\w[\w.-]*|[\da-f]*:[\da-f]*:[\da-f:.]*)$/i;
  const uri = /^ssh:\/\/(\w[\w.-]*@)?\w[\w.-]*(:\d{1,5})?$/;
  if (text.length <= 300 && (form.test(text) || uri.test(text))) return;
  throw new Failure(
    'usage',
    `"${quote(text)}" is not a machine for ssh: use user@host, ssh://user@host:port, or a name from ~/.ssh/config.`,
  );
}

/** The end of a text of others, on one line. */
const quote = (text: string): string =>
  text.trim().slice(-quotedCharactersMax).replace(/\s+/g, ' ');

type Outcome = { readonly code: unknown; readonly stdout: string; readonly stderr: string };

function runSsh(destination: string, options: string[], input = ''): Promise<Outcome> {
  requireDestination(destination);
  const args = [...sshOptions, ...options, '--', destination, remoteCommand];
  const limits = { maxBuffer: outputBytesMax, timeout: answerTimeoutMs };
  return new Promise((resolve) => {
    const child = execFile('ssh', args, limits, (error, stdout, stderr) =>
      resolve({ code: error?.killed ? 'timeout' : error ? error.code : 0, stdout, stderr }),
    );
    // If ssh ends without reading, its exit code has the cause.
    child.stdin?.on('error', () => {}).end(input);
  });
}

function toFailure(destination: string, { code, stderr }: Outcome): Failure {
  const cause = quote(stderr) || 'no message';
  const install = `Install version ${version} there, as docs/operations.md shows.`;
  switch (code) {
    case 'ENOENT':
      return new Failure('configuration', "This machine has no ssh. Install OpenSSH's client.");
    case 'ERR_CHILD_PROCESS_STDIO_MAXBUFFER':
      return new Failure('failed', `${destination} sent more than ${outputBytesMax} bytes.`);
    case 'timeout':
      return new Failure(
        'timeout',
        `${destination} did not answer in ${answerTimeoutMs / 1000} s.`,
      );
    case 255:
      return new Failure('unreachable', `ssh could not log in at ${destination}: ${cause}`);
    case 126:
    case 127:
      return new Failure(
        'configuration',
        `${destination} cannot run verbatim as root (${cause}). ${install}`,
      );
    case 2:
      return new Failure(
        'configuration',
        `${destination} has an earlier verbatim (${cause}). ${install}`,
      );
    default:
      return new Failure('failed', `${destination} gave no valid answer: ${cause}`);
  }
}

/** The name or IP address to which `ssh` connects. It asks no other machine. */
export async function findHost(destination: string): Promise<string> {
  const outcome = await runSsh(destination, ['-G']);
  const host = /^hostname (.+)$/m.exec(outcome.stdout)?.[1];
  if (host === undefined) throw toFailure(destination, outcome);
  requireHosts([host]);
  return host.includes(':') ? `[${host}]` : host;
}

/** Throws a Failure that names the machine and the cause. */
export async function ask(destination: string, home: string, request: Request): Promise<Answer> {
  const message: Message = { ...request, version, chain: chainOf(home) };
  const options = mayPrompt() ? [] : ['-o', 'BatchMode=yes'];
  const outcome = await runSsh(destination, options, JSON.stringify(message));
  const answer = outcome.code === 0 ? parseAnswer(outcome.stdout) : undefined;
  if (answer === undefined) throw toFailure(destination, outcome);
  if (answer.error === undefined) return answer;
  throw new Failure('failed', `${destination}: ${quote(answer.error)}`);
}

/** Works on all machines, also if some fail, and then throws all failures. Prompts of `ssh` must not overlap. */
export async function onEach<Item, Result>(
  items: readonly Item[],
  work: (item: Item, index: number) => Promise<Result>,
): Promise<Result[]> {
  const runs: Promise<Result>[] = [];
  for (const [index, item] of items.entries()) {
    runs.push(work(item, index));
    if (mayPrompt()) await Promise.allSettled(runs);
  }
  const results = await Promise.allSettled(runs);
  throwFailures(results.flatMap((result) => (result.status === 'rejected' ? result.reason : [])));
  return Promise.all(runs);
}
