/**
 * The test runner of `npm test`. Runs each test file in its own process, several at a time, and
 * then the cluster tests one by one. Arguments select files by parts of their path: `npm test --
 * consensus`. Without arguments, the longest files are left out; `--all` runs them, too.
 * `--except cluster/` leaves out the files with that word in their path. The files in `built/` download
 * packages and take minutes, so they run only if an argument begins with `built/`. `--list` prints the
 * selected files, and runs none.
 *
 * Test files are run by `node`, which takes half the time of the `tap` command.
 */
import { spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from './support/sources.ts';
import { failuresOf, skipReasonsOf, type Totals, totalsOf } from './support/tap-output.ts';

/** In containers with a CPU quota, `availableParallelism` can be too high. */
const jobsMax = 4;
/** Many tests wait for timers and disks most of the time. */
const jobsPerCore = 1.5;
/** Tests that need the native addons. `npm run test:portable` skips them. */
const nativeTests = /^(rdma-binding|cluster|ledger\/bulk)\/|transport-(shm|tcp)|p256-verifier/;

/** The names of test files and folders. */
const longTests = readFileSync(join(root, 'test/long-tests.txt'), 'utf8').match(/^[^#\n]+/gm) ?? [];
const isLong = (file: string): boolean =>
  longTests.some((name) => file.startsWith(name.endsWith('/') ? name : `${name}.test.js`));

const here = import.meta.dirname;
const { positionals: filters, values: flags } = parseArgs({
  allowPositionals: true,
  options: {
    all: { type: 'boolean' },
    list: { type: 'boolean' },
    except: { type: 'string', multiple: true, default: [] },
  },
});
const skipsLongTests = !flags.all && filters.length === 0;
const isPortable = process.env['VERBATIM_PORTABLE'] === '1';
/** True in the virtual machine with an RDMA device: only the tests in `vm/` are run. */
const isInVm = process.env['VERBATIM_GUEST'] === '1';
const runsBuiltTests = filters.some((word) => word.startsWith('built/'));
/** Time limit of a test file, for a loaded machine with two cores or an emulated one. */
const fileSecondsMax = runsBuiltTests ? 1800 : 800;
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
/** Temporary folder of all tests. It is removed at the end. */
const tempFolder = mkdtempSync(join(tmpdir(), 'vt-'));

/** The long files come first, so that no core is idle while the last one runs. */
function testFiles(): string[] {
  return readdirSync(here, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.test.js'))
    .filter((file) => !(isPortable && nativeTests.test(file)))
    .filter((file) => !(skipsLongTests && isLong(file)))
    .filter((file) => file.startsWith('vm/') === isInVm)
    .filter((file) => runsBuiltTests || !file.startsWith('built/'))
    .filter((file) => filters.length === 0 || filters.some((word) => file.includes(word)))
    .filter((file) => !flags.except.some((word) => file.includes(word)))
    .sort()
    .sort((a, b) => Number(isLong(b)) - Number(isLong(a)));
}

/** Kills a test file's process group, including processes that it left behind. */
function killProcessGroup(pid: number): void {
  try {
    process.kill(-pid, 'SIGKILL');
  } catch {
    // The group has no processes left.
  }
}

function runFile(file: string): Promise<Totals> {
  const startedAt = performance.now();
  const child = spawn(process.execPath, ['--enable-source-maps', join(here, file)], {
    detached: true,
    env: { ...environment, TMPDIR: tempFolder, TAP_TIMEOUT: String(fileSecondsMax) },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const pid = child.pid ?? 0;
  running.add(pid);
  let output = '';
  let errorOutput = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    output += text;
  });
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    errorOutput = (errorOutput + text).slice(-20_000);
  });
  // Tap stops an overdue test by itself and reports its state. This timer is for a test that
  // hangs.
  const killTimer = setTimeout(() => killProcessGroup(pid), (fileSecondsMax + 15) * 1000);
  child.on('exit', () => killProcessGroup(pid));
  return new Promise((resolve) => {
    child.on('close', (code, signal) => {
      clearTimeout(killTimer);
      running.delete(pid);
      const { passed, failed, skipped } = totalsOf(output);
      const hasCrashed = failed === 0 && (code !== 0 || passed + skipped === 0);
      const seconds = ((performance.now() - startedAt) / 1000).toFixed(1);
      const isOk = failed === 0 && !hasCrashed;
      console.log(
        `${isOk ? 'ok    ' : 'FAILED'} ${file.replace(/\.test\.js$/, '')}  ${passed} passed, ${seconds} s`,
      );
      for (const reason of skipReasonsOf(output)) console.log(`       skipped: ${reason}`);
      if (!isOk) {
        for (const failure of failuresOf(output)) console.log(`\n${failure}`);
        if (hasCrashed)
          console.log(`\n  ended with ${signal ?? `status ${code}`}, without a failed assertion`);
        if (errorOutput !== '') console.log(`\n${errorOutput.trimEnd()}`);
        console.log('');
      }
      resolve({ passed, failed: hasCrashed ? 1 : failed, skipped });
    });
  });
}

/** Runs the files, `jobs` at a time. */
async function runAll(files: readonly string[], jobs: number): Promise<Map<string, Totals>> {
  const outcomes = new Map<string, Totals>();
  const queue = [...files];
  const worker = async (): Promise<void> => {
    for (let file = queue.shift(); file !== undefined; file = queue.shift()) {
      outcomes.set(file, await runFile(file));
    }
  };
  await Promise.all(Array.from({ length: jobs }, worker));
  return outcomes;
}

function finish(status: number): never {
  for (const pid of running) killProcessGroup(pid);
  rmSync(tempFolder, { recursive: true, force: true });
  process.exit(status);
}
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
  process.on(signal, () => finish(130));

const files = testFiles();
if (flags.list) {
  writeFileSync(process.stdout.fd, files.map((file) => `${file}\n`).join(''));
  finish(0);
}
/** `vm/real-nics` changes the addresses of the device that the other files there use. */
const runsAlone = (file: string): boolean => /^(cluster\/|vm\/real-nics)/.test(file);
const otherTests = files.filter((file) => !runsAlone(file));
const outcomes = new Map([
  ...(await runAll(otherTests, Math.min(jobsMax, Math.ceil(jobsPerCore * availableParallelism())))),
  ...(await runAll(files.filter(runsAlone), 1)),
]);

const sumOf = (kind: keyof Totals): number =>
  [...outcomes.values()].reduce((sum, totals) => sum + totals[kind], 0);
const [passed, failed] = [sumOf('passed'), sumOf('failed')];
const failedFiles = [...outcomes].filter(([, outcome]) => outcome.failed > 0).map(([file]) => file);
if (failedFiles.length > 0) console.log(`\nFailed: ${failedFiles.sort().join(', ')}`);
if (files.length === 0) console.log(`No test file matches ${filters.join(' ')}.`);
if (skipsLongTests && !isInVm)
  console.log('The files in test/long-tests.txt were left out: `npm test -- --all` runs them.');
console.log(`${sumOf('skipped')} skipped`);
console.log(`${passed} passed, ${failed} failed`);
finish(failed > 0 || passed === 0 ? 1 : 0);
