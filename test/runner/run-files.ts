/** Runs test files in a process, and prints their results. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { testNodeOptions } from '../support/node-options.ts';
import { type FileResult, parseOutput } from './tap-output.ts';

export type Outcome = FileResult & { readonly file: string };

/** Time limit of a process, for a loaded machine with two cores or an emulated one. */
const processSecondsMax = 1500;
/**
 * Variables of a user's shell that would send requests of a test to other hosts: the orderers that
 * `verbatim` uses, settings of Fabric's programs, and proxies, which gRPC uses for loopback, too.
 * No test needs the user's certificate authorities, and each process would take 0.1 s to read them.
 */
const foreignVariables =
  /^(VERBATIM_(API|BASE_PORT|HOME)|(FABRIC|ORDERER)_\w+|\w+_proxy|NODE_EXTRA_CA_CERTS)$/i;
const environment = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !foreignVariables.test(name)),
);
const running = new Set<number>();

/** Kills a test file's process group, including processes that it left behind. */
function killProcessGroup(pid: number): void {
  try {
    process.kill(-pid, 'SIGKILL');
  } catch {
    // The group has no processes left.
  }
}

export function killRunningFiles(): void {
  for (const pid of running) killProcessGroup(pid);
}

export const describeTime = ({ seconds, cpuSeconds }: Outcome): string =>
  `${seconds.toFixed(1)} s (${cpuSeconds.toFixed(1)} s of CPU)`;

async function runProcess(files: readonly string[], tempFolder: string) {
  const program = join(import.meta.dirname, 'test-process.js');
  const child = spawn(process.execPath, [...testNodeOptions, program, ...files], {
    detached: true,
    env: { ...environment, TMPDIR: tempFolder, TAP_TIMEOUT: String(processSecondsMax) },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const pid = child.pid!;
  running.add(pid);
  // Tap stops an overdue test by itself and reports its state. This timer is for a test that hangs.
  const killTimer = setTimeout(() => killProcessGroup(pid), (processSecondsMax + 15) * 1000);
  child.on('exit', () => killProcessGroup(pid));
  const [output, errorOutput, [code, signal]] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'close'),
  ]);
  clearTimeout(killTimer);
  running.delete(pid);
  return { ...parseOutput(output), errorOutput, isOk: code === 0, end: signal ?? `status ${code}` };
}

function printOutcome(outcome: Outcome): void {
  const { file, passed, failures, skipReasons } = outcome;
  const verdict = failures.length === 0 ? 'ok    ' : 'FAILED';
  console.log(`${verdict} ${file}  ${passed} passed, ${describeTime(outcome)}`);
  for (const reason of new Set(skipReasons)) console.log(`       skipped: ${reason}`);
  for (const failure of failures) console.log(`\n${failure}\n`);
}

/** If a file ends the process, those after it get a new one. */
export async function runFiles(files: readonly string[], tempFolder: string): Promise<Outcome[]> {
  if (files.length === 0) return [];
  const { ended, rest, errorOutput, isOk, end } = await runProcess(files, tempFolder);
  const results = ended.length < files.length ? [...ended, rest] : ended;
  const outcomes = results.map((result, index) => {
    const failures = [...result.failures];
    if (result.passed + result.skipReasons.length + failures.length === 0)
      failures.push('  ✗ the file has made no assertion');
    return { ...result, failures, file: files[index]! };
  });
  const hasFailure = () => outcomes.some(({ failures }) => failures.length > 0);
  const last = outcomes.at(-1)!;
  // What fails after the last file, such as a teardown, counts for that file.
  if (ended.length === files.length) last.failures.push(...rest.failures);
  if (ended.length < files.length || !(isOk || hasFailure()))
    last.failures.push(`  ✗ its process has ended with ${end}`);
  outcomes.forEach(printOutcome);
  if (hasFailure() && errorOutput !== '') console.log(`${errorOutput.slice(-20_000).trimEnd()}\n`);
  return [...outcomes, ...(await runFiles(files.slice(outcomes.length), tempFolder))];
}
