/**
 * The test runner of `npm test`. Runs several processes with test files side by side.
 *
 *     npm test                      the main job: the files of `main-job.txt`
 *     npm test -- consensus         the files with this word in their path
 *     npm test -- --project core    the short files of a project; with `--all`, also those of `long-tests.txt`
 *     npm test -- --short           the short files of all projects; `--long` has the others
 *     npm test -- --all             all files
 *
 * `runner/select-files.ts` has the further flags. `--list` prints the selected files, and runs none. `--build`, which
 * `npm test` gives, first builds the projects of the selected files, and no others.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { describeTime, killRunningFiles, type Outcome, runFiles } from './runner/run-files.ts';
import { groupFiles, projectOf, selectFiles } from './runner/select-files.ts';
import { runSideBySide } from './runner/side-by-side.ts';
import { sourceProjects } from './support/projects.ts';
import { root } from './support/sources.ts';

/**
 * `cluster/budget` runs orderers in lockstep, which other load slows down beyond its time limit. `vm/real-nics` changes
 * the addresses of the device that the other files there use.
 */
const filesThatRunAlone = ['cluster/budget', 'vm/real-nics'];
const slowestCount = 10;

const { positionals: words, values: flags } = parseArgs({
  allowPositionals: true,
  options: {
    project: { type: 'string', multiple: true, default: [] },
    short: { type: 'boolean', default: false },
    long: { type: 'boolean', default: false },
    all: { type: 'boolean', default: false },
    except: { type: 'string', multiple: true, default: [] },
    'except-main': { type: 'boolean', default: false },
    list: { type: 'boolean' },
    build: { type: 'boolean' },
  },
});

/** Temporary folder of all tests. It is removed at the end. */
const tempFolder = mkdtempSync(join(tmpdir(), 'vt-'));

function finish(status: number): never {
  killRunningFiles();
  // Orderers that a killed test has left behind write until `networks/remove-network.ts` has ended them.
  rmSync(tempFolder, { recursive: true, force: true, maxRetries: 10 });
  process.exit(status);
}
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
  process.on(signal, () => finish(130));

function build(files: readonly string[]): void {
  const projects = [...new Set(files.map(projectOf))].map((name) => `--project=${name}`);
  const args = [join(root, 'deploy/setup.mjs'), 'javascript', ...projects];
  if (spawnSync(process.execPath, args, { stdio: 'inherit' }).status !== 0) finish(1);
}

async function runAll(files: readonly string[]): Promise<Outcome[]> {
  const runsAlone = (file: string): boolean => filesThatRunAlone.includes(file);
  const groups = groupFiles(files.filter((file) => !runsAlone(file)));
  const outcomes = await runSideBySide(groups, (group) => runFiles(group, tempFolder));
  for (const file of files.filter(runsAlone)) outcomes.push(await runFiles([file], tempFolder));
  return outcomes.flat();
}

/** Returns true if tests have passed, and none has failed. */
function printSummary(outcomes: readonly Outcome[]): boolean {
  if (outcomes.length > slowestCount) {
    console.log('\nThe slowest files:');
    for (const each of outcomes.toSorted((a, b) => b.seconds - a.seconds).slice(0, slowestCount))
      console.log(`  ${each.file}  ${describeTime(each)}`);
  }
  const failedFiles = outcomes
    .filter(({ failures }) => failures.length > 0)
    .map(({ file }) => file);
  if (failedFiles.length > 0) console.log(`\nFailed: ${failedFiles.sort().join(', ')}`);
  const passed = outcomes.reduce((sum, each) => sum + each.passed, 0);
  const failed = outcomes.flatMap(({ failures }) => failures).length;
  console.log(`${outcomes.flatMap(({ skipReasons }) => skipReasons).length} skipped`);
  console.log(`${passed} passed, ${failed} failed`);
  return passed > 0 && failed === 0;
}

const projectNames = sourceProjects.map(({ name }) => name);
const unknown = flags.project.find((name) => !projectNames.includes(name));
if (unknown !== undefined) {
  console.error(`There is no project "${unknown}". The projects are: ${projectNames.join(', ')}.`);
  finish(2);
}
const files = selectFiles({ words, ...flags });
if (flags.list) {
  writeFileSync(process.stdout.fd, files.map((file) => `${file}.test.js\n`).join(''));
  finish(0);
}
if (files.length === 0) console.log(`No test file matches ${words.join(' ')}.`);
else if (flags.build) build(files);
finish(printSummary(await runAll(files)) ? 0 : 1);
